// The dialog that previews a write, and runs it when the user agrees.
import { Refused } from './api.js';
import { $, button, failure, fill, latest, openDialog } from './dom.js';
import { isReplica, toPrimary } from './primary.js';
import { announce } from './view.js';

const render = latest('preview', 'Looking what would change…');
let action = null;
let untouched = ''; // says that the write of the dialog has not run; empty once it may have

// waiting returns a sentence if the dialog is open and nothing has been written, and else ''.
export const waiting = () => ($('confirm').open ? untouched : '');

// confirm opens the dialog. about stands above the preview, and options below it. preview runs again
// when one of their inputs changes, and returns {content, label, apply}, without a label if nothing would
// change. apply writes, and returns {text, undo, next}. next is what is left to do: {label, run}.
// verb is 'undone' or 'restored'. A replica shows the preview, and leads to its primary.
export function confirm({ title, about, options, preview, verb }) {
  untouched = `Nothing was ${verb}.`;
  fill($('confirm-progress'));
  fill($('confirm-elsewhere'), ...(isReplica() ? toPrimary() : []));
  $('confirm-title').textContent = title;
  fill($('confirm-about'), ...about);
  fill($('confirm-options'), options);
  const refresh = () => render(async (current) => {
    $('confirm-do').hidden = true;
    const { content, label, apply } = await preview();
    if (current() && label && !isReplica()) {
      action = apply;
      Object.assign($('confirm-do'), { textContent: label, hidden: false, disabled: false });
    }
    return content;
  });

  // The options stay under the pointer while the preview above them is made again.
  $('confirm').onchange = async () => {
    $('preview').style.minHeight = `${$('preview').offsetHeight}px`;
    await refresh();
    $('preview').style.minHeight = '';
  };
  openDialog('confirm');
  refresh();
}

// report shows what was done, until the user closes the message.
function report({ text, undo, next }) {
  const close = () => fill($('done'));
  const offer = (label, run) => button(label, () => { close(); run(); });
  fill($('done'), text, next && offer(next.label, next.run), undo && offer('Undo this…', undo), button('Close', close));
}

async function apply() {
  const inputs = [$('confirm-do'), $('confirm-cancel'), ...$('confirm').querySelectorAll('input')];
  for (const input of inputs) input.disabled = true;
  const before = untouched;
  untouched = '';
  try {
    report(await action());
    $('confirm').close();
  } catch (err) {
    fill($('preview'), failure(err));
    if (err instanceof Refused) {
      untouched = before;
      announce('refused');
    }
  }
  for (const input of inputs) input.disabled = false;
  if ($('confirm').open && !$('login').open) $('confirm-cancel').focus();
  $('confirm-progress').textContent = '';
  announce('written');
}

export function begin() {
  $('confirm-do').addEventListener('click', apply);
  // Closing the dialog would not stop the write.
  $('confirm').addEventListener('cancel', (e) => $('confirm-cancel').disabled && e.preventDefault());
}
