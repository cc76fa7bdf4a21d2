// The change feed, as it goes on.
import { bytes, cut, fields, run, runAll } from './api.js';
import { effect, openKey } from './keys.js';
import { $, amount, clock, el } from './text.js';

const most = 100; // changes on the page
const pause = 1000; // ms between two requests

let cursors = null; // for each shard the next change: [generation, offset]; null: begin with the newest
let paused = false;
let round = 0; // the number of the following that goes on

async function start() {
  const shards = await run(['FEED.SHARDS']);
  const tails = await runAll(Array.from({ length: shards }, (_, i) => ['FEED.TAIL', String(i)]));
  const bad = tails.find((t) => t instanceof Error);
  if (bad) throw bad;
  // Begin with some that were there before, if the feed still has them.
  cursors = tails.map(([generation, offset]) => [generation, Math.max(0, offset - 10)]);
}

// read fetches what is new. After a gap, for example when the page was hidden for long, it begins
// with the newest.
async function read() {
  const prefix = $('live-prefix').value;
  const commands = cursors.map(([generation, offset], i) => ['FEED.READ', String(i), String(generation), String(offset),
    'COUNT', String(most), 'LINEAGE', 'WITHMETA', ...(prefix ? ['PREFIX', bytes(prefix)] : [])]);
  const replies = await runAll(commands, { longest: 2000 });
  const fresh = [];
  for (const [i, r] of replies.entries()) {
    if (r instanceof Error) {
      if (!r.message.startsWith('FEEDRESYNC')) throw r;
      const [, generation, tail] = r.message.split(' ');
      cursors[i] = [generation, tail];
      continue;
    }
    cursors[i] = [r[0], r[1]];
    for (const [, argv, meta] of cut(r[2])[0]) fresh.push({ argv, meta: fields(meta) });
  }
  return fresh.sort((a, b) => a.meta.get('time') - b.meta.get('time'));
}

const keyless = new Set(['FLUSHALL', 'FLUSHDB', 'SWAPDB', 'FUNCTION']);

function row({ argv, meta }) {
  const cause = meta.get('cause');
  const text = effect(argv, 80);
  return el('li', {},
    el('time', {}, clock(meta.get('time'))),
    keyless.has(argv[0]) || argv.length < 2 ? el('span', { className: 'effect' }, text)
      : el('button', { type: 'button', className: 'effect', title: 'Show the history of the key', onclick: () => openKey(argv[1]) }, text),
    el('span', { className: 'small' }, { client: '', restore: 'restored' }[cause] ?? cause));
}

async function follow() {
  const mine = ++round;
  while (mine === round) {
    if (!paused && !document.hidden) {
      try {
        if (!cursors) await start();
        const fresh = await read();
        if (mine !== round) return;
        $('feed').prepend(...fresh.slice(-most).reverse().map(row));
        while ($('feed').children.length > most) $('feed').lastChild.remove();
        $('live-state').textContent = $('feed').children.length ? `The newest ${amount($('feed').children.length)}, newest first.` : 'Waiting for changes…';
      } catch (err) {
        $('live-state').textContent = err.message;
        cursors = null;
        await new Promise((next) => { setTimeout(next, 4 * pause); });
      }
    }
    await new Promise((next) => { setTimeout(next, pause); });
  }
}

// restart forgets what is shown and begins with the newest changes.
export function restart() {
  $('feed').replaceChildren();
  cursors = null;
  follow();
}

export function begin() {
  $('follow').addEventListener('submit', (e) => {
    e.preventDefault();
    restart();
  });
  $('pause').addEventListener('click', () => {
    paused = !paused;
    $('pause').setAttribute('aria-pressed', String(paused));
    $('pause').textContent = paused ? 'Continue' : 'Pause';
  });
  follow();
}
