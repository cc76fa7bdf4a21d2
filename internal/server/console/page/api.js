// Requests to the server.
import { show } from './text.js';
import { announce, view } from './view.js';

// Refused is the error of a request that needs a login first.
export class Refused extends Error {}

// Silent is the error of a request that gets no answer.
export class Silent extends Error {}

// host is the name of the server's machine.
export let host = '';

async function post(path, body, timeout) {
  let answer;
  try {
    answer = await fetch(path, {
      method: 'POST',
      headers: { 'Kevy-Console': document.hidden ? 'background' : '1', 'Content-Type': 'application/json' },
      body: JSON.stringify(body),
      signal: timeout && AbortSignal.timeout(timeout),
    });
  } catch {
    throw new Silent('The server does not answer.');
  }
  if (answer.status === 204) return null;
  const data = await answer.json().catch(() => ({ error: `The server answers ${answer.status}.` }));
  if (answer.status === 401 && path === 'run') {
    announce('refused');
    throw new Refused('Log in first.');
  }
  if (!answer.ok || data.error !== undefined) throw new Error(data.error);
  host = answer.headers.get('Kevy-Host') ?? host;
  return data;
}

export const login = (user, password) => post('login', { user, password });
export const logout = () => post('logout', {});

// loggedIn is the name of the user who has logged in, empty if nobody has.
export let loggedIn = '';

// A replica in a cluster answers reads only after READONLY.
let readOnly = [];
export function noteCluster(enabled) {
  readOnly = enabled ? [['READONLY']] : [];
}

// errorOf turns an error reply into an Error. A redirect becomes a sentence.
function errorOf(text) {
  const [, node] = /^MOVED \d+ (.*)/.exec(text) ?? [];
  return new Error(show(node ? `This key is served by ${node}. Use the console of that node.` : text, 1000));
}

// runAll runs commands on one connection and returns their replies. An error reply is an Error.
// The options are the database, a timeout in ms, and the limits longest and most of json.go.
export async function runAll(commands, { db = view.db, timeout, ...limits } = {}) {
  const before = [...(db ? [['SELECT', String(db)]] : []), ...readOnly];
  // If SELECT is refused, the commands run in database 0. So a write must not follow it unchecked.
  if (db && commands.some(([name]) => name === 'PAST.RESTORE')) await run(before[0], { db: 0 });
  const answer = await post('run', { commands: [...before, ...commands], ...limits }, timeout);
  loggedIn = answer.login;
  const replies = answer.replies.map((r) => (r?.error === undefined ? r : errorOf(r.error)));
  if (db && replies[0] instanceof Error) throw replies[0];
  return replies.slice(before.length);
}

// run runs one command. An error reply is thrown.
export async function run(command, options) {
  const [reply] = await runAll([command], options);
  if (reply instanceof Error) throw reply;
  return reply;
}

// ask is run for a command that concerns no database, or all.
export const ask = (command) => run(command, { db: 0 });

// fields turns a reply of names and values into a map.
export function fields(list) {
  const map = new Map();
  for (let i = 0; i + 1 < list.length; i += 2) map.set(list[i], list[i + 1]);
  return map;
}

// cut takes off the end of a list what says how many elements were left out.
export function cut(list) {
  const last = list.at(-1);
  return last && last.more !== undefined ? [list.slice(0, -1), last.more] : [list, 0];
}
