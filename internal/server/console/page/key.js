// The dialog of a key: its value at any time, and its changes.
import { fields, run } from './api.js';
import { $, button, el, failure, fill, latest, onSubmit, openDialog, small } from './dom.js';
import { notKept } from './recording.js';
import { orOldest, serverTime } from './history.js';
import { keyTitle } from './keylink.js';
import { madeBy } from './madeby.js';
import { restore } from './restore.js';
import { changedFields, keyBefore } from './saves.js';
import { commandLine } from './text.js';
import { clock, editable, iso, parse, zone } from './time.js';
import { undoChange } from './undo.js';
import { valueAt } from './value.js';
import { choose, on, view } from './view.js';
import { idOf, writerOf } from './writer.js';

const page = 20; // changes
const longest = 64 << 10; // bytes of a value that is compared with the one before

let opened = null; // {key, db}

// draw opens the dialog for the chosen key, or closes it.
function draw() {
  if (!view.key) {
    $('key').close();
    return;
  }
  opened = view.key;
  const { key, db } = opened;
  $('key-title').textContent = keyTitle(key);
  $('key-where').textContent = `Database ${db}. Times are in ${zone()}.`;
  openDialog('key');
  showValue(null);
  showChanges();
}

const renderValue = latest('key-value', 'Reading…');

// showValue shows the value at a time, or now if ms is null.
function showValue(ms) {
  const { key, db } = opened;
  $('key-time').value = ms === null ? 'now' : editable(ms);
  renderValue(() => (ms === null ? valueAt(key, db, null) : orOldest(ms, async (at) => [
    ...await valueAt(key, db, at),
    el('p', { className: 'links' },
      button('Restore this value…', () => restore({ key, db, point: iso(at), label: `the value of ${clock(at, true)}` })),
      button('Show the present value', () => showValue(null), 'quiet')),
  ])));
}

// changesOf joins the entries of PAST.LOG that one writer made in one millisecond. saved has the changed fields of each.
function changesOf(entries, saved) {
  const changes = [];
  for (const [i, v] of entries.entries()) {
    const [ms, writer, last] = [v.get('time'), writerOf(v), changes.at(-1)];
    if (last?.ms === ms && idOf(last.writer) === idOf(writer)) {
      last.effects.unshift(v.get('effect'));
      last.commands.unshift(v.get('command'));
      last.saved.unshift(saved[i]);
    } else changes.push({ ms, writer, saved: [saved[i]], effects: [v.get('effect')], commands: [v.get('command')] });
  }
  return changes;
}

const row = ({ ms, writer, effects, commands, saved }) => el('li', {},
  el('time', {}, clock(ms, true)),
  el('span', { className: 'effect' }, effects.map((e) => commandLine(e)).join('\n'), ...saved.flat()),
  el('span', { className: 'small name' }, madeBy(writer, commands, effects)),
  el('span', { className: 'buttons' },
    button('Value then', () => showValue(ms), 'link'),
    !writer.automatic && button('Undo this change…', () => undoChange({ ...opened, ms, writer }), 'link')));

const renderChanges = latest('versions');

// showChanges lists the changes that it has already, and a page of older ones.
function showChanges(newer = []) {
  const { key, db } = opened;
  if (!newer.length) fill($('versions'), small('Reading the log…'));
  renderChanges(async () => {
    const before = newer.length ? ['BEFORE', newer.at(-1).get('cursor')] : [];

    // One more change than is listed tells what the oldest listed one has changed.
    const older = (await run(['PAST.LOG', key, 'COUNT', String(page + 1), ...before], { db, longest })).map(fields);
    const entries = [...newer, ...older.slice(0, page)];
    const effects = [...newer, ...older].map((v) => v.get('effect'));
    if (older.length <= page) effects.push(await keyBefore(key, entries, { db, longest }));
    const saved = changedFields(effects);
    return [
      el('ol', { className: 'rows' }, ...changesOf(entries, saved).map(row)),
      !entries.length && small('The log has no change of this key.'),
      ...older.length <= page ? await notKept() : [],
      older.length > page && button('Show older changes', () => showChanges(entries), 'link'),
    ];
  });
}

export function begin() {
  onSubmit('key-at', async () => {
    try {
      const now = await serverTime();
      const ms = parse($('key-time').value, now);
      showValue(ms >= now ? null : ms);
    } catch (err) {
      fill($('key-value'), failure(err));
    }
  });
  on('key written', draw);
  $('key').addEventListener('close', () => !$('key').open && view.key && choose('key', null));
}
