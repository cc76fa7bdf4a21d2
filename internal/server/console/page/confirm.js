// The dialog that previews a write, and runs it when the user agrees.
import { $, button, failure, fill, latest, openDialog } from './dom.js';
import { announce } from './view.js';

const render = latest('preview', 'Looking what would change…');
let action = null;

// confirm opens the dialog. about describes the write, and may have inputs: preview runs again when
// one of them changes. preview returns {content, label, apply}, without a label if nothing would
// change. apply writes, and returns {text, undo, next}. next is what is left to do: {label, run}.
export function confirm({ title, about, preview }) {
  $('confirm-title').textContent = title;
  fill($('confirm-about'), ...about);
  const refresh = () => render(async (current) => {
    $('confirm-do').hidden = true;
    const { content, label, apply } = await preview();
    if (current() && label) {
      action = apply;
      Object.assign($('confirm-do'), { textContent: label, hidden: false, disabled: false });
    }
    return content;
  });
  $('confirm-about').onchange = refresh;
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
  const inputs = [$('confirm-do'), $('confirm-cancel'), ...$('confirm-about').querySelectorAll('input')];
  for (const input of inputs) input.disabled = true;
  try {
    report(await action());
    $('confirm').close();
  } catch (err) {
    fill($('preview'), failure(err));
  }
  for (const input of inputs) input.disabled = false;
  $('confirm-progress').textContent = '';
  announce('written');
}

export function begin() {
  $('confirm-do').addEventListener('click', apply);
  // Closing the dialog would not stop the write.
  $('confirm').addEventListener('cancel', (e) => $('confirm-cancel').disabled && e.preventDefault());
}
