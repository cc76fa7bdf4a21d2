// The groups, slots and moves of a cluster, from INFO.
import { $, el, table } from './dom.js';
import { amount, count, show } from './text.js';
import { duration } from './time.js';

// scope says at the top of the page that it shows one group, if the cluster has several.
export function scope(info) {
  const groups = Number(info.get('cluster_groups') ?? 1);
  $('scope').hidden = groups < 2;
  $('scope').textContent = `This node belongs to the group ${show(info.get('group_name') ?? '')}, one of ${groups} in a cluster. `
    + `History, keys, live changes and undo on this page cover only its ${count(Number(info.get('cluster_slots_owned')), 'slot')}. `
    + 'kevy undo covers all groups.';
}

// sections returns the tables of a cluster. groups and moves are the lines of INFO topology.
export function sections(info, groups, moves) {
  if (!groups.length) return [];
  const problems = Array.from({ length: Number(info.get('cluster_problems')) }, (_, i) => info.get(`cluster_problem${i}`) ?? '')
    .filter((text) => !text.startsWith(`${info.get('group_name')}: `)); // the section of the group has those
  const note = (g) => (g.get('name') === info.get('group_name') ? ' (this group)' : '') + (g.get('drained') === '1' ? ', drained' : '')
    + (g.get('outside') === '1' ? ', has not joined' : '');
  const writes = (g) => (g.get('takes_writes') === 'yes' ? 'yes' : el('span', { className: 'bad' }, show(g.get('takes_writes'))));
  return [
    el('h3', {}, 'Cluster'),
    table(['group', 'slots', 'ranges', 'primary', 'in sync', 'takes writes'], groups.map((g) => [
      show(g.get('name')) + note(g), amount(g.get('slots')), show(g.get('ranges').replaceAll(';', ', '), 60) || '–',
      show(g.get('primary')) || el('span', { className: 'bad' }, 'none'),
      g.get('in_sync') === '0' && g.get('takes_writes') === 'unknown' ? 'unknown' : `${g.get('in_sync')} of ${g.get('nodes')}`, writes(g),
    ])),
    moves.length ? table(['move', 'from', 'to', 'slots', 'state', 'for'], moves.map((m) => [
      m.get('id'), show(m.get('from')), show(m.get('to')), amount(m.get('slots')), show(m.get('state')), duration(1000 * m.get('seconds')),
    ])) : el('p', {}, 'No slots are moving.'),
    ...problems.map((text) => el('p', { className: 'note' }, show(text, 1000))),
  ];
}
