// Small graphs of the last minutes. The page takes the samples, so they begin when it is opened.
import { el, small, svg } from './dom.js';
import { links, pairs } from './info.js';
import { amount, count, size } from './text.js';
import { duration } from './time.js';

const kept = 5 * 60000; // ms
const gap = 90000; // ms without a sample, which break a line; a hidden tab takes one in a minute
const [width, height] = [240, 44];

const samples = [];
let last = null; // the totals of the newest sample

// The commands with which this page watches would be the only ones of an idle server.
const own = /^cmdstat_(info|auth|select|readonly|slowlog|client|acl|cluster\.status|past\.info|feed\.follow)(\||$)/;

function totalsOf(info) {
  const stats = [...info].filter(([name]) => name.startsWith('cmdstat_') && !own.test(name)).map(([, value]) => pairs(value));
  const sum = (field) => stats.reduce((n, s) => n + Number(s.get(field)), 0);
  return { ms: info.get('server_time_usec') / 1000, run: info.get('run_id'), calls: sum('calls'), micros: sum('usec') };
}

// lagOf returns how many changes this replica lacks, or the slowest replica of this primary.
function lagOf(info) {
  if (info.get('role') === 'slave') return info.get('master_link_status') === 'up' ? Number(info.get('repl_frames_behind')) : null;
  const lags = links(info).filter((r) => r.has('frames_behind')).map((r) => Number(r.get('frames_behind')));
  return lags.length ? Math.max(...lags) : null;
}

// note takes a sample. A figure that is not known is null.
export function note(info) {
  const now = totalsOf(info);
  if (last?.run === now.run && Math.abs(now.ms - last.ms) < 500) return;
  // A restart and CONFIG RESETSTAT begin the totals again.
  const calls = last?.run === now.run && now.calls >= last.calls && now.ms > last.ms ? now.calls - last.calls : null;
  samples.push({
    ms: Date.now(),
    commands: calls === null ? null : (1000 * calls) / (now.ms - last.ms),
    latency: calls ? (now.micros - last.micros) / calls : null,
    memory: Number(info.get('used_memory')),
    lag: lagOf(info),
  });
  last = now;
  while (samples[0].ms < Date.now() - kept) samples.shift();
}

const micros = (n) => (n < 1000 ? `${n.toFixed(n < 10 ? 1 : 0)} µs` : `${(n / 1000).toFixed(1)} ms`);

// runs returns the stretches of samples that have a figure.
function runs(field) {
  const list = [];
  for (const [i, s] of samples.entries()) {
    if (s[field] === null) continue;
    if (i === 0 || samples[i - 1][field] === null || s.ms - samples[i - 1].ms > gap) list.push([]);
    list.at(-1).push(s);
  }
  return list;
}

const span = () => Math.max(10000, samples.at(-1).ms - samples[0].ms);

function graph(title, field, text, none) {
  const lines = runs(field);
  const most = Math.max(0, ...lines.flat().map((s) => s[field]));
  const x = (s) => (width * (1 - (samples.at(-1).ms - s.ms) / span())).toFixed(1);
  const y = (s) => (height - 2 - ((height - 6) * s[field]) / (most || 1)).toFixed(1);
  const points = (run) => run.map((s) => `${x(s)},${y(s)}`).join(' ');
  const now = samples.at(-1)[field];
  return el('figure', {},
    el('figcaption', {}, title),
    el('p', { className: now === null ? 'figure none' : 'figure' }, now === null ? none : text(now)),
    small(lines.length ? `scale: 0 to ${text(most)}` : '\u00a0'),
    svg('svg', { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': true },
      svg('path', { class: 'area', d: lines.map((r) => `M${x(r[0])},${height} ${points(r)} V${height}z`).join('') }),
      svg('path', { class: 'line', d: lines.map((r) => `M${points(r)}h0`).join('') })),
    el('p', { className: 'small axis' }, el('span', {}, `${duration(Math.round(span() / 1000) * 1000)} ago`), el('span', {}, 'now')));
}

export const graphs = (info) => [
  el('div', { className: 'graphs' },
    graph('Commands a second', 'commands', (n) => amount(Math.round(n)), '–'),
    graph('Mean latency', 'latency', micros, 'no commands'),
    graph('Memory', 'memory', size),
    graph('Replica lag', 'lag', (n) => count(n, 'change'), info.get('role') === 'slave' ? 'no connection' : 'no replica')),
  small('The graphs keep five minutes while this page is open.'),
];
