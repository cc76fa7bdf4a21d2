// Bytes and numbers as text. Strings of commands and replies have one character for each byte,
// because keys and values may be any bytes. A string that was cut is {start, bytes}.

// bytes returns the UTF-8 of a text.
export const bytes = (text) => Array.from(new TextEncoder().encode(text), (b) => String.fromCharCode(b)).join('');

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const sequence = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;
const hex = (c, digits) => c.charCodeAt(0).toString(16).padStart(digits, '0');

// decode returns the character of a UTF-8 sequence, or else its bytes as \xff.
function decode(raw) {
  try {
    return decoder.decode(Uint8Array.from(raw, (c) => c.charCodeAt(0)));
  } catch {
    return Array.from(raw, (c) => `\\x${hex(c, 2)}`).join('');
  }
}

// Characters that could hide or reorder the text around them.
const hidden = /[\u0000-\u001f\u007f-\u009f\u00ad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]/g;
// Joiners belong to emoji and to scripts such as Persian. Next to ASCII they would only be invisible.
const strayJoiner = /(?<![^\0-\x7f])[\u200c\u200d]|[\u200c\u200d](?![^\0-\x7f])/g;
const short = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };
const escaped = (c) => short[c] ?? (c < '\x80' ? `\\x${hex(c, 2)}` : `\\u${hex(c, 4)}`);

// readable returns at most so many characters of a string, and a note if the string is longer.
function readable(value, most) {
  const raw = typeof value === 'object' ? value.start : String(value);
  const length = typeof value === 'object' ? value.bytes : raw.length;
  let part = raw.slice(0, 4 * most);
  if (part.length < length) part = part.replace(/[\xc2-\xf4][\x80-\xbf]{0,2}$/, ''); // may be half a character
  const text = part.replaceAll('\\', '\\\\').replace(sequence, decode).replace(hidden, escaped).replace(strayJoiner, escaped);
  const characters = Array.from(text);
  if (characters.length <= most && part.length === length) return [text, ''];
  return [`${characters.slice(0, most).join('')}…`, ` (${count(length, 'byte')})`];
}

// show returns the text of a string. Different strings have different texts, and typed reads them.
export const show = (value, most = 300) => (value === null || value === undefined ? '' : readable(value, most).join(''));

// word is show with quotes, unless the string is one plain word.
export function word(value, most = 120) {
  const [text, note] = readable(value, most);
  return /^[\p{L}\p{N}_:.@/+{}*-]+$/u.test(text) ? text : `"${text.replaceAll('"', '\\"')}"${note}`;
}

// commandLine returns a command with its arguments.
export function commandLine(argv, most = 200) {
  const mostWords = 40;
  const rest = argv.length > mostWords ? ` … (${count(argv.length - mostWords, 'more word')})` : '';
  return argv.slice(0, mostWords).map((a) => word(a, most)).join(' ') + rest;
}

const escapes = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v', '\\': '\\', '"': '"' };

function unescaped(whole, code) {
  if (code.length === 1) return escapes[code];
  const n = parseInt(code.slice(1), 16);
  return code[0] === 'x' ? String.fromCharCode(n) : bytes(String.fromCodePoint(n));
}

// typed returns the bytes that a user means, who may write them as show does.
export const typed = (text) => bytes(text).replace(/\\(x[\da-fA-F]{2}|u[\da-fA-F]{4}|[nrt\\])/g, unescaped);

// typedPrefix is typed for a prefix. "user:*" means "user:". A prefix that ends with a star has \x2a.
export const typedPrefix = (text) => typed(text.replace(/\*$/, ''));

// unquote returns the bytes of a string that the server has quoted as Go does.
export const unquote = (raw) => raw.replace(/\\(x[\da-f]{2}|u[\da-f]{4}|U[\da-f]{8}|[abfnrtv\\"])/g, unescaped);

const number = new Intl.NumberFormat('en');

export const amount = (n) => number.format(n);

// count returns a number with its noun.
export const count = (n, one, many = `${one}s`) => `${number.format(n)} ${n === 1 ? one : many}`;

export function size(bytes) {
  const units = ['bytes', 'KB', 'MB', 'GB', 'TB'];
  let n = Number(bytes);
  let i = 0;
  for (; n >= 1024 && i < units.length - 1; i++) n /= 1024;
  return `${n < 10 && i > 0 ? n.toFixed(1) : Math.round(n)} ${units[i]}`;
}
