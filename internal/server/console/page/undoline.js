// Beside a Redis: the kevy undo that writes an undo into that Redis. The console has no login for it.
import { host, loggedIn } from './api.js';
import { el } from './dom.js';
import { address, primaryOf } from './info.js';
import { followsRedis } from './primary.js';
import { shellWord } from './shell.js';
import { command, info } from './status.js';

const otherNames = {
  ADDR: 'client-addr', KEY: 'only-key', EXCEPT: 'except-prefix', ONCONFLICT: 'on-conflict', BYFIELD: 'by-field', ONLYFIELD: 'only-field',
};
const withoutValue = ['EXACT', 'UNNAMED', 'WHOLE', 'PARTIAL', 'BYFIELD'];
const withKey = ['PREFIX', 'KEY', 'EXCEPT'];

const hex = (bytes) => [...bytes].map((c) => c.charCodeAt(0).toString(16).padStart(2, '0')).join('');

// writeToRedis returns the command for some options of PAST.UNDO, or false if the server follows no Redis.
export function writeToRedis(options) {
  if (!followsRedis()) return false;
  const words = ['kevy', 'undo', '--addr', address('127.0.0.1', info.get('tcp_port'))];
  if (loggedIn && loggedIn !== 'default') words.push('--login-user', loggedIn);

  // A shell ends an argument at a NUL, and not every shell has escapes for other bytes.
  const hexKeys = options.some((word) => /[^ -~]/.test(word));
  if (hexKeys) words.push('--hex-keys');
  for (const rest = [...options]; rest.length;) {
    const option = rest.shift();
    const value = withoutValue.includes(option) ? [] : [rest.shift()];
    if (hexKeys && withKey.includes(option)) value[0] = hex(value[0]);
    if (option !== 'COUNT') words.push(`--${otherNames[option] ?? option.toLowerCase()}`, ...value);
  }
  const scheme = info.get('repl_tls') === '1' ? 'rediss' : 'redis';
  const line = [...words, '--write-to', `${scheme}://${primaryOf(info)}`].map(shellWord);
  if (loggedIn) line.splice(-2, 0, '--password', '"${PASSWORD:?}"');
  return el('div', { id: 'write-to' }, el('p', {}, `To write this undo into Redis, run on ${host}:`), command(line.join(' ')));
}
