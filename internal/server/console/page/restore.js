// PAST.RESTORE: puts whole keys back as they were, whoever has changed them since.
import { cut, fields, loggedIn, run } from './api.js';
import { changeOf, details, pages, sums } from './changes.js';
import { confirm } from './confirm.js';
import { known } from './databases.js';
import { el, small } from './dom.js';
import { evictChoice, evictedText, toEvict } from './evict.js';
import { serverTime } from './history.js';
import { keyButton } from './keylink.js';
import { amount, count, word } from './text.js';
import { undoWriter } from './undo.js';

// A preview lists so many keys. A restore of more keys is written in parts, so that no client waits.
const most = 10000;

// The preview lists the keys that lose a value first.
const planned = { removed: 'is deleted', changed: 'changes', deadline: 'gets another TTL', added: 'comes back' };
const plannedSums = { removed: 'to delete', changed: 'to overwrite', deadline: 'to get another TTL', added: 'to bring back' };
const order = Object.keys(planned);

async function apply(command, db) {
  const from = await serverTime() - 1;
  const reply = await run(command, { db });
  const result = Array.isArray(reply) ? fields(reply) : new Map([['keys', reply]]); // only EVICT gives a map
  const n = result.get('keys');
  const span = { from, to: await serverTime().catch(() => null) };
  const writer = { cause: 'restore', user: loggedIn || 'default', client: 'console' };
  return { text: `${count(n, 'key')} restored.${evictedText(result)}`, undo: n > 0 && (() => undoWriter(writer, span, '')) };
}

async function preview(command, db, evict) {
  const [list, more] = cut(await run([...command, 'DRYRUN'], { db, longest: 1000, most }));
  if (!list.length) return { content: [el('h3', {}, 'Nothing would change')] };
  const changes = list.map((entry) => changeOf(entry, db)).sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind));
  const room = evict.length > 0 && toEvict(fields(await run([...command, ...evict, 'DRYRUN'], { db })));
  const total = list.length + more;
  const row = (c) => [keyButton(c.key, c.db), String(c.db), el('span', { className: `kind ${c.kind}` }, planned[c.kind]), details(c)];
  return {
    content: [
      el('h3', {}, count(total, 'key changes', 'keys change')),
      el('p', {}, more ? `The list has the first ${amount(most)}. The restore is written in parts.` : `${sums(changes, plannedSums)}.`),
      room,
      pages(['key', 'database', '', 'now → restored'], changes, (some) => some.map(row), { minor: [1], wide: 3 }),
    ],
    label: `Restore ${count(total, 'key')}`,
    apply: () => apply([...command, ...(more ? ['INPARTS'] : []), ...evict], db),
  };
}

// restore previews a restore of one key, or of all keys with a prefix, and runs it if the user agrees.
export function restore({ point, db, key, prefix, label, missing = false }) {
  const onlyMissing = el('input', { type: 'checkbox', checked: missing });
  const everywhere = el('input', { type: 'checkbox' });
  const evict = evictChoice();
  const one = key !== undefined;
  const which = one ? `The key ${word(key)}` : `All keys${prefix ? ` with the prefix ${word(prefix)}` : ''}`;
  confirm({
    title: `Restore ${label}`,
    verb: 'restored',
    about: [
      el('p', {}, `${which} in database ${db}.`),
      small('A restore overwrites the later writes of all clients. To keep them, undo one writer or one change instead.'),
      !one && el('label', { className: 'check' }, onlyMissing, 'Only bring back deleted keys'),
      !one && known().length > 1 && el('label', { className: 'check' }, everywhere, 'Also in all other databases'),
      evict.element,
    ],
    preview: () => preview(['PAST.RESTORE', point, ...(one ? ['KEYS', '1', key] : ['PREFIX', prefix]),
      ...(onlyMissing.checked ? ['MISSING'] : []), ...(everywhere.checked ? ['ALLDBS'] : [])], db, evict.options()),
  });
}
