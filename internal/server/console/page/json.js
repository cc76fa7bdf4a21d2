// Values that are JSON. They are read token by token, because JSON.parse would round large numbers,
// reorder names and drop repeated ones.
import { show } from './text.js';

const deepest = 20; // levels of a value that is formatted

// tokensOf returns the tokens of an object or an array, or null for any other text.
function tokensOf(raw) {
  if (typeof raw !== 'string' || !/^\s*[{[]/.test(raw)) return null;
  try {
    JSON.parse(raw);
  } catch {
    return null;
  }
  return raw.match(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/gs);
}

// showJSON is show for JSON, whose backslashes are escapes already.
export const showJSON = (raw, most = Infinity) => show(raw, most).replaceAll('\\\\', '\\');

const opens = (token) => token === '{' || token === '[';
const closes = (token) => token === '}' || token === ']';

// format returns JSON with one member on each line, or null if the text is no JSON.
export function format(raw) {
  const tokens = tokensOf(raw);
  if (!tokens) return null;
  let [text, depth] = ['', 0];
  for (const [i, token] of tokens.entries()) {
    const before = tokens[i - 1];
    depth += Number(opens(before)) - Number(closes(token));
    if (depth > deepest) return null;
    if (before === ',' || opens(before) !== closes(token)) text += `\n${'  '.repeat(depth)}`;
    text += token === ':' ? ': ' : showJSON(token);
  }
  return text;
}

// leaves returns the plain values of JSON by their paths, such as "tags[0]" or "size.width". It
// returns null if the text is no JSON, or if two values have one path.
function leaves(raw) {
  const tokens = tokensOf(raw);
  if (!tokens) return null;
  const found = new Map();
  const path = []; // an index for each open array, and a name for each open object
  const step = (p) => (typeof p === 'number' ? `[${p}]` : `.${p.replace(/^"([\w-]+)"$/, '$1')}`);
  for (const [i, token] of tokens.entries()) {
    let leaf = null;
    if (opens(token)) path.push(token === '[' ? 0 : '');
    else if (closes(token)) {
      path.pop();
      if (opens(tokens[i - 1])) leaf = tokens[i - 1] + token;
    } else if (token === ',') {
      if (typeof path.at(-1) === 'number') path[path.length - 1]++;
    } else if (tokens[i + 1] === ':') path[path.length - 1] = token;
    else if (token !== ':') leaf = token;
    if (path.length > deepest) return null;
    if (leaf === null) continue;
    const name = path.map(step).join('').replace(/^\./, '');
    if (found.has(name)) return null;
    found.set(name, leaf);
  }
  return found;
}

// differences returns [path, from, to] for each value that differs between two JSON texts. null stands
// for a value that does not exist. The list is empty unless both texts are JSON.
export function differences(from, to) {
  const [a, b] = [leaves(from), leaves(to)];
  if (!a || !b || a.has('') || b.has('')) return [];
  const text = (leaf) => (leaf === undefined ? null : showJSON(leaf, 120));
  return [...new Set([...a.keys(), ...b.keys()])].filter((path) => a.get(path) !== b.get(path))
    .map((path) => [showJSON(path, 120), text(a.get(path)), text(b.get(path))]);
}
