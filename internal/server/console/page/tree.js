// The keys of a database as a tree. A colon ends the name of a branch.
import { run } from './api.js';
import { $, button, el, failure, fill, latest, onSubmit, small } from './dom.js';
import { factsOf, sizesOf } from './keyfacts.js';
import { keyButton, openKey } from './keylink.js';
import { amount, count, show, typed, typedPrefix } from './text.js';
import { on, view } from './view.js';

const step = { keys: 50000, ms: 2000 }; // after so much a scan stops, until the user asks for more
const page = 100; // rows of a branch
const opened = new Set(); // the prefixes of the open branches

// patternOf returns the pattern of SCAN for a search. A star matches any text.
const patternOf = (text) => `${text.split('*').map((part) => typed(part).replace(/[*?[\]\\^]/g, '\\$&')).join('*')}*`;

// advance continues a scan for one step.
async function advance(scan, current) {
  const [until, enough] = [Date.now() + step.ms, scan.keys.size + step.keys];
  do {
    const [cursor, found] = await run(['SCAN', scan.cursor, 'MATCH', scan.pattern, 'COUNT', '5000'], { longest: 1024 });
    // A name that was cut is an object.
    for (const key of found) scan.keys.set(key.start ?? key, key);
    scan.cursor = String(cursor);
  } while (scan.cursor !== '0' && scan.keys.size < enough && Date.now() < until && current());
}

const byName = new Intl.Collator('en', { numeric: true }).compare;

// level returns the rows for the names that share a prefix: first the branches by their bytes, then the keys.
async function level(scan, names, prefix) {
  const groups = [...Map.groupBy(names, (name) => name.slice(0, name.indexOf(':', prefix.length) + 1))];
  const isBranch = ([next, members]) => next !== '' && members.length > 1;
  const branches = groups.filter(isBranch).sort((a, b) => b[1].length - a[1].length || byName(a[0], b[0]));
  const keys = groups.filter((g) => !isBranch(g)).flatMap((g) => g[1]).sort(byName);
  const list = el('ul');
  const more = el('li', {}, button('Show more', () => extend().catch((err) => list.after(failure(err))), 'link'));

  // Only the rows of a page are measured, so the branches with the most keys are on the first page.
  async function extend() {
    more.remove();
    const someBranches = branches.splice(0, page);
    const someKeys = keys.splice(0, page - someBranches.length);
    const [sizes, facts] = await Promise.all([sizesOf(someBranches.map((b) => b[1])), factsOf(someKeys)]);
    const bySize = someBranches.map(([next, members], i) => ({ next, members, ...sizes[i] })).sort((a, b) => b.bytes - a.bytes);
    list.append(
      ...bySize.map((b) => el('li', {}, branch(scan, b.members, b.next, b.text))),
      ...someKeys.map((name, i) => el('li', {}, keyButton(scan.keys.get(name), view.db), ' ', el('span', { className: 'small' }, facts[i]))),
      ...(branches.length + keys.length ? [more] : []));
  }
  await extend();
  return list;
}

function branch(scan, names, prefix, size) {
  const total = `${scan.cursor === '0' ? '' : 'at least '}${count(names.length, 'key')}${size && `, ${size}`}`;
  const details = el('details', { open: opened.has(prefix) },
    el('summary', {}, el('span', { className: 'value' }, show(prefix, 80)), ' ', el('span', { className: 'small' }, total)));
  details.addEventListener('toggle', async () => {
    opened[details.open ? 'add' : 'delete'](prefix);
    if (!details.open || details.children.length > 1) return;
    details.appendChild(el('ul')).replaceWith(await level(scan, names, prefix).catch(failure));
  });
  return details;
}

const render = latest('found');

function continueScan(scan) {
  render(async (current) => {
    await advance(scan, current);
    const { text, keys } = scan;
    const done = scan.cursor === '0';
    const prefix = text.slice(0, -1).includes('*') ? '' : typedPrefix(text);
    const none = text ? 'No key matches.' : 'The database has no keys.';
    return [
      done ? small(keys.size ? `${count(keys.size, 'key')}.` : none)
        : small(`${amount(keys.size)} found so far. `, button('Scan more', () => continueScan(scan), 'link')),
      el('div', { className: 'tree', ariaLive: 'off' }, await level(scan, [...keys.keys()], prefix)),
      text !== '' && !text.includes('*') && !keys.has(prefix) && small('Deleted keys are not in the list. ',
        button(`History of the key ${show(prefix, 40)}`, () => openKey(prefix, view.db), 'link')),
    ];
  });
}

function find() {
  if (view.tab !== 'keys') return;
  const text = $('prefix').value;
  fill($('found'), small('Searching…'));
  continueScan({ text, pattern: patternOf(text), cursor: '0', keys: new Map() });
}

export function begin() {
  onSubmit('find', find);
  on('tab db written', find);
  find();
}
