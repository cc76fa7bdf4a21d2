// Two moments compared, and keys put back.
import { bytes, cut, fields, run } from './api.js';
import { $, amount, clock, count, el, local, show } from './text.js';
import * as timeline from './timeline.js';
import { openKey } from './keys.js';

let chosen = null; // the moments that are compared
let done = () => {};

const limits = { longest: 2000, most: 2000 }; // so many changes are counted
const mostRows = 200; // so many are shown

// The words for the kinds of changes, between two moments and in a restore. A restore lists the keys
// that lose a value first.
const happened = { removed: 'deleted', changed: 'changed', deadline: 'other deadline', added: 'added' };
const planned = { removed: 'is deleted', changed: 'changes', deadline: 'other deadline', added: 'comes back' };
const plannedSums = { removed: 'to delete', changed: 'to overwrite', deadline: 'to get another deadline', added: 'to bring back' };

// choose compares two moments.
export function choose(moments) {
  chosen = moments;
  $('from').value = local(moments.from);
  $('to').value = local(moments.to);
  compare();
}

const point = (ms) => (ms >= timeline.now() ? 'latest' : new Date(ms).toISOString());

async function compare() {
  const out = $('changes');
  const prefix = $('compare-prefix').value;
  const { from, to, before, what } = chosen;
  const start = before ?? point(from);
  out.replaceChildren(el('p', {}, 'Comparing…'));
  let list;
  let more;
  try {
    [list, more] = cut(await run(['PAST.DIFF', start, point(to), 'PREFIX', bytes(prefix)], limits));
  } catch (err) {
    out.replaceChildren(el('p', { className: 'bad' }, err.message));
    return;
  }
  if (!list.length) {
    out.replaceChildren(el('p', {}, 'No key differs between these two moments.'));
    return;
  }
  const label = what ?? `the state of ${clock(from, true)}`;
  out.replaceChildren(
    el('div', { className: 'bar' },
      el('h3', {}, `${count(list.length + more, 'key differs', 'keys differ')}`),
      el('button', {
        type: 'button', className: 'main',
        onclick: () => restore({ point: start, prefix, label, missing: chosen.flush }),
      }, `Restore ${label}…`)),
    sums(list, more, { ...happened, deadline: 'with another deadline' }),
    prefixes(list, prefix),
    table(list, ['before', 'after'], happened),
    rest(list, more));
}

const kindOf = (entry) => fields(entry).get('change');

// sums says how many changes there are of each kind.
function sums(list, more, words) {
  const parts = Object.entries(words)
    .map(([kind, word]) => [list.filter((entry) => kindOf(entry) === kind).length, word])
    .filter(([n]) => n).map(([n, word]) => `${amount(n)} ${word}`);
  return el('p', {}, `${more ? `Of the first ${amount(list.length)} keys: ` : ''}${parts.join(', ')}.`);
}

// prefixes offers the most frequent beginnings of the changed keys, up to the next colon.
function prefixes(list, prefix) {
  const found = new Map();
  for (const entry of list) {
    const key = fields(entry).get('key');
    const next = typeof key === 'string' && key.slice(bytes(prefix).length).match(/^[\w.-]{1,40}:/);
    if (next) found.set(prefix + next[0], (found.get(prefix + next[0]) ?? 0) + 1);
  }
  const often = [...found].filter(([, n]) => n > 1 && n < list.length).sort((a, b) => b[1] - a[1]).slice(0, 8);
  const narrow = (p) => { $('compare-prefix').value = p; compare(); };
  return el('p', { className: 'prefixes small', hidden: !often.length }, 'Only the keys that begin with',
    ...often.map(([p, n]) => el('button', { type: 'button', className: 'link', onclick: () => narrow(p) }, `${p} (${amount(n)})`)));
}

function rest(list, more) {
  const n = more + Math.max(0, list.length - mostRows);
  return el('p', { className: 'small' }, n ? `${count(n, 'more key')} not shown.` : '');
}

// table shows the changes of a reply.
function table(list, [old, next], words) {
  const cell = (name, value) => {
    const td = el('td', { className: 'value' }, value === null ? '–' : show(value, 120));
    td.dataset.name = name;
    return td;
  };
  const rows = list.slice(0, mostRows).map((entry) => {
    const c = fields(entry);
    const kind = c.get('change');
    return el('tr', {},
      el('td', {}, el('button', { type: 'button', className: 'key', onclick: () => openKey(c.get('key')) }, show(c.get('key'), 80) || '(empty name)')),
      el('td', { className: `kind ${kind}` }, words[kind] ?? kind),
      cell(old, c.get('old')), cell(next, c.get('new')));
  });
  return el('table', { ariaLive: 'off' },
    el('thead', {}, el('tr', {}, ...['key', '', old, next].map((h) => el('th', { scope: 'col' }, h)))),
    el('tbody', {}, ...rows));
}

let wanted = null; // what the dialog would restore

// restore shows what a restore would change, and does it when the user agrees. It restores one key,
// or all keys with a prefix.
export async function restore(want) {
  wanted = want;
  $('restore-title').textContent = `Restore ${want.label}`;
  if (want.key !== undefined) $('restore-what').textContent = `For the key ${show(want.key, 80)}.`;
  else $('restore-what').textContent = want.prefix ? `For the keys that begin with “${show(bytes(want.prefix), 60)}”.` : 'For all keys.';
  $('missing-label').hidden = want.key !== undefined;
  $('missing').checked = Boolean(want.missing);
  if (!$('restore').open) $('restore').showModal();
  await preview();
}

function command() {
  const { key, prefix, point: p } = wanted;
  if (key !== undefined) return ['PAST.RESTORE', p, 'KEY', key];
  return ['PAST.RESTORE', p, 'PREFIX', bytes(prefix), ...($('missing').checked ? ['MISSING'] : [])];
}

async function preview() {
  const asked = wanted;
  const button = $('restore-do');
  button.disabled = true;
  button.textContent = 'Restore';
  $('restore-note').textContent = $('missing').checked
    ? 'A key that was deleted and then written again keeps its new value. Clear the box to see such keys.'
    : 'The restore undoes the later writes of all clients, up to now.';
  $('preview').replaceChildren(el('p', {}, 'Looking what would change…'));
  try {
    const [list, more] = cut(await run([...command(), 'DRYRUN'], limits));
    if (asked !== wanted) return;
    if (!list.length) {
      $('preview').replaceChildren(el('p', {}, 'Nothing would change.'));
      return;
    }
    const order = Object.keys(planned);
    list.sort((a, b) => order.indexOf(kindOf(a)) - order.indexOf(kindOf(b)));
    $('preview').replaceChildren(sums(list, more, plannedSums), table(list, ['now', 'restored'], planned), rest(list, more));
    button.disabled = false;
    button.textContent = `Restore ${count(list.length + more, 'key')}`;
  } catch (err) {
    if (asked === wanted) $('preview').replaceChildren(el('p', { className: 'bad' }, err.message));
  }
}

async function apply() {
  $('restore-do').disabled = true;
  const { key, prefix } = wanted;
  try {
    const before = fields(await run(['PAST.INFO'])).get('time');
    const n = await run(command());
    $('restore').close();
    done();
    const undo = { key, prefix, point: new Date(before).toISOString(), label: 'the state before this restore' };
    $('changes').replaceChildren(el('p', { className: 'good' }, `${count(n, 'key')} restored. `,
      el('button', { type: 'button', onclick: () => restore(undo) }, 'Undo…')));
    $('done').textContent = `${count(n, 'key')} restored.`;
    setTimeout(() => { $('done').textContent = ''; }, 6000);
  } catch (err) {
    $('preview').replaceChildren(el('p', { className: 'bad' }, err.message));
  }
}

// suggest fills the inputs as long as nobody has used them.
export function suggest(from, to) {
  if (chosen || $('from').value) return;
  $('from').value = local(from);
  $('to').value = local(to);
}

// begin prepares the forms. changed is called after a restore.
export function begin(changed) {
  done = changed;
  $('compare').addEventListener('submit', (e) => {
    e.preventDefault();
    const from = new Date($('from').value).getTime();
    const to = new Date($('to').value).getTime();
    // The inputs still show what was selected: keep its exact point.
    if (!chosen || chosen.from !== from || chosen.to !== to) chosen = { from, to };
    timeline.select(Math.min(from, to), Math.max(from, to));
    compare();
  });
  $('missing').addEventListener('change', preview);
  $('restore-do').addEventListener('click', apply);
}
