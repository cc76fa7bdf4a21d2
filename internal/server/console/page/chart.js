// The time line: the writes of each writer, what happened to the server, and what can be restored.
import { $, el, fill, svg } from './dom.js';
import { describe, signOf } from './events.js';
import { history, restorable } from './history.js';
import { amount, count } from './text.js';
import { clock, duration, zone } from './time.js';
import { choose, on, view } from './view.js';
import { idOf, nameOf } from './writer.js';
import { colour } from './writers.js';

const height = 120; // of the plot, in pixels
const tallest = 100; // bar

const width = () => $('plot').clientWidth;
const xOf = (ms) => ((ms - history.from) / (history.to - history.from)) * width();
const timeAt = (x) => Math.round(history.from + (x / width()) * (history.to - history.from));

// bars returns how many bars fit.
export const bars = () => Math.max(20, Math.min(200, Math.floor($('app').clientWidth / 7)));

// stacks returns for each bar its parts, as [number of writes, writer]. The writer is null for the
// writes of those that the server has not listed. The steadiest writers are at the bottom, where
// a burst of another one does not move them.
function stacks() {
  const { sums, writers } = history.writes;
  const activeBars = (w) => w.counts.filter(Boolean).length;
  const shown = writers.filter((w) => !view.writer || idOf(w) === idOf(view.writer))
    .sort((a, b) => activeBars(b) - activeBars(a));
  return sums.map((sum, i) => {
    const parts = shown.map((w) => [w.counts[i], w]);
    if (!view.writer) parts.push([sum - sumOf(parts), null]);
    return parts.filter(([n]) => n > 0);
  });
}

const sumOf = (parts) => parts.reduce((sum, [n]) => sum + n, 0);

// scaleOf returns the height of a bar as a function, and the values that get a line. The scale is
// logarithmic if a peak, such as a bulk load, would flatten the other bars.
function scaleOf(sums) {
  const used = sums.filter(Boolean).sort((a, b) => a - b);
  const most = used.at(-1) ?? 1;
  const power = 10 ** Math.floor(Math.log10(most));
  if (most > 20 * used[Math.floor(used.length / 4)]) {
    const lines = [power, power / 100, power / 10000].filter((n) => n >= 10);
    return { heightOf: (n) => (tallest * Math.log1p(n)) / Math.log1p(most), lines, logarithmic: true };
  }
  const top = Math.ceil(most / power) * power;
  return { heightOf: (n) => (tallest * n) / top, lines: [top, top / 2].filter(Number.isInteger) };
}

const block = (x, y, w, h, writer) => svg('rect', { x, y, width: w, height: h, class: `paint ${colour(writer)}` });

// drawStack draws the parts of a bar on top of each other.
function drawStack(parts, x, step, heightOf) {
  let y = height;
  return parts.map(([n, writer], i) => {
    const h = Math.max(i < 8 ? 2 : 0, heightOf(n)); // a few writes stay visible
    y -= h;
    return block(x, y, Math.max(1, step - 1), h, writer);
  });
}

const mostAbreast = 3;

// drawAbreast draws the largest parts of a bar side by side. On a logarithmic scale heights don't add up:
// 46 writes on top of 39 would get a fifth of their height.
export function drawAbreast(parts, x, step, heightOf) {
  const largest = parts.toSorted((a, b) => b[0] - a[0]).slice(0, mostAbreast);
  const shown = parts.filter((part) => largest.includes(part));
  if (shown.length < parts.length) shown.push([sumOf(parts) - sumOf(shown), null]);
  const each = Math.max(1, step - 1) / shown.length;
  return shown.map(([n, writer], i) => block(x + i * each, height - heightOf(n), each, heightOf(n), writer));
}

function drawWindows() {
  return history.windows.flatMap(([from, to], i) => {
    const x = Math.max(0, xOf(from));
    const end = i === history.windows.length - 1 ? width() : Math.min(width(), xOf(to));
    return end > x ? [svg('rect', { x, y: height + 4, width: end - x, height: 4, class: 'paint window' })] : [];
  });
}

function drawMark(event) {
  const mark = el('span', { className: `mark ${event.cause}`, title: `${describe(event)}, ${clock(event.ms)}` },
    el('span', { className: signOf(event)[0] }));
  mark.style.left = `${Math.min(xOf(event.ms), width() - 2)}px`;
  return mark;
}

function draw() {
  if (!history || !width()) return; // another tab is shown
  const all = stacks();
  const sums = all.map(sumOf);
  const { heightOf, lines, logarithmic } = scaleOf(sums);
  const step = width() / all.length;
  const drawBar = logarithmic ? drawAbreast : drawStack;
  $('plot').setAttribute('viewBox', `0 0 ${width()} ${height + 10}`);
  fill($('plot'),
    ...lines.map((n) => svg('rect', { x: 0, y: height - heightOf(n), width: width(), height: 1, class: 'grid' })),
    ...all.flatMap((parts, i) => drawBar(parts, i * step, step, heightOf)),
    ...lines.map((n) => svg('text', { x: 8, y: height - heightOf(n) - 3, class: 'scale' }, amount(n))),
    ...drawWindows());
  fill($('marks'), ...history.events.map(drawMark));
  fill($('legend'), ...[['swatch paint window', 'can be restored'], ...new Map(history.events.map(signOf))]
    .map(([className, name]) => el('li', {}, el('span', { className }), name)));

  const length = history.to - history.from;
  const ticks = width() < 500 ? 3 : 6;
  fill($('ticks'), ...Array.from({ length: ticks }, (_, i) => el('span', {},
    clock(history.from + (i / (ticks - 1)) * length, length < 10000))));
  $('plot-text').textContent = `${history.writes.sampled ? 'About ' : ''}${count(sums.reduce((a, b) => a + b, 0), 'write')}`
    + ` in all databases. Each bar is ${duration(length / all.length)}${logarithmic ? ', on a logarithmic scale' : ''}.`
    + ` Times are in ${zone()}.`;
  drawSelection(view.selection);
}

function drawSelection(selection) {
  const to = selection?.to ?? history.now;
  const box = $('selection');
  $('zoom').disabled = !selection;
  box.hidden = !selection || to < history.from || selection.from > history.to;
  if (box.hidden) return;
  const x = Math.max(0, xOf(selection.from));
  box.style.left = `${x}px`;
  box.style.width = `${Math.max(2, Math.min(width(), xOf(to)) - x)}px`;
}

// hintAt says who wrote at a place of the time line.
function hintAt(x) {
  const all = stacks();
  const parts = all[Math.min(all.length - 1, Math.floor((x / width()) * all.length))].sort((a, b) => b[0] - a[0]);
  const list = parts.slice(0, 4).map(([n, writer]) => `${writer ? nameOf(writer) : 'others'} ${amount(n)}`);
  return `${clock(timeAt(x))}: ${list.join(', ') || 'no writes'}`;
}

// between returns the selection between two places. The right edge of a live time line means now.
function between(a, b) {
  const untilNow = Math.max(a, b) >= width() - 2 && history.to === history.now;
  const to = timeAt(Math.max(a, b));
  const from = timeAt(Math.min(a, b));
  return { from: restorable(from) < to ? restorable(from) : from, to: untilNow ? null : to };
}

function watchPointer() {
  const chart = $('chart');
  const hint = $('hint').textContent;
  const x = (e) => Math.min(Math.max(0, e.clientX - chart.getBoundingClientRect().left), width());
  let start = null;
  chart.addEventListener('pointerdown', (e) => {
    if (e.button !== 0 || !history) return;
    start = x(e);
    chart.setPointerCapture(e.pointerId);
  });
  chart.addEventListener('pointermove', (e) => {
    if (history) $('hint').textContent = hintAt(x(e));
    if (start !== null) drawSelection(between(start, x(e)));
  });
  chart.addEventListener('pointerup', (e) => {
    if (start === null) return;
    choose('selection', Math.abs(x(e) - start) > 3 ? between(start, x(e)) : null);
    start = null;
  });
  chart.addEventListener('pointercancel', () => { start = null; });
  chart.addEventListener('pointerleave', () => { $('hint').textContent = hint; });
}

// zoom shows the selection with a margin on both sides.
function zoom() {
  const { from } = view.selection;
  const to = view.selection.to ?? history.now;
  const margin = Math.max(100, Math.round((to - from) / 10));
  choose('range', { from: from - margin, to: view.selection.to === null ? undefined : to + margin });
}

export function begin() {
  watchPointer();
  const ranges = [...$('ranges').children];
  for (const b of ranges) b.addEventListener('click', () => choose('range', { minutes: Number(b.dataset.minutes) }));
  on('range', () => {
    for (const b of ranges) b.ariaPressed = String(Number(b.dataset.minutes) === view.range.minutes);
  });
  $('zoom').addEventListener('click', zoom);
  on('history selection writer zone', draw);
  new ResizeObserver(draw).observe($('chart'));
}
