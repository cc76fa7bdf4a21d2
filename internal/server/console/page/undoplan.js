// What the reply of a PAST.UNDO with DRYRUN says, as elements of the page.
import { fields } from './api.js';
import { button, el, small, table } from './dom.js';
import { toEvict } from './evict.js';
import { showJSON } from './json.js';
import { keyButton } from './keylink.js';
import { changedPart, line, ttlLine, valueText } from './parts.js';
import { amount, count, show, word } from './text.js';
import { senderText } from './writer.js';

const shortList = 20; // the most parts that a reply lists without COUNT
const mostPrefixes = 10;

// partText returns one of the values of a part: 'found', 'former' or 'merged'.
function partText(part, which) {
  const [kind, value] = [part.get('part'), part.get(which)];
  const describesKey = kind !== 'field' && kind !== 'member' && /^[a-z]+ of length \d+$/.test(value);
  if (describesKey) return value;
  const { text, skipped, length } = excerptOf(value);
  return length ? `${skipped ? '…' : ''}${word({ start: text, bytes: length })}` : valueText(kind, value);
}

// excerptOf takes off a long value the marks with which the server says that it has left bytes out.
function excerptOf(value) {
  const [, before, text, after, length] = /^(\.\.\.)?(.*?)(\.\.\.)? \((\d+) bytes\)$/s.exec(value) ?? [];
  return (before || after) && length > text.length
    ? { text, skipped: Boolean(before), cut: Boolean(after), length: Number(length) } : { text: value };
}

// partLine returns the change of a part between two of its values.
function partLine(part, from, to) {
  const kind = part.get('part');
  if (kind === 'ttl') return ttlLine('TTL', part.get(from), part.get(to));
  const named = kind === 'field' || kind === 'member';
  const [name, a, b] = [named ? word(part.get('name')) : null, excerptOf(part.get(from)), excerptOf(part.get(to))];
  if (part.get('path')) {
    const [path, text] = [showJSON(part.get('path').slice(1)), (which) => part.get(which) && showJSON(part.get(which))];
    return line(named ? `${name} › ${path}` : path, text(from), text(to));
  }
  return changedPart(name, a.text, b.text, { skipped: a.skipped && b.skipped, cut: a.cut || b.cut })
    ?? line(name, partText(part, from), partText(part, to));
}

// remark returns what a merge gives for a part, or else the server's explanation.
function remark(part) {
  if (!part.get('mergeable')) return Boolean(part.get('detail')) && small(show(part.get('detail')));
  const merged = partText(part, 'merged');
  if (merged === null) return small('A merge removes it');
  return small(merged === '' ? 'A merge keeps it' : `A merge gives ${merged}`);
}

// partsTable has a row for each key in a list of parts. The whole list has at least total parts.
export function partsTable(list, total, heading, from, to, byWriter = to === 'found') {
  const keys = [...Map.groupBy(list.map(fields), (p) => `${p.get('db')} ${p.get('key')}`).values()];
  const cut = list.length === shortList || list.length < total;
  // Green is for what an undo gives. What a writer has left is marked, but not as good.
  return el('div', { className: byWriter ? 'parts found' : 'parts' }, table(['key', 'database', heading], keys.map((parts) => [
    keyButton(parts[0].get('key'), parts[0].get('db')), String(parts[0].get('db')),
    el('div', {}, ...parts.flatMap((p) => [partLine(p, from, to), remark(p)])),
  ]), { minor: [1], wide: 2 }), cut && small(`These are ${amount(list.length)} of the fields and values, by database and key.`));
}

// toCheck returns one of the lists that a person has to look at, if it is not empty.
function toCheck(result, field, noun, ...explanation) {
  const n = result.get(field);
  return n > 0 && el('div', { className: field === 'conflicts' ? 'conflicts' : 'doubts' },
    el('h3', {}, count(n, noun)), ...explanation,
    field === 'overwritten' ? partsTable(result.get('first-overwritten'), n, 'before → after the undo', 'former', 'merged', true)
      : partsTable(result.get(`first-${field}`), n, 'before → now', 'former', 'found'));
}

// conflicts lists the conflicts. merge, if it is given, is called when the user asks for a merge.
export function conflicts(result, merge) {
  const n = result.get('mergeable') - result.get('superseded');
  return toCheck(result, 'conflicts', 'conflict',
    small('Another write has changed these since. The undo leaves them as they are now.'),
    n > 0 && el('p', {}, `A merge resolves ${amount(n)} of them. `, merge !== undefined && button('Preview the merge', merge)));
}

// prefixes counts the keys and conflicts of the largest prefixes.
export function prefixes(result) {
  const size = (p) => p.get('keys') + p.get('conflicts');
  const list = result.get('prefixes').map(fields).sort((a, b) => size(b) - size(a));
  const name = (prefix) => new Map([['', 'no prefix'], ['*', 'all others']]).get(prefix) ?? show(prefix, 60);
  const counts = (p) => [['keys', 'key'], ['conflicts', 'conflict']].filter(([f]) => p.get(f) > 0).map(([f, noun]) => count(p.get(f), noun)).join(', ');
  return list.length > 0 && el('ul', { className: 'prefixes', ariaLabel: 'By prefix' },
    ...list.slice(0, mostPrefixes).map((p) => el('li', {}, el('span', { className: 'value' }, name(p.get('prefix'))), ' ', counts(p))),
    list.length > mostPrefixes && el('li', {}, count(list.length - mostPrefixes, 'smaller prefix', 'smaller prefixes')));
}

// remarks has a sentence for each number of the reply that is not 0.
function remarks(result, mode) {
  const sentence = (field, noun, text) => result.get(field) > 0 && el('p', {}, text(count(result.get(field), noun)));
  return [
    sentence('resolved', 'conflict', (n) => (mode === 'OVERWRITE' ? `The undo overwrites ${n}.` : `The merge resolves ${n}.`)),
    sentence('expired', 'key', (n) => `The former TTL of ${n} has passed. The undo deletes such keys.`),
    sentence('kept-transactions', 'transaction', (n) => `The undo leaves ${n} whole, because later changes have touched a part.`),
    sentence('cut-transactions', 'transaction', (n) => `The selection cuts through ${n}. Only the selected changes are undone.`),
  ];
}

// selectedLine says whose changes the undo takes back.
const selectedLine = (s) => small(`Selected: ${amount(s.get('changes'))} ${s.get('command') || 'changed'}`,
  senderText(s) && ` by ${senderText(s)}`, s.get('connections') > 1 && `, ${count(s.get('connections'), 'connection')}`,
  s.get('wrote-more') > 0 && ', which also made other changes');

// sample returns the parts that a plan shows. The first ones by name may all have one prefix, so a short
// list that lacks a prefix makes way for some examples of each.
function sample(result) {
  const prefixesIn = (list) => new Set(list.map((p) => /^[^:]*:/.exec(fields(p).get('key'))?.[0])).size;
  const [first, examples] = [result.get('first-keys'), result.get('examples') ?? []];
  return first.length <= shortList && prefixesIn(first) < prefixesIn(examples) ? examples : first;
}

// paths has a row for each path that the selected changes have changed, with a box that limits the undo to it.
// only is the set of the ticked paths. The dialog makes a new preview when a box changes.
function paths(result, only) {
  const list = (result.get('paths') ?? []).map(fields);
  const about = result.get('paths-sampled') ? 'about ' : '';
  const text = (p, which) => (p.get(which) === null ? null : showJSON(p.get(which), 120));
  const box = (path) => el('label', { className: 'check value' },
    el('input', {
      type: 'checkbox', ariaLabel: showJSON(path), checked: only.has(path), onchange: () => only.delete(path) || only.add(path),
    }), showJSON(path));
  return [
    list.length > 0 && el('div', { id: 'paths', className: 'parts found' },
      small('Tick a field to repair only that, and to keep the other work of these changes.'),
      table(['field', 'changed in', 'for example'], list.map((p) => [
        box(p.get('path')), about + count(p.get('keys'), 'key'), line(null, text(p, 'from'), text(p, 'to')),
      ]), { wide: 2 })),
    result.get('not-json') > 0 && small(`The value of ${about}${count(result.get('not-json'), 'key')} is no JSON object, `,
      'so it goes back as a whole, or not at all.'),
  ];
}

// plan returns the whole preview of an undo. mode is BYFIELD or the value of ONCONFLICT, and choose selects another one.
export function plan(result, mode, choose, only) {
  const [keys, repairable] = [result.get('keys'), result.get('repairable')];
  const about = result.get('sampled') ? 'about ' : '';
  const merges = mode === 'MERGE' || mode === 'BYFIELD';
  return [
    ...result.get('selected').slice(0, mostPrefixes).map(fields).map(selectedLine),
    el('h3', {}, keys ? count(keys, 'key changes', 'keys change') : 'Nothing would change'),
    prefixes(result),
    ...paths(result, only),
    keys > 0 && partsTable(sample(result), keys, 'now → after the undo', 'found', merges ? 'merged' : 'former'),
    ...remarks(result, mode),
    toEvict(result),
    repairable > 0 && el('p', { className: 'note' }, `In ${about}${count(repairable, 'key')}, others have only saved a bad value again. `,
      button('Preview the repair by field', () => choose('BYFIELD'))),
    mode === 'BYFIELD' && keys > 0 && small('kevy can’t know whether a client has saved a bad value on purpose, ',
      'or has computed another field from it. The first is repaired too, and the second stays.'),
    conflicts(result, () => choose('MERGE')),
    toCheck(result, 'collisions', 'collision',
      small('The application has gone on without the lost data. If it numbers its records with a counter in kevy, ',
        'new records have got the numbers of old ones. Then stop the writers first.')),
    toCheck(result, 'overwritten', 'overwritten change', small('The undo can’t repair these. Unless a note says more, another write has replaced them since.')),
    result.get('returned') > 0 && small('If your application deleted a key while it was missing, delete it again.'),
  ];
}
