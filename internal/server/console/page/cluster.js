// The replica group of this node, and the groups, slots and moves of its cluster, from INFO.
import { el, facts, section, small, svg, table } from './dom.js';
import { numbered } from './info.js';
import { amount, count, show } from './text.js';
import { duration } from './time.js';

const slots = 16384;

const pill = (level, text) => el('span', { className: `pill ${level}` }, text);

// scope returns the sentence that says what the page covers, if the cluster has several groups.
export function scope(info) {
  const groups = Number(info.get('cluster_groups') ?? 1);
  return groups > 1 && `This page covers the ${count(Number(info.get('cluster_slots_owned')), 'slot')} of group `
    + `${show(info.get('group_name') ?? '')}, one of ${groups}. kevy undo covers all groups.`;
}

function nodeState(n) {
  if (n.get('reachable') !== '1') return pill('down', 'does not answer');
  return n.get('in_sync') === '1' ? pill('healthy', 'in sync') : pill('degraded', 'not in sync');
}

// group shows the replica group of a node. Other servers have no such section in INFO.
export function group(info) {
  if (!info.has('group_name')) return false;
  const nodes = numbered(info, 'group_node').sort((a, b) => a.get('addr').localeCompare(b.get('addr')));
  const writes = info.get('group_takes_writes');
  const etcd = info.get('group_etcd_status') === 'ok';
  return section(`Group ${show(info.get('group_name'))}`,
    facts([
      ['Writes', { yes: 'accepted', no: 'not accepted' }[writes] ?? 'unknown', writes === 'yes' ? '' : 'bad'],
      ['In sync', `${info.get('group_in_sync')} of ${nodes.length}, at least ${info.get('group_copies')} needed`],
      ['Epoch', amount(info.get('group_epoch'))],
      ['etcd', etcd ? 'reachable' : 'not reachable', etcd ? '' : 'bad'],
    ]),
    table(['node', 'role', 'state', 'version'], nodes.map((n) => [
      `${show(n.get('addr'))}${n.get('id') === info.get('group_node_id') ? ' (this node)' : ''}`,
      n.get('primary') === '1' ? 'primary' : 'replica', nodeState(n), show(n.get('version')),
    ]), { minor: [3] }));
}

// A group that has not answered has no node that is known to be in sync.
const isSilent = (g) => g.get('takes_writes') === 'unknown' && g.get('in_sync') === '0';

function groupState(g) {
  if (isSilent(g)) return pill('down', 'does not answer');
  if (g.get('takes_writes') !== 'yes') return pill('down', g.get('takes_writes') === 'no' ? 'takes no writes' : 'unknown');
  return pill(g.get('in_sync') === g.get('nodes') ? 'healthy' : 'degraded', 'takes writes');
}

const colours = ['writer0', 'writer1', 'writer5', 'writer4', 'restore', 'other'];
const paint = (g, i) => `paint ${g.get('takes_writes') === 'yes' ? colours[i % colours.length] : 'failed'}`;

// bar draws all slots, each range in the colour of its group. Slots without an owner stay empty.
function bar(groups) {
  const ranges = groups.flatMap((g, i) => (g.get('ranges').match(/\d+(-\d+)?/g) ?? []).map((range) => {
    const [first, last = first] = range.split('-').map(Number);
    return svg('rect', { x: first, width: last - first + 1, height: 1, class: paint(g, i) }, svg('title', {}, `${show(g.get('name'))}: ${range}`));
  }));
  return [
    svg('svg', { class: 'slots', viewBox: `0 0 ${slots} 1`, preserveAspectRatio: 'none', role: 'img', 'aria-label': 'The slots of each group' }, ...ranges),
    el('p', { className: 'bar small' }, el('span', {}, 'slot 0'), el('span', {}, String(slots - 1))),
  ];
}

export function cluster(info) {
  const [groups, moves] = [numbered(info, 'cluster_group'), numbered(info, 'cluster_move')];
  if (!groups.length) return false;
  const note = (g) => (g.get('name') === info.get('group_name') ? ' (this group)' : '') + (g.get('drained') === '1' ? ', drained' : '')
    + (g.get('outside') === '1' ? ', has not joined' : '');
  return section('Groups and slots',
    ...bar(groups),
    table(['group', 'state', 'in sync', 'primary', 'slots', 'ranges'], groups.map((g, i) => [
      el('span', {}, el('span', { className: `swatch ${paint(g, i)}` }), show(g.get('name')) + note(g)),
      groupState(g), isSilent(g) ? 'unknown' : `${g.get('in_sync')} of ${g.get('nodes')}`, show(g.get('primary')) || 'none',
      amount(g.get('slots')), show(g.get('ranges').replaceAll(';', ', '), 60) || '–',
    ]), { minor: [3, 4, 5] }),
    moves.length ? table(['move', 'from', 'to', 'slots', 'state', 'for'], moves.map((m) => [
      m.get('id'), show(m.get('from')), show(m.get('to')), amount(m.get('slots')), show(m.get('state')), duration(1000 * m.get('seconds')),
    ]), { minor: [0] }) : small('No slots are moving.'));
}
