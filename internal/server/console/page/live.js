// The change feed, live.
import { fields, run } from './api.js';
import { $, button, el, onSubmit } from './dom.js';
import { openKey } from './keylink.js';
import { madeBy } from './madeby.js';
import { amount, commandLine, typedPrefix } from './text.js';
import { clock } from './time.js';
import { undoChange, undoFlush } from './undo.js';
import { on, view } from './view.js';
import { idOf, writerOf } from './writer.js';

const most = 100; // changes on the page
const batch = 500; // changes in a request; the page skips ahead if there are more
const pause = 1000; // ms between two requests

let position = null; // of FEED.FOLLOW; null: begin with the newest changes
let paused = false;
let round = 0; // the number of the loop that is current

// ask returns the position after the next events, and these events as maps.
async function ask(from) {
  const prefix = typedPrefix($('live-prefix').value);
  const [next, events] = await run(['FEED.FOLLOW', from, 'COUNT', String(batch), 'WITHMETA', 'WITHFUNCTIONS',
    ...(prefix ? ['PREFIX', prefix] : [])], { longest: 2000 });
  return [next, events.map(fields)];
}

// start returns the changes of the last hour, or of a shorter time if there are too many.
async function start() {
  for (const seconds of [3600, 60, 1]) {
    const [next, events] = await ask(`@${Date.now() - 1000 * seconds}`);
    if (events[0]?.get('reason') !== 'gap' && events.length < batch) {
      // A reply can also end early, before a large transaction or after large values.
      const [after, rest] = await ask(next);
      if (rest.length < batch) return [after, [...events, ...rest]];
    }
  }
  return ask('$');
}

// read returns what is new. If that is more than the page can show, it skips to the newest change,
// and adds a gap in place of the others.
async function read() {
  const [next, events] = await ask(position);
  if (events.length < batch) return [next, events];
  const [now] = await ask('$');
  return [now, [...events, new Map([['reason', 'gap']])]];
}

// byTime sorts the changes of different shards. A gap has no time, and is always the last event.
const byTime = (a, b) => (a.get('time') ?? Infinity) - (b.get('time') ?? Infinity);

function row(event) {
  if (event.get('reason') === 'gap') {
    return el('li', {}, el('time', {}, clock(Date.now())), el('span', { className: 'small' }, 'Some changes are not shown.'));
  }
  const [ms, key, command, writer, { db }] = [event.get('time'), event.get('key'), event.get('cmd'), writerOf(event), view];
  const text = commandLine(command, 80);
  const undo = (typeof key === 'string' && !writer.automatic && (() => undoChange({ key, db, ms, writer })))
    || (event.get('reason') === 'flush' && (() => undoFlush(ms, (event.get('command') ?? command[0]) === 'FLUSHDB' ? db : undefined)));
  return el('li', {},
    el('time', {}, clock(ms)),
    event.has('key') ? button(text, () => openKey(key, db), 'effect') : el('span', { className: 'effect' }, text),
    el('span', { className: 'small name' }, madeBy(writer, [event.get('command')], [command])),
    undo && button('Undo…', undo, 'link'));
}

const wanted = (event) => !view.writer || event.get('reason') === 'gap' || idOf(writerOf(event)) === idOf(view.writer);

async function follow() {
  const mine = ++round;
  while (mine === round) {
    if (!paused && !document.hidden) {
      try {
        const [next, fresh] = await (position ? read() : start());
        if (mine !== round) return;
        position = next;
        $('feed').prepend(...fresh.filter(wanted).sort(byTime).slice(-most).reverse().map(row));
        while ($('feed').children.length > most) $('feed').lastChild.remove();
        $('live-state').textContent = $('feed').children.length ? `The newest ${amount($('feed').children.length)}, newest first.` : 'Waiting for changes…';
      } catch (err) {
        $('live-state').textContent = err.message; // the position stays, so the next request misses nothing
        await new Promise((next) => { setTimeout(next, 4 * pause); });
      }
    }
    await new Promise((next) => { setTimeout(next, pause); });
  }
}

// restart forgets what is shown and begins with the newest changes.
function restart() {
  $('feed').replaceChildren();
  position = null;
  follow();
}

export function begin() {
  onSubmit('follow', restart);
  on('db writer zone', restart);
  $('pause').addEventListener('click', () => {
    paused = !paused;
    $('pause').setAttribute('aria-pressed', String(paused));
    $('pause').textContent = paused ? 'Continue' : 'Pause';
  });
  follow();
}
