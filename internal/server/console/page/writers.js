// Who wrote in the selected time, or else in the time that the time line shows.
import { $, button, el, fill, latest, small, table } from './dom.js';
import { countWrites, history, serverTime, span } from './history.js';
import { amount } from './text.js';
import { clock, zone } from './time.js';
import { undoWriter } from './undo.js';
import { choose, on, view } from './view.js';
import { idOf, nameOf } from './writer.js';

// A writer keeps its colour while the browser's tab is open, also after a reload.
const colours = new Map(JSON.parse(sessionStorage.getItem('colours')));
addEventListener('pagehide', () => sessionStorage.setItem('colours', JSON.stringify([...colours].slice(-1000))));
const palette = 6;

// colour returns the class that paints the writes of a writer.
export function colour(writer) {
  if (!writer || writer.automatic) return 'other';
  if (writer.cause === 'restore') return 'restore';
  if (!colours.has(idOf(writer))) colours.set(idOf(writer), `writer${colours.size % palette}`);
  return colours.get(idOf(writer));
}

const few = 6; // writers are listed until the user asks for all
const countUnasked = 2_000_000; // a selection with at most about so many writes is counted exactly
let listAll = false;

function row(w, about) {
  const chosen = view.writer !== null && idOf(view.writer) === idOf(w);
  const filter = button(chosen ? 'Show all' : 'Show only', () => choose('writer', chosen ? null : w), 'link');
  const undo = button('Undo…', () => undoWriter(w, span(), view.prefix), 'link');
  filter.ariaLabel = chosen ? 'Show all writers' : `Show only ${nameOf(w)}`;
  filter.dataset.id = idOf(w);
  undo.ariaLabel = `Undo what ${nameOf(w)} did`;
  return [
    el('span', { className: chosen ? 'name chosen' : 'name' }, el('span', { className: `swatch paint ${colour(w)}` }), nameOf(w)),
    `${about}${amount(w.total)}`,
    el('time', {}, clock(w.first) === clock(w.last) ? clock(w.first) : `${clock(w.first)} to ${clock(w.last)}`),
    w.databases.map((db) => `db ${db}`).join(', ') || 'all',
    w.automatic ? '' : el('span', { className: 'buttons' }, filter, undo),
  ];
}

function list({ writers, sampled }) {
  if (!writers.length) return [small('Nobody wrote in this time.')];
  const shown = listAll ? writers : writers.slice(0, few);
  const heads = [view.selection ? 'who wrote then' : 'who wrote', 'writes', 'when', 'databases', ''];
  return [
    table(heads, shown.map((w) => row(w, sampled ? 'about ' : '')), { minor: [2, 3] }),
    shown.length < writers.length && button(`List ${amount(writers.length)} writers`, () => { listAll = true; draw(); }, 'link'),
    sampled && small('These numbers come from samples of the log, which can miss a client with few writes. ',
      button('Count every write', () => choose('selection', { ...span(), exact: true }), 'link')),
  ];
}

// countSelection returns the writes after the selection's start, up to its end.
async function countSelection({ from, to, exact }) {
  const end = to ?? await serverTime();
  const writes = await countWrites(from + 1, end, exact);
  return writes.sampled && writes.total <= countUnasked ? countWrites(from + 1, end, true) : writes;
}

const render = latest('writers');
let selected = null; // the promise of the selection's writes
let drawn = '';

function draw() {
  if (!history) return;
  // Drawing again would take the keyboard's focus.
  const writers = selected ? null : history.writes.writers.map((w) => [idOf(w), w.total, w.last]);
  const state = JSON.stringify([writers, view.selection, view.writer, listAll, zone()]);
  if (state === drawn) return;
  drawn = state;
  render(async () => list(selected ? await selected : history.writes));
}

function recount() {
  selected = view.selection && countSelection(view.selection);
  selected?.catch(() => {}); // draw shows the error, perhaps only when the history is there
  drawn = '';
  draw();
}

export function begin() {
  on('history writer zone', draw);
  on('selection written', recount);
  on('writer', () => fill($('filter'), view.writer && button(`Only ${nameOf(view.writer)} ✕`, () => choose('writer', null), 'chip')));
}
