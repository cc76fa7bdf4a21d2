// How a part of a key changes, in one line: "plan: free → pro".
import { el, small } from './dom.js';
import { differences } from './json.js';
import { amount, show, word } from './text.js';
import { fromServer } from './time.js';

const arrow = (from, to) => [el('del', {}, from), ' → ', el('ins', {}, to)];

// line returns the change from one text to another. null stands for a part that does not exist.
export function line(name, from, to) {
  const label = name === null ? null : `${name}: `;
  if (from !== null && to !== null) return el('div', { className: 'value' }, label, ...arrow(from, to));
  const [tag, sign, text] = from === null ? ['ins', '+ ', to] : ['del', '− ', from];
  return el('div', { className: 'value' }, el(tag, {}, sign, text === '' ? name : `${label ?? ''}${text}`));
}

// ttlLine returns the change of an expiry time, as the server has written it. null means no TTL.
export function ttlLine(name, from, to) {
  const text = (time) => (time === null || time === 'none' ? 'none' : `until ${fromServer(time)}`);
  return line(name, text(from), text(to));
}

// valueText returns the text of a part's value. A member of a set has no value.
export function valueText(kind, value) {
  if (value === null) return null;
  return kind === 'member' && value === '' ? '' : word(value);
}

const mostLines = 8; // for one JSON value
const short = 40; // bytes of a value that is shown whole
const context = 6; // words and signs on each side of a change

// jsonLines returns a line for each member that differs, or null.
export function jsonLines(name, from, to) {
  const list = differences(from, to);
  return list.length === 0 ? null : el('div', {},
    ...list.slice(0, mostLines).map(([path, a, b]) => line(name === null ? path : `${name} › ${path}`, a, b)),
    list.length > mostLines && small(`and ${amount(list.length - mostLines)} more`));
}

// markedLine returns the stretch in which two long texts differ, with a little of what surrounds
// it. It returns null if they have little in common. With cut, the texts go on after their ends.
function markedLine(name, from, to, cut) {
  const [a, b] = [from, to].map((text) => text.match(/[\w\x80-\xff]+(?:\.\d+)?|./gs) ?? []);
  const shortest = Math.min(a.length, b.length);
  let start = 0;
  while (start < shortest && a[start] === b[start]) start++;

  // Texts that were cut end at different words, so the equal rest may stop short of one end.
  let best = { same: 0, endA: a.length, endB: b.length };
  const slack = cut ? Math.min(20, shortest - start) : 0;
  for (let shift = -slack; shift <= slack; shift++) {
    const [endA, endB] = [a.length - Math.max(0, shift) - Number(cut), b.length - Math.max(0, -shift) - Number(cut)];
    let same = 0;
    while (same < Math.min(endA, endB) - start && a[endA - 1 - same] === b[endB - 1 - same]) same++;
    if (same > best.same && (!cut || same >= context)) best = { same, endA: endA - same, endB: endB - same };
  }
  if (start + best.same < context || (start === a.length && start === b.length)) return null;

  const text = (words) => show(words.join(''), 120);
  const [old, next] = [text(a.slice(start, best.endA)), text(b.slice(start, best.endB))];
  const member = /"([\w-]+)": ?$/.exec(a.slice(0, start).join(''))?.[1];
  if (member && /^[\w.-]+$/.test(old) && /^[\w.-]+$/.test(next)) return line(name === null ? member : `${name} › ${member}`, old, next);
  const around = (words) => el('span', { className: 'same' }, words);
  return el('div', { className: 'value' }, name === null ? null : `${name}: `,
    around(`${start > context ? '…' : ''}${text(a.slice(Math.max(0, start - context), start))}`),
    ...(old && next ? arrow(old, next) : [el(old ? 'del' : 'ins', {}, old ? `− ${old}` : `+ ${next}`)]),
    around(`${text(a.slice(best.endA, best.endA + context))}${best.same > context || cut ? '…' : ''}`));
}

// changedPart returns only what differs between two values, or null if they are best shown whole.
// skipped says that equal bytes are left out before both, and cut that the values go on.
export function changedPart(name, from, to, { skipped = false, cut = false } = {}) {
  if (typeof from !== 'string' || typeof to !== 'string') return null;
  const json = skipped || cut ? null : jsonLines(name, from, to);
  if (json || (!skipped && Math.max(from.length, to.length) <= short)) return json;
  const marked = markedLine(name, from, to, cut);
  return marked && el('div', {}, marked, cut && small('The rest of this long value is not compared.'));
}
