// The keys, and the history of each.
import { bytes, fields, run } from './api.js';
import { restore } from './compare.js';
import { $, clock, count, el, show } from './text.js';

const page = 50;

// pattern returns the pattern of SCAN for keys that begin with a text.
const pattern = (prefix) => `${bytes(prefix).replace(/[*?[\]\\^]/g, '\\$&')}*`;

let search = 0; // the number of the last search: replies to older ones are dropped

async function find(prefix) {
  const mine = ++search;
  const list = el('ul', { className: 'rows keys', ariaLive: 'off' });
  const state = el('p', { className: 'small' }, 'Searching…');
  const more = el('button', { type: 'button', className: 'quiet', hidden: true, onclick: () => next() }, 'Show more');
  const exact = prefix ? el('p', { className: 'small' }, 'Deleted keys are not in the list. ',
    el('button', { type: 'button', className: 'link', onclick: () => openKey(bytes(prefix)) }, `History of the key ${show(bytes(prefix), 40)}`)) : null;
  $('found').replaceChildren(list, state, more, exact ?? '');
  let cursor = '0';
  let waiting = []; // found and not shown yet
  let shown = 0;

  async function next() {
    more.hidden = true;
    const until = Date.now() + 2000;
    try {
      while (waiting.length < page && cursor !== null && Date.now() < until) {
        const [after, found] = await run(['SCAN', cursor, 'MATCH', pattern(prefix), 'COUNT', '1000'], { longest: 4096 });
        if (mine !== search) return;
        cursor = after === '0' ? null : String(after);
        waiting.push(...found);
      }
    } catch (err) {
      if (mine === search) state.textContent = err.message;
      return;
    }
    if (cursor === null) waiting.sort();
    const now = waiting.slice(0, page);
    waiting = waiting.slice(page);
    shown += now.length;
    list.append(...now.map((key) => el('li', {}, el('button', {
      type: 'button', className: 'key', disabled: typeof key === 'object', onclick: () => openKey(key),
    }, show(key, 80) || '(empty name)'))));
    const all = cursor === null && !waiting.length;
    state.textContent = shown ? `${count(shown, 'key')}${all ? '.' : ' so far.'}` : all ? 'No such key.' : 'None found yet.';
    more.hidden = all;
  }
  await next();
}

let opened = null; // the key whose history is shown

// openKey shows the history of a key.
export async function openKey(key) {
  if (typeof key === 'object') return; // too long to be sent back
  opened = key;
  $('key-title').textContent = show(key, 80) || '(empty name)';
  const list = el('ol', { className: 'rows versions' });
  const state = el('p', { className: 'small' }, 'Reading the log…');
  const more = el('button', { type: 'button', className: 'quiet', hidden: true, onclick: () => older() }, 'Show older changes');
  $('versions').replaceChildren(list, state, more);
  if (!$('key-history').open) $('key-history').showModal();
  let before = null;
  let newest = true;
  let total = 0;

  async function older() {
    more.hidden = true;
    const size = 20;
    let found;
    try {
      found = await run(['PAST.LOG', key, 'COUNT', String(size), ...(before ? ['BEFORE', before] : [])], { longest: 2000 });
    } catch (err) {
      state.textContent = err.message;
      return;
    }
    if (opened !== key) return;

    // Changes with the same time belong together: a point in time has all of them or none.
    const moments = [];
    for (const entry of found) {
      const v = fields(entry);
      if (moments.at(-1)?.ms !== v.get('time')) moments.push({ ms: v.get('time'), cause: v.get('cause'), who: new Set(), effects: [] });
      moments.at(-1).who.add(who(v));
      moments.at(-1).effects.push(v.get('effect'));
      before = v.get('cursor');
    }
    for (const m of moments) {
      list.append(version(key, m, newest));
      newest = false;
    }
    total += found.length;
    state.textContent = total ? '' : 'The log has no change of this key.';
    more.hidden = found.length < size;
  }
  await older();
}

// gone reports whether a key is not there after an effect.
const gone = ([verb]) => ['DEL', 'FLUSHALL', 'FLUSHDB'].includes(verb);

const who = (v) => ['user', 'client'].filter((f) => v.get(f)).map((f) => `${f} ${show(v.get(f), 40)}`).join(', ');

function version(key, m, newest) {
  const label = `the state of ${clock(m.ms, true)}`;
  return el('li', {},
    el('time', {}, clock(m.ms, true)),
    el('span', { className: 'effect' }, m.effects.map((e) => effect(e)).join('\n')),
    el('span', { className: 'small' }, [m.cause === 'client' ? '' : m.cause, ...m.who].filter(Boolean).join('; ')),
    newest ? el('span', { className: 'small' }, 'newest') : null,
    newest || gone(m.effects[0]) ? null : el('button', {
      type: 'button', onclick: () => restore({ key, point: new Date(m.ms).toISOString(), label }),
    }, 'Restore…'));
}

// effect returns a change as the log has it.
export const effect = (argv, most = 200) => argv.map((a, i) => (i ? quoted(a, most) : show(a))).join(' ');

function quoted(a, most) {
  const text = show(a, most);
  return /^[\w:.@/+-]+$/.test(text) ? text : `"${text}"`;
}

export function begin() {
  $('find').addEventListener('submit', (e) => {
    e.preventDefault();
    find($('prefix').value);
  });
  find('');
}

// refresh reads again what is shown.
export function refresh() {
  find($('prefix').value);
  if ($('key-history').open && opened !== null) openKey(opened);
}
