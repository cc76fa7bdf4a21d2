// The choice of the database.
import { $, el, fill } from './dom.js';
import { history } from './history.js';
import { count } from './text.js';
import { choose, on, view } from './view.js';

const used = new Set([0]); // the databases in which the page has seen keys or writes
let keys = new Map(); // their number in each database, now

export const known = () => [...used].sort((a, b) => a - b);

let drawn = '';

// draw offers all databases, because a database without keys may have had some before the log begins.
function draw() {
  const all = Array.from({ length: history?.databases ?? 1 }, (_, n) => n);
  $('databases').hidden = all.length < 2;
  const state = JSON.stringify([all.length, known(), [...keys]]);
  if (state !== drawn && document.activeElement !== $('database')) {
    drawn = state;
    const option = (n) => el('option', { value: n }, used.has(n) ? `${n} (${count(keys.get(n) ?? 0, 'key')})` : String(n));
    fill($('database'), ...known().map(option),
      el('optgroup', { label: 'No keys or writes seen' }, ...all.filter((n) => !used.has(n)).map(option)));
  }
  $('database').value = view.db;
}

// noteKeys takes a map with the number of keys in each database.
export function noteKeys(counts) {
  keys = counts;
  for (const n of counts.keys()) used.add(n);
  draw();
}

export function begin() {
  $('database').addEventListener('change', () => choose('db', Number($('database').value)));
  on('history', () => {
    for (const n of history.writes.writers.flatMap((w) => w.databases)) used.add(n);
  });
  on('history db', draw);
}
