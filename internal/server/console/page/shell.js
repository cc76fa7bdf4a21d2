// Command lines that users copy into a shell.
import { pairs } from './info.js';

// shellWord quotes bytes. Only bash and zsh read the escapes of those that are not printable.
export function shellWord(text) {
  if (/^[\w@%+:,./-]+$/.test(text)) return text;
  if (/^[ -~]*$/.test(text)) return `'${text.replaceAll("'", "'\\''")}'`;
  return `$'${text.replace(/[^\w@%+:,./*{}-]/g, (c) => `\\${c.charCodeAt(0).toString(8).padStart(3, '0')}`)}'`;
}

// usesTLS reports whether an address has this server's TLS port. Other nodes are taken to be alike.
function usesTLS(addr, info) {
  if (!info?.has('listener2')) return false;
  return !info.has('listener0') || addr.endsWith(`:${pairs(info.get('listener2')).get('port')}`);
}

// withLogin adds TLS and the user to a command of kevy cluster, which ends with its --addr.
export const withLogin = (line, info, user) => line.replace(/--addr (\S+)$/, (_, addr) => {
  const words = ['--addr', usesTLS(addr, info) ? `rediss://${addr}` : addr];
  if (user && user !== 'default') words.push('--login-user', shellWord(user));
  if (user) words.push('--password', '"${PASSWORD:?}"');
  return words.join(' ');
});
