// PAST.UNDO: takes back some changes, field by field, and keeps all others.
import { ask, fields } from './api.js';
import { confirm } from './confirm.js';
import { $, button, el } from './dom.js';
import { evictChoice, evictedText } from './evict.js';
import { notRecording } from './recording.js';
import { changesText, review, rowText } from './rows.js';
import { amount, count, show, word } from './text.js';
import { clock, iso } from './time.js';
import { writeToRedis } from './undoline.js';
import { conflicts, partsTable, plan, prefixes } from './undoplan.js';
import { view } from './view.js';
import { authorOptions, nameOf, undoID } from './writer.js';

const longList = 1000; // parts in each list, if the user asks for more

const send = async (options) => fields(await ask(['PAST.UNDO', ...options]));

// watchProgress shows how far the running undo is, until the returned function is called.
function watchProgress() {
  let watching = true;
  const timer = setInterval(async () => {
    const p = fields(await ask(['PAST.PROGRESS']).catch(() => null) ?? []);
    if (!watching || !p.size) return;
    $('confirm-progress').textContent = p.get('phase') === 'writing'
      ? `Writing: ${amount(p.get('done'))} of ${count(p.get('total'), 'key')}`
      : `Reading the log: ${count(p.get('done'), 'change')}`;
  }, 500);
  return () => {
    watching = false;
    clearInterval(timer);
    $('confirm-progress').textContent = '';
  };
}

// nextStep returns the label and the mode of the undo that deals with what a result has left, or null.
function nextStep(result) {
  if (result.get('repairable') > 0) return ['Repair by field…', 'BYFIELD'];
  if (result.get('mergeable') > result.get('superseded')) return ['Merge…', 'MERGE'];
  if (result.get('conflicts') > 0) return ['Show the conflicts…', 'KEEP'];
  return result.get('lost-in-copy') > 0 ? ['Overwrite…', 'OVERWRITE'] : null;
}

// apply runs an undo. Its message says what is still wrong, and offers to look at the same changes again.
async function apply(options, again) {
  const result = await send(options).finally(watchProgress());
  const [keys, next] = [result.get('keys'), nextStep(result)];
  const left = (field, noun) => (result.get(field) ? ` ${count(result.get(field), `${noun} stays`, `${noun}s stay`)}.` : '');
  return {
    text: `Undone in ${count(keys, 'key')}.${left('conflicts', 'conflict')}${left('overwritten', 'overwritten change')}${evictedText(result)}`,
    next: next !== null && { label: next[0], run: () => again(next[1]) },
    undo: keys > 0 && (() => revert(result.get('id'), options.includes('BYFIELD') ? 'BYFIELD' : 'KEEP')),
  };
}

// optionsOf returns the options of PAST.UNDO for a request. Its times are in ms, and may be missing.
const optionsOf = ({ from, to, options }) => [
  ...(from ? ['SINCE', iso(from)] : []), ...(to ? ['UNTIL', iso(to)] : []), ...options,
];

// dryRun returns what a request would change, and further options that it needs. For a user who may
// not use all databases, these name the chosen one, and a note says so.
async function dryRun(request) {
  try {
    return { result: await send([...optionsOf(request), 'DRYRUN']), scope: [] };
  } catch (err) {
    if (!/^NOPERM .* name one with DB$/.test(err.message)) throw err;
  }
  const note = el('p', { className: 'note' }, `You may not use all databases, so this covers only database ${view.db}.`);
  const scope = ['DB', String(view.db)];
  return { result: await send([...optionsOf(request), ...scope, 'DRYRUN']), scope, note };
}

// choices returns the inputs for what happens to conflicts, and a function that reads them as options.
function choices(onConflict, inPart) {
  const input = (label, props) => el('label', { className: 'check' }, el('input', props), label);
  const modes = Object.entries({ KEEP: 'Keep the later change', MERGE: 'Merge', BYFIELD: 'Repair by field', OVERWRITE: 'Overwrite it' })
    .map(([value, label]) => input(label, { type: 'radio', name: 'on-conflict', value, checked: value === onConflict }));
  const partial = input('Also undo a transaction in part', { type: 'checkbox', checked: inPart });
  const long = input(`List up to ${amount(longList)} changes and conflicts`, { type: 'checkbox' });
  const evict = evictChoice();
  const element = el('fieldset', { className: 'choices' }, el('legend', {}, 'If another write has changed the same value'),
    el('div', {}, ...modes), el('div', {}, partial, long, evict.element));
  const only = new Set(); // the ticked paths, which leave no other choice
  return {
    element,
    only,
    mode() {
      for (const label of [...modes, partial]) label.firstChild.disabled = only.size > 0;
      return only.size > 0 ? 'BYFIELD' : modes.find((m) => m.firstChild.checked).firstChild.value;
    },
    options() {
      const policy = this.mode() === 'BYFIELD' ? ['BYFIELD'] : ['ONCONFLICT', this.mode()];
      return [...policy, ...[...only].flatMap((path) => ['ONLYFIELD', path]), ...(partial.firstChild.checked ? ['PARTIAL'] : []),
        ...(long.firstChild.checked ? ['COUNT', String(longList)] : []), ...evict.options()];
    },
    choose: (mode) => modes.find((m) => m.firstChild.value === mode).firstChild.click(),
  };
}

// warnings says what a plan leaves of the accident, each with the way to include it.
async function warnings(result, options, again) {
  if (options[0] === 'ID') return [];
  const note = (...content) => el('p', { className: 'note' }, ...content);
  const { left, doubts } = await review(result)
    .catch((err) => ({ left: [], doubts: [`It is unknown whether this is the whole accident: ${err.message}`] }));
  return [
    ...await notRecording(result.get('first')),
    ...doubts.map((text) => note(text)),
    result.get('cut-transactions') > 0 && !options.includes('WHOLE')
      && note('This leaves the rest of some transactions. ', button('Include it…', () => again([...options, 'WHOLE']), 'link')),
    ...left.map((r) => note(`At about the same time, ${rowText(r)}. This undo leaves some or all of that. `,
      button('Show that plan…', () => undoRow(r), 'link'))),
  ];
}

// undo previews a request, and runs it if the user agrees.
function undo(title, about, request, onConflict = 'KEEP', inPart = false) {
  const chosen = choices(onConflict, inPart);
  async function preview() {
    const [how, mode] = [chosen.options(), chosen.mode()];
    const { result, scope, note } = await dryRun({ ...request, options: [...request.options, ...how] }).finally(watchProgress());
    const keys = result.get('keys');
    // Changes that come after the preview are not undone.
    const span = request.from ? ['SINCE', result.get('since-cursors'), 'UNTIL', result.get('until-cursors')] : [];
    const options = [...span, ...request.options, ...scope];
    const notes = await warnings(result, options, (wider) => undo(title, about, { options: wider }, mode));
    return {
      content: [note, ...notes, writeToRedis([...options, ...how]), ...plan(result, mode, chosen.choose, chosen.only)],
      label: keys > 0 && `Undo in ${count(keys, 'key')}`,
      apply: () => apply([...options, ...how], (next) => undo(title, about, { options }, next)),
    };
  }
  confirm({ title, about, options: chosen.element, preview, verb: 'undone' });
}

function writerRequest(writer, { from, to }, prefix) {
  const keys = prefix ? ['PREFIX', prefix] : [];
  if (undoID(writer)) return { options: ['ID', undoID(writer), ...keys] };
  return { from, to, options: [...authorOptions(writer), ...keys] };
}

const unnamedNote = (writer) => !writer.client && writer.cause !== 'copy' && el('p', { className: 'note' },
  `These writes have no client name. So this covers all unnamed clients of the user ${show(writer.user)}.`,
  ' A row under “What has happened” is narrower.');

// undoWriter undoes what a writer did in a span of time, in the keys with a prefix.
export function undoWriter(writer, span, prefix) {
  const when = undoID(writer) ? 'All of it' : `From ${clock(span.from)} to ${span.to ? clock(span.to) : 'now'}`;
  const which = prefix ? `, for the prefix “${show(prefix, 120)}”` : '';
  undo(`Undo what ${nameOf(writer)} did`,
    [el('p', {}, `${when}, in all databases${which}.`, writer.client && ' The writes of other clients stay.'), unnamedNote(writer)],
    writerRequest(writer, span, prefix));
}

// changesBy returns elements that show what undoWriter would take back.
export async function changesBy(writer, span, prefix) {
  const { result, note } = await dryRun(writerRequest(writer, span, prefix));
  const keys = result.get('keys');
  return [
    note,
    unnamedNote(writer),
    el('p', {}, keys ? `These changes are still in ${count(keys, 'key')}.` : 'None of these changes is left.'),
    prefixes(result),
    keys > 0 && partsTable(result.get('first-keys'), keys, 'before → now', 'former', 'found'),
    conflicts(result),
  ];
}

// undoRow undoes a row of PAST.ACTIVITY, with the choices that kevy history prints.
export const undoRow = (row) => undo(`Undo ${changesText(row)}`,
  [el('p', {}, `From ${clock(row.get('first'), true)} to ${clock(row.get('last'), true)}.`)],
  { options: row.get('undo') }, 'MERGE', row.get('unusual') === 'swap');

export const revert = (id, mode) => undo('Undo the undo', [], { options: ['ID', id] }, mode);

// undoFlush undoes the FLUSHALL at a time, or the FLUSHDB of a database. It merges, as the flush's row does.
export function undoFlush(ms, db) {
  const [command, where] = db === undefined ? [['FLUSHALL'], 'all databases'] : [['FLUSHDB', 'DB', String(db)], `database ${db}`];
  undo(`Undo the ${command[0]} of ${clock(ms)}`,
    [el('p', {}, `The deleted keys come back in ${where}. What was written since stays.`)],
    { from: ms - 1, to: ms, options: ['COMMAND', ...command] }, 'MERGE');
}

// undoChange undoes what a writer did to a key in one millisecond.
export function undoChange({ key, db, ms, writer }) {
  const request = writerRequest(writer, { from: ms - 1, to: ms }, '');
  undo('Undo this change',
    [el('p', {}, `What ${nameOf(writer)} did to ${word(key)} at ${clock(ms, true)}. Later changes of the key stay.`)],
    { ...request, options: [...request.options, 'KEY', key, 'DB', String(db)] });
}
