// What has happened, with the unusual first: the list of kevy history.
import { ask, fields } from './api.js';
import { $, button, el, fill, small } from './dom.js';
import { amount, count, show } from './text.js';
import { clock, duration, iso, zone } from './time.js';
import { undoRow } from './undo.js';
import { on, view } from './view.js';
import { senderText } from './writer.js';

const few = 5; // unusual rows are shown until the user asks for the rest

// changesText says what a row has changed, as in "1,500 UNLINK on sess:" or "4 flushes in 3s".
function changesText(r) {
  const [n, prefix, took] = [amount(r.get('changes')), r.get('prefix'), r.get('last') - r.get('first')];
  let text = `${n} ${r.get('command') || r.get('cause')}`;
  if (r.get('unusual') === 'flush' && r.get('changes') > 1) text = `${n} flushes`;
  if (r.get('unusual') === 'copy') text = `${n} changed by a full copy from Redis`;
  if (prefix !== '*') text += ` on ${show(prefix, 60) || 'keys without a colon'}`;
  if (r.get('other-prefixes') > 0) text += ` and ${amount(r.get('other-prefixes'))} more`;
  if (r.get('db') > 0) text += ` (database ${r.get('db')})`;
  return took >= 1000 ? `${text} in ${duration(Math.round(took / 1000) * 1000)}` : text;
}

function row(r) {
  const title = `Undo ${changesText(r)}`;
  const undo = button('Undo…', () => undoRow(title, r), r.get('unusual') ? '' : 'link');
  undo.ariaLabel = title;
  return el('li', { className: r.get('unusual') ? 'unusual' : '' },
    el('time', {}, clock(r.get('first'))),
    el('span', { className: 'name what' }, changesText(r)),
    r.get('unusual') && el('span', { className: 'pill degraded' }, r.get('unusual')),
    el('span', { className: 'name small' }, senderText(r)),
    r.get('undo').length > 0 && undo);
}

// spanOf returns the options and the name of a time. All of the log would take too long to read.
function spanOf({ from, to, minutes }) {
  if (from) return [['SINCE', iso(from), 'UNTIL', to ? iso(to) : 'latest'], `${clock(from)} to ${to ? clock(to) : 'now'}`];
  return [['SINCE', `-${minutes || 15}m`], `the last ${duration((minutes || 15) * 60000)}`];
}

// drawFlush names the list's newest flush in the header, because an emptied server is healthy too.
function drawFlush(rows) {
  const times = rows.filter((r) => r.get('unusual') === 'flush').map((r) => r.get('last'));
  $('flushed').hidden = times.length === 0;
  fill($('flushed'), times.length > 0 && el('span', { className: 'pill degraded' }, `Flushed at ${clock(Math.max(...times))}`));
}

function draw(rows) {
  drawFlush(rows);
  const first = rows.filter((r) => r.get('unusual')).slice(0, few);
  const rest = rows.slice(first.length);
  const list = (some) => el('ul', { className: 'rows' }, ...some.map(row));
  fill($('activity'), first.length ? list(first) : small('Nothing is unusual.'), rest.length > 0
    && el('details', { open: Boolean($('activity').querySelector('details')?.open) },
      el('summary', {}, count(rest.length, 'other kind of change', 'other kinds of changes')), list(rest)));
}

let drawn = '';
let timer;
let loads = 0;

// watchProgress shows how far the server has read, until the returned function is called.
function watchProgress(mine, name) {
  let watching = true;
  const each = setInterval(async () => {
    const p = fields(await ask(['PAST.PROGRESS', 'ACTIVITY']).catch(() => null) ?? []);
    if (!watching || mine !== loads || !p.get('total')) return;
    $('activity-span').textContent = `${name} (reading: ${Math.floor(100 * p.get('done') / p.get('total'))}%)`;
  }, 1000);
  return () => {
    watching = false;
    clearInterval(each);
  };
}

// load draws the list, and does so again later. A server that takes long gets long rests.
async function load() {
  clearTimeout(timer);
  const [mine, began] = [++loads, performance.now()];
  if (view.tab === 'history' && !(document.hidden && drawn)) {
    const [options, name] = spanOf(view.range);
    const reply = await ask(['PAST.ACTIVITY', ...options]).catch((err) => err.message).finally(watchProgress(mine, name));
    if (mine !== loads) return;
    $('activity-span').textContent = name;
    const state = JSON.stringify([zone(), reply]);
    if (typeof reply === 'string') fill($('activity'), small(reply));
    else if (state !== drawn) draw(reply.map(fields));
    drawn = state;
  }
  timer = setTimeout(load, Math.max(5000, 20 * (performance.now() - began)));
}

export function begin() {
  on('range written zone tab', load);
  load();
}
