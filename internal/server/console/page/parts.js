// How a part of a key changes, in one line: "plan: free → pro".
import { el } from './dom.js';
import { word } from './text.js';
import { fromServer } from './time.js';

// line returns the change from one text to another. null stands for a part that does not exist.
export function line(name, from, to) {
  const label = name === null ? null : `${name}: `;
  if (from !== null && to !== null) {
    return el('div', { className: 'value' }, label, el('del', {}, from), ' → ', el('ins', {}, to));
  }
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
