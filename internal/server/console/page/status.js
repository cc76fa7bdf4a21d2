// Reads the state of the server, and shows its name and health at the top of the page.
import { Refused, Silent, host, loggedIn, noteCluster, runAll } from './api.js';
import { $, el, small, update } from './dom.js';
import * as health from './health.js';
import { address, ownAddress, parse, primaryOf } from './info.js';
import { withLogin } from './shell.js';
import { count, show } from './text.js';
import { clock } from './time.js';
import { announce } from './view.js';

const patience = 8000; // ms, after which a server that has not answered counts as silent

// info is the newest reply of INFO, or null. failure says why the last attempt has brought none.
export let info = null;
export let failure = null;

let heard = Date.now();
let denied = false; // the user may not run CLUSTER.STATUS

// read returns the reply of INFO, which may be an Error, and that of CLUSTER.STATUS or null.
async function read() {
  const options = { db: 0, timeout: patience };
  const inGroup = !denied && (!info || info.has('group_name'));
  const [text, json] = await runAll([['INFO', 'everything'], ...(inGroup ? [['CLUSTER.STATUS']] : [])], options);
  denied ||= json instanceof Error && json.message.startsWith('NOPERM');
  const status = typeof json === 'string' ? JSON.parse(json) : null;
  if (text instanceof Error) return [text, status];
  if (typeof text === 'string') return [parse(text), status];

  // The reply was cut, perhaps before the sections that the verdict needs.
  const rest = await runAll([['INFO', 'group', 'cluster', 'keyspace'], ['INFO', 'topology']], options);
  return [new Map([text, ...rest].flatMap((t) => [...parse(t.start ?? String(t))])), status];
}

export async function load() {
  try {
    const [reply, status] = await read();
    heard = Date.now();
    if (reply instanceof Error) {
      // A healthy group says nothing about the rest of its cluster.
      const own = status && health.ofStatus(status);
      failure = reply;
      draw(own && (own.level !== 'healthy' || !status.joined) ? own : health.unknown(reply));
    } else {
      [info, failure] = [reply, null];
      noteCluster(info.get('cluster_enabled') === '1');
      draw(health.ofInfo(info, status));
    }
  } catch (err) {
    failure = err;
    if (err instanceof Refused) draw(health.unknown(new Error('Log in to see it.')));
    else draw(err instanceof Silent ? health.silent(clock(heard)) : health.unknown(err));
  }
  announce('status');
}

// place returns the name of this server, and what it is.
function place() {
  if (!info) return [host || location.hostname, ''];
  const name = ownAddress(info) ?? address(host || location.hostname, info.get('tcp_port'));
  const role = primaryOf(info) === null ? 'primary' : 'replica';
  return [show(name), info.has('group_name') ? `${role} of group ${show(info.get('group_name'))}` : role];
}

// command breaks a line only between its words.
export const command = (line) => el('code', {}, ...line.split(/( )/).map((word) => (word === ' ' ? word : el('span', {}, word))));

const item = ({ text, commands }) => el('li', {}, text,
  commands.length > 0 && small('If the cause can’t be removed:'), ...commands.map((line) => command(withLogin(line, info, loggedIn))));

const few = 3; // problems are shown until the user asks for the rest

function draw({ level, summary, problems }) {
  const [name, role] = place();
  const word = level[0].toUpperCase() + level.slice(1);
  document.title = [word, name, info?.has('group_name') && show(info.get('group_name')), 'kevy'].filter(Boolean).join(' · ');
  update($('where'), el('strong', {}, name), ' ', el('span', {}, role));
  update($('health'), el('span', { className: `pill ${level}`, title: summary }, word));

  $('problems').hidden = level === 'healthy' || (level === 'unknown' && /^NOPERM/.test(failure.message));
  $('problems').className = level;
  update($('verdict'), summary);
  update($('advice'), el('ul', {}, ...problems.slice(0, few).map(item)), problems.length > few
    && el('details', {}, el('summary', {}, count(problems.length - few, 'more problem')), el('ul', {}, ...problems.slice(few).map(item))));
}
