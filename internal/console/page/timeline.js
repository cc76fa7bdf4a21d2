// The time line: writes by cause, what happened to the server, and the part that can be restored.
import { fields, run } from './api.js';
import { $, amount, clock, count, el } from './text.js';

const height = 120;
const svg = (name, attributes) => {
  const e = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [k, v] of Object.entries(attributes)) e.setAttribute(k, v);
  return e;
};

const causes = {
  client: 'written by clients',
  script: 'written by scripts',
  restore: 'restored',
  expired: 'expired',
  evicted: 'evicted for lack of memory',
};

const happened = {
  create: 'The store was created',
  flushall: 'FLUSHALL deleted all keys',
  crash: 'Restart after a crash',
  promotion: 'Failover: this server became the primary',
  restore: 'The state was replaced by a restore or a full copy',
  repair: 'The log was repaired',
  started: 'The server started',
  snapshot: 'Snapshot',
};

let info; // the last reply of PAST.INFO, with its lists
let span = { from: 0, to: 0 };
let minutes = 0; // 0: all
let selected = null;
let choose = () => {};

const at = (ms) => ((ms - span.from) / (span.to - span.from)) * $('plot').clientWidth;
const timeAt = (x) => Math.round(span.from + (x / $('plot').clientWidth) * (span.to - span.from));

// load asks for the history and draws it.
export async function load() {
  const plain = fields(await run(['PAST.INFO']));
  const now = plain.get('time');
  const windows = plain.get('windows');
  const first = Math.min(now - 60000, ...windows.map((w) => w[0]));
  span = { from: minutes ? now - minutes * 60000 : first, to: now };
  const spans = Math.max(20, Math.min(200, Math.floor($('plot').clientWidth / 6)));
  const reply = await run(['PAST.INFO', new Date(span.from).toISOString(), new Date(now).toISOString(), 'COUNT', String(spans)]);
  const all = fields(reply);
  const writes = fields(all.get('writes') ?? []);
  const events = all.get('events').map(([ms, cause]) => ({ ms, cause }));
  // A start after a crash is on record as such.
  const recorded = (ms) => events.some((e) => e.cause !== 'flushall' && Math.abs(e.ms - ms) < 5000);
  const starts = [...all.get('earlier-starts'), all.get('started')].filter((ms) => !recorded(ms));
  events.push(...starts.map((ms) => ({ ms, cause: 'started' })));
  for (const s of all.get('snapshots')) events.push({ ms: s[1], cause: 'snapshot', keys: s[2] });
  events.sort((a, b) => a.ms - b.ms);
  info = { now, windows, events, causes: writes.get('causes') ?? [], counts: writes.get('counts') ?? [], sampled: writes.get('sampled') };
  draw();
  return info;
}

export const now = () => info?.now ?? Date.now();

function draw() {
  const plot = $('plot');
  const width = plot.clientWidth;
  plot.replaceChildren();
  plot.setAttribute('viewBox', `0 0 ${width} ${height + 10}`);

  // The writes of each span, one cause above the other.
  const sums = info.counts.map((c) => c.reduce((a, b) => a + b, 0));
  const most = Math.max(1, ...sums);
  const step = width / Math.max(1, sums.length);
  info.counts.forEach((span, i) => {
    let y = height;
    span.forEach((n, cause) => {
      if (!n) return;
      const h = Math.max(2, (n / most) * (height - 24));
      y -= h;
      plot.append(svg('rect', { x: i * step, y, width: Math.max(1, step - 1), height: h, class: `cause ${info.causes[cause]}` }));
    });
  });

  // What can be restored.
  for (const [from, to] of info.windows) {
    const x = Math.max(0, at(from));
    const end = to >= info.now || to === info.windows.at(-1)[1] ? width : at(to);
    if (end > x) plot.append(svg('rect', { x, y: height + 4, width: end - x, height: 4, class: 'window' }));
  }

  const total = sums.reduce((a, b) => a + b, 0);
  const about = info.sampled ? 'About ' : '';
  $('plot-text').textContent = `${about}${count(total, 'write')} from ${clock(span.from)} to ${clock(span.to)}`
    + (info.sampled ? ', estimated from samples of the log.' : '.');
  const ticks = width < 500 ? 3 : 6;
  $('ticks').replaceChildren(...Array.from({ length: ticks }, (_, i) => el('span', {}, clock(span.from + (i / (ticks - 1)) * (span.to - span.from)))));
  drawLegend();
  drawMarks();
  drawEvents();
  drawSelection();
}

function drawLegend() {
  const used = info.causes.filter((_, i) => info.counts.some((c) => c[i]));
  $('legend').replaceChildren(
    ...used.map((c) => el('li', {}, el('span', { className: `swatch ${c}` }), causes[c] ?? c)),
    el('li', {}, el('span', { className: 'swatch window' }), 'can be restored'),
    shown().some((e) => e.cause === 'snapshot') ? el('li', {}, el('span', { className: 'swatch snapshot' }), 'snapshot') : '',
  );
}

const shown = () => info.events.filter((e) => e.ms >= span.from - 1000 && e.ms <= span.to + 1000);

function drawMarks() {
  $('marks').replaceChildren(...shown().map((e) => {
    const mark = el('span', { className: `mark ${e.cause}`, title: `${happened[e.cause] ?? e.cause}, ${clock(e.ms)}` });
    mark.style.left = `${Math.min(Math.max(0, at(e.ms)), $('plot').clientWidth - 2)}px`;
    return mark;
  }));
}

let drawn = ''; // the events in the list

function drawEvents() {
  const list = shown().reverse();
  const now = JSON.stringify(list);
  if (now === drawn) return; // the keyboard's focus may be in the list
  drawn = now;
  const row = (e) => el('li', { className: e.cause },
    el('time', {}, clock(e.ms)),
    el('span', {}, happened[e.cause] ?? e.cause, e.keys === undefined ? null : ` of ${count(e.keys, 'key')}`),
    e.cause === 'flushall' ? el('button', { type: 'button', onclick: () => chooseFlush(e) }, 'Show what it deleted') : null);
  const important = list.filter((e) => e.cause !== 'snapshot').slice(0, 6);
  $('events').replaceChildren(...important.map(row));
  const rest = list.filter((e) => !important.includes(e));
  if (rest.length) {
    $('events').append(el('li', {}, el('details', {}, el('summary', {}, rest.every((e) => e.cause === 'snapshot') ? count(rest.length, 'snapshot') : `${amount(rest.length)} more`), el('ul', { className: 'rows' }, ...rest.slice(0, 200).map(row)))));
  }
}

// chooseFlush selects the moments before and after a FLUSHALL. Other writes may have the same time,
// so the point before it names the command.
function chooseFlush(e) {
  const time = new Date(e.ms).toISOString();
  select(e.ms - 1, e.ms);
  choose({ from: e.ms - 1, to: e.ms, before: `since:${time},before:FLUSHALL`, what: 'the state before the FLUSHALL', flush: true });
}

// select marks a part of the time line.
export function select(from, to) {
  selected = { from, to };
  drawSelection();
}

function drawSelection() {
  const box = $('selection');
  box.hidden = !selected || selected.to < span.from || selected.from > span.to;
  if (box.hidden) return;
  const x = Math.max(0, at(selected.from));
  box.style.left = `${x}px`;
  box.style.width = `${Math.max(2, at(selected.to) - x)}px`;
}

// tell says how many writes there are at a place of the time line.
function tell(x) {
  const i = Math.min(info.counts.length - 1, Math.floor((x / $('plot').clientWidth) * info.counts.length));
  const parts = (info.counts[i] ?? []).map((n, cause) => (n ? `${amount(n)} ${causes[info.causes[cause]]}` : '')).filter(Boolean);
  $('hint').textContent = `${clock(timeAt(x))}: ${parts.join(', ') || 'no writes'}`;
}

function drag() {
  const chart = $('chart');
  let start = null;
  const x = (e) => Math.min(Math.max(0, e.clientX - chart.getBoundingClientRect().left), chart.clientWidth);
  chart.addEventListener('pointerdown', (e) => {
    if (e.button !== 0 || !info) return;
    start = x(e);
    chart.setPointerCapture(e.pointerId);
  });
  chart.addEventListener('pointermove', (e) => {
    if (info) tell(x(e));
    if (start !== null) select(timeAt(Math.min(start, x(e))), timeAt(Math.max(start, x(e))));
  });
  chart.addEventListener('pointerup', (e) => {
    if (start === null) return;
    const from = timeAt(Math.min(start, x(e)));
    const to = timeAt(Math.max(start, x(e)));
    const wide = Math.abs(x(e) - start) > 3;
    start = null;
    if (wide) choose({ from, to });
  });
  chart.addEventListener('pointercancel', () => { start = null; });
  const hint = $('hint').textContent;
  chart.addEventListener('pointerleave', () => { $('hint').textContent = hint; });
}

// begin prepares the time line. chosen is called with the two moments that the user selects, and
// refresh when the time line must be loaded again.
export function begin(chosen, refresh) {
  choose = chosen;
  drag();
  $('ranges').addEventListener('click', (e) => {
    const button = e.target.closest('button');
    if (!button) return;
    minutes = Number(button.dataset.minutes);
    for (const b of $('ranges').children) b.setAttribute('aria-pressed', String(b === button));
    refresh();
  });
  new ResizeObserver(() => info && draw()).observe($('chart'));
}
