// The keys that differ, as PAST.DIFF and the dry run of PAST.RESTORE list them.
import { fields } from './api.js';
import { button, el, fill, small, table } from './dom.js';
import { changedPart, line, ttlLine, valueText } from './parts.js';
import { amount, count, show, unquote, word } from './text.js';

// valueOf reads a description such as 'string "tea" until 2026-12-26T10:42:00.000Z'.
function valueOf(description) {
  if (description === null) return null;
  const [, type, text, length, until = null] = description.match(/^(\S+)(?: "(.*)"| of (\d+) bytes)?(?: until (\S+))?$/s);
  if (text !== undefined) return { type, until, raw: unquote(text), text: word(unquote(text)) };
  return { type, until, text: length ? `${type} of ${count(Number(length), 'byte')}` : type };
}

// changeOf reads an entry of a reply. A key that is gone at a time after its TTL has expired.
export function changeOf(entry, db, time) {
  const c = fields(entry);
  const [old, next] = [valueOf(c.get('old')), valueOf(c.get('new'))];
  const expired = next === null && Date.parse(old.until) <= time;
  return {
    key: c.get('key'), db: c.get('db') ?? db, kind: expired ? 'expired' : c.get('change'), old, next,
    parts: (c.get('parts') ?? []).map(fields), total: c.get('parts-total') ?? 0,
  };
}

function partLine(part) {
  const [kind, name] = [part.get('kind'), part.get('name')];
  if (kind === 'field-ttl') return ttlLine(`TTL of ${word(name)}`, part.get('old'), part.get('new'));
  const excerpt = (value) => (value === null ? null
    : `${part.get('skipped') ? '…' : ''}${valueText(kind, value)}${part.get('cut') && value.length > 60 ? '…' : ''}`);
  const label = { value: null, element: `[${name}]`, group: `group ${show(name)}` }[kind];
  const [title, old, next] = [label === undefined ? word(name) : label, part.get('old'), part.get('new')];
  return changedPart(title, old, next, { skipped: part.get('skipped') > 0, cut: Boolean(part.get('cut')) }) ?? line(title, excerpt(old), excerpt(next));
}

// details returns the lines that say what differs in a key.
export function details({ kind, old, next, parts, total }) {
  const lines = parts.map(partLine);
  if (total > parts.length) lines.push(small(`and ${amount(total - parts.length)} more`));
  if (!lines.length && kind !== 'deadline') {
    lines.push(changedPart(null, old?.raw, next?.raw)
      ?? (old?.text === next?.text ? small(`${old.text} with other content`) : line(null, old?.text ?? null, next?.text ?? null)));
  }
  if (old && next && old.until !== next.until) lines.push(ttlLine('TTL', old.until, next.until));
  return el('div', {}, ...lines);
}

// sums says how many changes there are of each kind. words has the words for the kinds.
export function sums(changes, words) {
  return Object.entries(words).map(([kind, text]) => [changes.filter((c) => c.kind === kind).length, text])
    .filter(([n]) => n).map(([n, text]) => `${amount(n)} ${text}`).join(', ');
}

const pageSize = 10;

// pages returns a table that shows one page of the changes. rowsOf returns the rows of some changes.
// columns are the options of table.
export function pages(heads, changes, rowsOf, columns) {
  const [rows, place] = [el('div'), el('span', { className: 'small' })];
  const previous = button('Previous', () => turn(-pageSize), 'quiet');
  const next = button('Next', () => turn(pageSize), 'quiet');
  let first = 0;
  function turn(by) {
    first += by;
    const end = Math.min(first + pageSize, changes.length);
    fill(rows, table(heads, rowsOf(changes.slice(first, end)), columns));
    place.textContent = `${amount(first + 1)} to ${amount(end)} of ${amount(changes.length)}`;
    previous.disabled = first === 0;
    next.disabled = end === changes.length;
    if (by && (by > 0 ? next : previous).disabled) (by > 0 ? previous : next).focus();
  }
  turn(0);
  return el('div', { className: 'pages' }, rows, changes.length > pageSize && el('p', { className: 'pager' }, place, previous, next));
}
