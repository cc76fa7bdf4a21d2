// The rows of PAST.ACTIVITY: their texts, and how the plan of an undo fits them.
import { ask, fields } from './api.js';
import { amount, count, show } from './text.js';
import { clock, duration, iso } from './time.js';

// lossText continues the sentence about a full resync.
function lossText(copy) {
  const lost = { nothing: 'nothing', everything: 'everything', recent: `the writes since ${clock(copy.get('dump-time'))}` }[copy.get('lost')];
  const keys = `keys: ${amount(copy.get('keys-before'))} before, ${amount(copy.get('keys-after'))} after`;
  return `, which ${lost ? `has lost ${lost}` : 'may have lost data'} (${keys})`;
}

export const commandsOf = (r) => [r.get('command') || r.get('cause'), ...r.get('other-commands')].join(', ');

// isWrites reports whether a row has a client's writes to keys with some prefixes.
export const isWrites = (r) => ['client', 'script'].includes(r.get('cause')) && r.get('prefix') !== '*';

// keysText names the keys of a row, as in "product:* and offer:*".
function keysText(r) {
  const name = (pattern) => (pattern === '*' || pattern === '' ? 'keys without a colon' : show(pattern, 60));
  const [first, others] = [name(r.get('keys')), r.get('other-prefixes')];
  if (others === 0) return first;
  return `${first} and ${others === 1 && r.get('other-keys') ? name(r.get('other-keys')) : count(others, 'other prefix', 'other prefixes')}`;
}

// extentText continues the text of a row with its elements, its database and its duration.
function extentText(r) {
  const took = r.get('last') - r.get('first');
  return [
    r.get('unusual') && r.get('harm') > r.get('changes') && ` (${amount(r.get('harm'))} elements)`,
    r.get('db') > 0 && ` (database ${r.get('db')})`,
    took >= 1000 && ` in ${duration(Math.round(took / 1000) * 1000)}`,
  ].filter(Boolean).join('');
}

// changesText names what a row has changed, as in "1,500 UNLINK on sess:*" or "4 flushes in 3s".
export function changesText(r) {
  const n = amount(r.get('changes'));
  if (r.get('cause') === 'copy') return `${n} changed by a full resync from Redis${r.get('copy') ? lossText(fields(r.get('copy'))) : ''}`;
  if (isWrites(r) && r.get('other-commands').length > 0) return `${n} writes to ${keysText(r)}${extentText(r)}`;
  const what = r.get('unusual') === 'flush' && r.get('changes') > 1 ? 'flushes' : commandsOf(r);
  return `${n} ${what}${r.get('prefix') === '*' ? '' : ` on ${keysText(r)}`}${extentText(r)}`;
}

// rowText says who did what, as in "pricing-v42 wrote 600 times to product:* and offer:*".
export function rowText(r) {
  if (!isWrites(r)) return changesText(r);
  const [who, n] = [show(r.get('client'), 60) || hostOf(r) || 'a client', r.get('changes')];
  const deletes = commandsOf(r).split(', ').every((command) => ['DEL', 'UNLINK', 'GETDEL'].includes(command));
  const did = deletes ? `deleted ${count(n, 'key')} of` : `wrote ${n === 1 ? 'once' : `${amount(n)} times`} to`;
  return `${who} ${did} ${keysText(r)}${extentText(r)}`;
}

const minute = 60_000;
const moment = 2000;

const hostOf = (x) => x.get('address').replace(/^\[(.*)\]:\d+$|^([\d.]+):\d+$/, '$1$2');

// review returns the unusual rows of the same host or moment that a plan leaves, and the doubts of
// those that it covers. activity.ReviewPlan does that for kevy undo.
export async function review(plan) {
  const [first, last, selected] = [plan.get('first'), plan.get('last'), plan.get('selected').map(fields)];
  if (!first) return { left: [], doubts: [] };
  const until = last + 2 * minute < Date.now() ? iso(last + minute) : 'latest';
  const rows = (await ask(['PAST.ACTIVITY', 'SINCE', iso(first - minute), 'UNTIL', until])).map(fields)
    .filter((r) => r.get('unusual') && !r.get('undone-by') && r.get('harm') > 0 && r.get('undo').length > 0);

  const ofHost = (r) => selected.filter((s) => hostOf(s) === hostOf(r)).reduce((sum, s) => sum + s.get('changes'), 0);
  const near = (r, ms) => r.get('first') <= last + ms && first - ms <= r.get('last');
  const inTime = (r) => (r.get('cause') === 'copy' ? near(r, 0) : first <= r.get('first') && r.get('last') <= last);
  const covered = (r) => inTime(r) && ofHost(r) >= r.get('changes') && !plan.get('cut-flush')
    && selected.some((s) => s.get('command') === r.get('command'));

  // A client of another name that had finished before, such as the first load of the data, has no part in the accident.
  const unrelated = (r) => r.get('last') < first && r.get('removed') === 0
    && selected.every((s) => s.get('client') && s.get('client') !== r.get('client'));
  return {
    left: rows.filter((r) => !covered(r) && !unrelated(r) && (ofHost(r) > 0 || near(r, moment))),
    doubts: [...new Set(rows.filter(covered).map((r) => r.get('doubt')))].filter(Boolean),
  };
}
