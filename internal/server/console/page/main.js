// The page: logs in, and keeps its parts up to date.
import * as activity from './activity.js';
import * as address from './address.js';
import { Refused, Silent, ask, loggedIn, login, logout } from './api.js';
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
import * as status from './status.js';
import { show } from './text.js';
import { browserZone, useUTC } from './time.js';
import * as tree from './tree.js';
import { announce, on } from './view.js';
import * as writers from './writers.js';

// open shows the page to a user who may run commands, or else asks for a login.
async function open() {
  try {
    await ask(['ACL', 'WHOAMI']);
  } catch (err) {
    // An error reply, such as NOPERM or BUSY, shows that the user has logged in all the same.
    if (!/^[A-Z]{3,} /.test(err.message) || err.message.startsWith('DENIED')) {
      trouble(err);
      return;
    }
  }
  $('user').textContent = loggedIn || 'default';
  $('login-open').hidden = loggedIn !== '';
  $('logout').hidden = loggedIn === '';

  // The health comes first and has a loop of its own, because the history may be slow in an outage.
  server.begin();
  await status.load();
  $('app').hidden = false;
  $('tabs').hidden = false;
  for (const part of [databases, writers, chart, events, compare, confirm, key, address, activity, tree, live]) part.begin();
  on('range written zone', refresh);
  on('written', status.load);
  watch();
  again(await refresh());
}

const sleep = (ms) => new Promise((next) => { setTimeout(next, ms); });

// watch reads the state of the server for ever. It goes on in a hidden tab, whose title has the health.
async function watch() {
  for (;;) {
    await sleep(2000);
    await status.load();
  }
}

// refresh brings the time line up to date. It returns how long that took.
async function refresh() {
  const begin = performance.now();
  try {
    await history.load(chart.bars());
    $('trouble').hidden = true;
  } catch (err) {
    trouble(err);
  }
  return performance.now() - begin;
}

// again refreshes for ever. If the server is slow to answer, it asks less often.
async function again(took) {
  await sleep(Math.min(60000, Math.max(5000, 20 * took)));
  again(document.hidden ? 0 : await refresh());
}

// trouble shows an error, unless the login form or the health says the same.
function trouble(err) {
  if (err instanceof Refused || (err instanceof Silent && !$('app').hidden)) return;
  $('trouble').textContent = err.message;
  $('trouble').hidden = false;
}

function askLogin() {
  $('login-open').hidden = false;
  if (asked) $('login-open').textContent = 'Log in';
  if (!$('login').open) $('login').showModal();
}

let asked = false; // for a login, since the page was loaded

// refused opens the login form once, and says why. It opens the form again for a write that waits.
function refused() {
  const waiting = confirm.waiting();
  if (asked && !waiting) return;
  asked = true;
  if (!$('app').hidden) $('login-reason').textContent = `Your login has ended.${waiting && ` ${waiting}`}`;
  $('logout').hidden = true;
  askLogin();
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
on('refused', refused);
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
