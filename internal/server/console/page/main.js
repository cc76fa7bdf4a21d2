// The page: logs in, and keeps its parts up to date.
import { Refused, ask, loggedIn, login, logout } from './api.js';
import * as chart from './chart.js';
import * as compare from './compare.js';
import * as confirm from './confirm.js';
import * as databases from './databases.js';
import { $, el } from './dom.js';
import * as events from './events.js';
import * as history from './history.js';
import * as key from './key.js';
import * as live from './live.js';
import * as server from './server.js';
import { show } from './text.js';
import { browserZone, useUTC } from './time.js';
import * as tree from './tree.js';
import { announce, on } from './view.js';
import * as writers from './writers.js';

let begun = false;

// open shows the page to a user who may run commands, or else asks for a login.
async function open() {
  try {
    await ask(['ACL', 'WHOAMI']);
  } catch (err) {
    // A user who may not run this command has logged in all the same.
    if (!err.message.startsWith('NOPERM')) {
      trouble(err);
      return;
    }
  }
  $('user').textContent = loggedIn || 'default';
  $('login-open').hidden = loggedIn !== '';
  $('logout').hidden = loggedIn === '';
  $('app').hidden = false;
  if (begun) return;
  begun = true;
  for (const part of [databases, writers, chart, events, compare, confirm, key, tree, live]) part.begin();
  on('range written zone', refresh);
  await refresh();
  again();
}

// refresh brings the time line and the state up to date. It returns how long that took.
async function refresh() {
  const begin = performance.now();
  try {
    await Promise.all([history.load(chart.bars()), server.load()]);
    $('trouble').hidden = true;
  } catch (err) {
    trouble(err);
  }
  return performance.now() - begin;
}

// again refreshes for ever. If the server is slow to answer, it asks less often.
async function again(took = 0) {
  await new Promise((next) => { setTimeout(next, Math.max(5000, 20 * took)); });
  again(document.hidden ? 0 : await refresh());
}

function trouble(err) {
  if (err instanceof Refused) {
    askLogin();
    return;
  }
  $('trouble').textContent = err.message;
  $('trouble').hidden = false;
}

function askLogin() {
  $('login-open').hidden = false;
  if ($('app').hidden) $('login-open').textContent = 'Log in';
  if (!$('login').open) $('login').showModal();
}

// What error replies to AUTH mean.
const reasons = {
  WRONGPASS: 'Wrong user or password.',
  DENIED: 'As long as the default user has no password, only browsers on the server\u2019s own machine may use this page.',
};

$('login-form').addEventListener('submit', async (e) => {
  e.preventDefault();
  try {
    await login($('login-user').value, $('login-password').value);
    location.reload();
  } catch (err) {
    $('login-error').textContent = reasons[err.message.split(' ')[0]] ?? show(err.message);
  }
});
$('login-open').addEventListener('click', askLogin);
$('logout').addEventListener('click', async () => {
  await logout();
  location.reload();
});
$('zone').append(...[...new Set([browserZone, 'UTC'])].map((name) => el('option', {}, name)));
$('zone').addEventListener('change', () => {
  useUTC($('zone').value === 'UTC');
  announce('zone');
});
for (const button of document.querySelectorAll('dialog .close')) {
  button.addEventListener('click', () => button.closest('dialog').close());
}
open();
