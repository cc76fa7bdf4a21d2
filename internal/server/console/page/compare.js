// The comparison of the two ends of the selection.
import { fields, run, runAll } from './api.js';
import { changeOf, details, pages, sums } from './changes.js';
import { known } from './databases.js';
import { $, button, el, failure, fill, latest, onSubmit } from './dom.js';
import { history, orOldest, serverTime, span } from './history.js';
import { keyButton } from './keylink.js';
import { restore } from './restore.js';
import { amount, count, show, typedPrefix } from './text.js';
import { clock, editable, iso, parse } from './time.js';
import { changesBy, undoWriter } from './undo.js';
import { choose, on, view } from './view.js';
import { nameOf, writerOf } from './writer.js';

const most = 2000; // keys in a comparison
const happened = { removed: 'deleted', expired: 'expired', changed: 'changed', deadline: 'TTL changed', added: 'added' };

// links returns a line of choices, each [text, action], or false if there are none.
const links = (label, choices) => choices.length > 0 && el('p', { className: 'links small' }, label,
  ...choices.map(([text, action]) => button(text, action, 'link')));

// prefixes offers the most frequent prefixes of the changed keys, up to the next colon.
function prefixes(changes, prefix) {
  const found = Map.groupBy(changes, ({ key }) => typeof key === 'string' && key.slice(prefix.length).match(/^[^:]{1,40}:/)?.[0]);
  const often = [...found].filter(([next, list]) => next && list.length > 1 && list.length < changes.length)
    .sort((a, b) => b[1].length - a[1].length).slice(0, 8);
  return links('Only the prefix', often.map(([next, list]) => [`${show(prefix + next)} (${amount(list.length)})`, () => choose('prefix', prefix + next)]));
}

// fillWriters writes into each cell who has changed its key between two times. It looks at the
// newest changes of each key only.
async function fillWriters(cells, from, to) {
  const depth = 100;
  const replies = await runAll(cells.map(([key]) => ['PAST.LOG', key, 'COUNT', String(depth)]), { longest: 256 });
  for (const [i, [, cell]] of cells.entries()) {
    if (replies[i] instanceof Error) continue;
    const log = replies[i].map(fields);
    const names = new Set(log.filter((v) => v.get('time') > from && v.get('time') <= to).map((v) => nameOf(writerOf(v))));
    if (log.length === depth && log.at(-1).get('time') > from) names.add('…');
    cell.textContent = [...names].join(', ');
  }
}

function rows(changes, from, to) {
  const cells = changes.map((c) => [c.key, el('span', { className: 'small name' })]);
  // The comparison is of use without the writers.
  fillWriters(cells.filter(([key]) => typeof key === 'string'), from, to).catch(() => {});
  return changes.map((c, i) => [
    keyButton(c.key, c.db), el('span', { className: `kind ${c.kind}` }, happened[c.kind]), details(c), cells[i][1],
  ]);
}

async function allChanges({ from, to, before }, prefix) {
  const { db } = view;
  const [start, end] = [before ?? iso(from), to ?? await serverTime()];
  const reply = await run(['PAST.DIFF', start, to === null ? 'latest' : iso(to), 'PREFIX', prefix,
    'COUNT', String(most + 1), 'PARTS', '5'], { longest: 2000 });
  const changes = reply.slice(0, most).map((entry) => changeOf(entry, db, end));
  const others = known().filter((n) => n !== db);
  const where = others.length ? ` in database ${db}` : '';
  const elsewhere = links('Compare', others.map((n) => [`database ${n}`, () => choose('db', n)]));
  if (!changes.length) return [el('p', {}, `No key differs${where} between these two times.`), elsewhere];

  const label = before ? 'the state before the FLUSHALL' : `the state of ${clock(from, true)}`;
  const cut = reply.length > most;
  return [
    el('div', { className: 'bar' },
      el('h3', {}, `${cut ? 'More than ' : ''}${count(changes.length, 'key differs', 'keys differ')}${where}`),
      button(`Restore ${label}…`, () => restore({ point: start, db, prefix, label, missing: Boolean(before) }))),
    el('p', {}, `${cut ? `The first ${amount(most)} by name: ` : ''}${sums(changes, happened)}.`),
    prefixes(changes, prefix),
    elsewhere,
    pages(['key', '', 'before → after', 'who'], changes, (some) => rows(some, from, end), { minor: [3], wide: 2 }),
  ];
}

async function changesOfWriter(writer, selection, prefix) {
  return [
    el('div', { className: 'bar' },
      el('h3', {}, `What ${nameOf(writer)} changed`),
      button(`Undo what ${nameOf(writer)} did…`, () => undoWriter(writer, selection, prefix), 'main')),
    ...await changesBy(writer, selection, prefix),
  ];
}

const render = latest('changes', 'Comparing…');

function compare() {
  const { selection, writer, prefix } = view;
  if (!history) return;
  render(async () => {
    if (writer) return changesOfWriter(writer, span(), prefix);
    return selection ? orOldest(selection.from, (from) => allChanges({ ...selection, from }, prefix)) : [];
  });
}

let shown = null; // the texts that the page has put into the inputs

// showTimes fills the inputs with the selection, or else with the ends of the time line.
function showTimes() {
  if (!history) return;
  const { from, to } = span();
  shown = [editable(from), to === null ? 'now' : editable(to)];
  [$('from').value, $('to').value] = shown;
}

// showPrefix fills the input with the prefix. A star at its end is written so that it stays one.
function showPrefix() {
  if (typedPrefix($('compare-prefix').value) !== view.prefix) $('compare-prefix').value = show(view.prefix, Infinity).replace(/\*$/, '\\x2a');
}

async function submit() {
  // Unchanged inputs keep the exact point of a FLUSHALL.
  if (view.selection && shown && $('from').value === shown[0] && $('to').value === shown[1]) {
    choose('selection', view.selection);
    return;
  }
  try {
    const now = await serverTime();
    const [from, to] = [parse($('from').value, now), parse($('to').value, now)].sort((a, b) => a - b);
    choose('selection', { from, to: to >= now ? null : to });
  } catch (err) {
    fill($('changes'), failure(err));
  }
}

export function begin() {
  onSubmit('compare', submit);
  on('history', () => {
    if (shown) return;
    showTimes();
    compare();
  });
  on('prefix', showPrefix);
  // The buttons of the writers use the prefix too, so it counts as soon as it is typed.
  $('compare-prefix').addEventListener('input', () => { view.prefix = typedPrefix($('compare-prefix').value); });
  on('selection zone', showTimes);
  on('selection writer prefix db zone written', compare);
}
