// PAST.UNDO: takes back some changes, field by field, and keeps all others.
import { ask, fields } from './api.js';
import { confirm } from './confirm.js';
import { $, el, small, table } from './dom.js';
import { keyButton } from './key.js';
import { line, ttlLine, valueText } from './parts.js';
import { amount, count, show, word } from './text.js';
import { clock, iso } from './time.js';
import { view } from './view.js';
import { authorOptions, nameOf, undoID } from './writer.js';

const sampleSize = 20; // the most parts that a reply lists

const send = async (options) => fields(await ask(['PAST.UNDO', ...options]));

// partLine returns the change of a part between two of its values: 'found' and 'former'.
function partLine(part, from, to) {
  const kind = part.get('part');
  if (kind === 'ttl') return ttlLine('TTL', part.get(from), part.get(to));
  const named = kind === 'field' || kind === 'member';
  const text = (value) => (!named && /^[a-z]+ of length \d+$/.test(value) ? value : valueText(kind, value));
  return line(named ? word(part.get('name')) : null, text(part.get(from)), text(part.get(to)));
}

// partsTable has a row for each key in a list of parts.
function partsTable(list, heading, from, to) {
  const keys = [...Map.groupBy(list.map(fields), (p) => `${p.get('db')} ${p.get('key')}`).values()];
  return el('div', { className: 'parts' }, table(['key', 'database', heading], keys.map((parts) => [
    keyButton(parts[0].get('key'), parts[0].get('db')), String(parts[0].get('db')),
    el('div', {}, ...parts.map((p) => partLine(p, from, to))),
  ])), list.length >= sampleSize && small(`These are the first ${sampleSize} fields and values, by database and key.`));
}

function conflicts(result) {
  const n = result.get('conflicts');
  return n > 0 && el('div', { className: 'conflicts' },
    el('h3', {}, count(n, 'conflict')),
    small('Another write has changed these since. The undo leaves them as they are now.'),
    partsTable(result.get('first-conflicts'), 'before → now', 'former', 'found'));
}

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

async function apply(options) {
  const result = await send(options).finally(watchProgress());
  const [keys, left] = [result.get('keys'), result.get('conflicts')];
  return {
    text: `Undone in ${count(keys, 'key')}.${left ? ` ${count(left, 'conflict stays', 'conflicts stay')}.` : ''}`,
    undo: keys > 0 && (() => undo('Undo the undo', [], { options: ['ID', result.get('id')] })),
  };
}

// optionsOf returns the options of PAST.UNDO for a request. Its times are in ms, and may be missing.
const optionsOf = ({ from, to, options }) => [
  ...(from ? ['SINCE', iso(from)] : []), ...(to ? ['UNTIL', iso(to)] : []), ...options,
];

// dryRun returns what a request would change, and the options with which it can run. For a user who
// may not use all databases, these name the chosen one, and a note says so.
async function dryRun(request) {
  try {
    return { result: await send([...optionsOf(request), 'DRYRUN']), options: request.options };
  } catch (err) {
    if (!/^NOPERM .* name one with DB$/.test(err.message)) throw err;
  }
  const note = el('p', { className: 'note' }, `You may not use all databases, so this covers only database ${view.db}.`);
  const options = [...request.options, 'DB', String(view.db)];
  return { result: await send([...optionsOf({ ...request, options }), 'DRYRUN']), options, note };
}

// undo previews a request, and runs it if the user agrees.
function undo(title, about, request) {
  async function preview() {
    const { result, options, note } = await dryRun(request).finally(watchProgress());
    const keys = result.get('keys');
    // Changes that come after the preview are not undone.
    const span = request.from ? ['SINCE', result.get('since-cursors'), 'UNTIL', result.get('until-cursors')] : [];
    return {
      content: [
        note,
        conflicts(result),
        el('h3', {}, keys ? count(keys, 'key changes', 'keys change') : 'Nothing would change'),
        keys > 0 && partsTable(result.get('first-keys'), 'now → after the undo', 'found', 'former'),
      ],
      label: keys > 0 && `Undo in ${count(keys, 'key')}`,
      apply: () => apply([...span, ...options]),
    };
  }
  confirm({ title, about, preview });
}

function writerRequest(writer, { from, to }, prefix) {
  const keys = prefix ? ['PREFIX', prefix] : [];
  if (undoID(writer)) return { options: ['ID', undoID(writer), ...keys] };
  return { from, to, options: [...authorOptions(writer), ...keys] };
}

const unnamedNote = (writer) => !writer.client && el('p', { className: 'note' },
  `These writes have no client name. So this covers all clients of the user ${show(writer.user)}, also those with a name.`,
  ' A shorter time or a prefix narrows it.');

// undoWriter undoes what a writer did in a span of time, in the keys with a prefix.
export function undoWriter(writer, span, prefix) {
  const when = undoID(writer) ? 'All of it' : `From ${clock(span.from)} to ${span.to ? clock(span.to) : 'now'}`;
  const which = prefix ? `, for the prefix ${word(prefix)}` : '';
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
    keys > 0 && partsTable(result.get('first-keys'), 'before → now', 'former', 'found'),
    conflicts(result),
  ];
}

// undoFlush undoes the FLUSHALL at a time, or the FLUSHDB of a database.
export function undoFlush(ms, db) {
  const [command, where] = db === undefined ? [['FLUSHALL'], 'all databases'] : [['FLUSHDB', 'DB', String(db)], `database ${db}`];
  undo(`Undo the ${command[0]} of ${clock(ms)}`,
    [el('p', {}, `The deleted keys come back in ${where}. What was written since stays.`)],
    { from: ms - 1, to: ms, options: ['COMMAND', ...command] });
}

// undoChange undoes what a writer did to a key in one millisecond.
export function undoChange({ key, db, ms, writer }) {
  undo('Undo this change',
    [el('p', {}, `What ${nameOf(writer)} did to ${word(key)} at ${clock(ms, true)}. Later changes of the key stay.`)],
    { from: ms - 1, to: ms, options: [...authorOptions(writer), 'KEY', key, 'DB', String(db)] });
}
