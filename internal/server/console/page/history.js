// What PAST.INFO says about the time that the time line shows.
import { ask, fields } from './api.js';
import { el } from './dom.js';
import { clock, iso } from './time.js';
import { announce, view } from './view.js';
import { writerOf } from './writer.js';

// history is the result of the last load: {now, from, to, windows, events, databases, writes}.
export let history = null;

export const serverTime = async () => fields(await ask(['PAST.INFO'])).get('time');

async function askAbout(from, to, ...options) {
  return fields(await ask(['PAST.INFO', iso(from), iso(Math.max(to, from + 1)), 'WRITERS', ...options]));
}

// writesOf returns the writes in a reply: the sum of each bar, and the writers with their parts.
function writesOf(info) {
  const writes = fields(info.get('writes'));
  const sums = writes.get('counts').map((causes) => causes.reduce((a, b) => a + b, 0));
  const writers = info.get('writers').map(fields).map((w) => ({
    ...writerOf(w), ...Object.fromEntries(['first', 'last', 'total', 'databases', 'counts'].map((f) => [f, w.get(f)])),
  }));
  return { sums, total: sums.reduce((a, b) => a + b, 0), writers, sampled: Boolean(writes.get('sampled')) };
}

// countWrites returns the writes between two times. With exact the server reads all of them.
export const countWrites = async (from, to, exact) => writesOf(await askAbout(from, to, ...(exact ? ['EXACT'] : [])));

// isFlush and isCommand report whether a client has caused an event.
export const isFlush = (event) => event.cause === 'flushall' || event.cause === 'flushdb';
const isCommand = (event) => isFlush(event) || event.cause === 'swapdb';

function eventsOf(info) {
  const events = info.get('events').map(([ms, cause, user, client], i) => ({
    ms, cause, databases: info.get('event-databases')[i], writer: { cause: 'client', user: user || 'default', client },
  }));
  // A start after a crash is on record as such.
  const recorded = (ms) => events.some((e) => !isCommand(e) && Math.abs(e.ms - ms) < 5000);
  const starts = [...info.get('earlier-starts'), info.get('started')].filter((ms) => !recorded(ms));
  events.push(...starts.map((ms) => ({ ms, cause: 'started' })));
  events.push(...info.get('snapshots').map(([, ms, keys]) => ({ ms, cause: 'snapshot', keys })));
  return events.sort((a, b) => a.ms - b.ms);
}

// load asks for the history, with the writes in so many bars.
export async function load(bars) {
  const { range } = view;
  const plain = fields(await ask(['PAST.INFO']));
  const now = plain.get('time');
  // A moment is a window without a length. It has no changes to show or to undo.
  const windows = plain.get('windows').filter(([first, last], i, all) => last > first || i === all.length - 1);
  const oldest = Math.min(now - 60000, ...windows.map((w) => w[0]));
  const from = range.from ?? (range.minutes ? now - range.minutes * 60000 : oldest);
  const to = range.to ?? now;
  const info = await askAbout(from, to, 'COUNT', String(Math.min(bars, to - from + 1)));
  if (range !== view.range) return;
  const events = eventsOf(info).filter((e) => e.ms >= from && e.ms <= to);
  history = { now, from, to, windows, events, databases: info.get('databases'), writes: writesOf(info) };
  announce('history');
}

// restorable moves a time up to the oldest one that the data directory can restore.
export const restorable = (ms) => Math.max(ms, history.windows[0]?.[0] ?? ms);

// orOldest returns the elements that show returns for a time. An archive may reach further back than
// the data directory, so only a failure moves the time up to the oldest state, with a note.
export async function orOldest(ms, show) {
  try {
    return await show(ms);
  } catch (err) {
    if (!history || restorable(ms) === ms) throw err;
    const oldest = restorable(ms);
    const text = `There is no state of ${clock(ms)}. This uses the oldest one in the data directory, that of ${clock(oldest)}.`;
    return [el('p', { className: 'note', title: err.message }, text), ...await show(oldest)];
  }
}

// span returns the selection, or else the time that the time line shows. to is null for now.
export const span = () => view.selection ?? { from: restorable(history.from), to: view.range.to ?? null };
