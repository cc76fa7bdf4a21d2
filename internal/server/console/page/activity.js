// What has happened, with the unusual first: the list of kevy history.
import { ask, fields } from './api.js';
import { $, button, el, fill, small } from './dom.js';
import { notKept, notRecording } from './recording.js';
import { changesText, commandsOf, isWrites, rowText } from './rows.js';
import { count } from './text.js';
import { clock, duration, iso, zone } from './time.js';
import { revert, undoRow } from './undo.js';
import { on, view } from './view.js';
import { senderText } from './writer.js';

const few = 5; // unusual rows are shown until the user asks for the rest
const lookedFor = 'Found no flush, swap, loss, eviction, burst or new kind of change. A slow mistake can look usual.';

function row(r) {
  const undone = r.get('undone-by');
  const undo = button('Undo…', () => undoRow(r), r.get('unusual') ? '' : 'link');
  undo.ariaLabel = `Undo ${changesText(r)}`;
  return el('li', { className: r.get('unusual') ? 'unusual' : '' },
    el('time', {}, clock(r.get('first'))),
    el('span', { className: 'name what' }, rowText(r)),
    r.get('unusual') && el('span', { className: 'pill degraded' }, r.get('unusual')),
    Boolean(undone) && el('span', { className: 'pill healthy' }, r.get('conflicts') ? 'undone in part' : 'undone'),
    isWrites(r) && el('span', { className: 'name small' }, commandsOf(r)),
    el('span', { className: 'name small' }, senderText(r)),
    r.get('undo').length > 0 && (!undone || r.get('conflicts') > 0) && undo,
    Boolean(undone) && button('Revert…', () => revert(undone), 'link'));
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
  // Without an unusual row, the culprit is among the others, so their list begins open.
  const open = $('activity').querySelector('details')?.open ?? first.length === 0;
  fill($('activity'), first.length ? list(first) : small(lookedFor), rest.length > 0
    && el('details', { open },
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
    const { from, to, minutes } = view.range;
    const since = from || Date.now() - (minutes || 15) * 60000;
    const notes = [...await notRecording(since, to || Infinity), ...await notKept(since)];
    if (mine !== loads) return;
    fill($('recording'), ...notes);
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
