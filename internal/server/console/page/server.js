// The state of the server, from INFO and SLOWLOG.
import { noteCluster, runAll } from './api.js';
import * as cluster from './cluster.js';
import { noteKeys } from './databases.js';
import { $, el, facts, failure, fill, table } from './dom.js';
import { amount, commandLine, count, show, size } from './text.js';
import { clock, duration } from './time.js';

function parse(text) {
  const info = new Map();
  for (const line of text.split('\r\n')) {
    const colon = line.indexOf(':');
    if (colon > 0) info.set(line.slice(0, colon), line.slice(colon + 1));
  }
  return info;
}

// pairs reads a value such as "ip=127.0.0.1,port=6379".
const pairs = (value) => new Map(value.split(',').map((p) => [p.slice(0, p.indexOf('=')), p.slice(p.indexOf('=') + 1)]));

// numbered returns the values of name0, name1 and so on.
function numbered(info, name) {
  const list = [];
  for (let i = 0; info.has(name + i); i++) list.push(pairs(info.get(name + i)));
  return list;
}

// behind says how many changes somebody lacks.
const behind = (n) => (Number(n) ? count(Number(n), 'change') : 'nothing');

const seconds = (n) => count(Number(n), 'second');

function role(info) {
  if (info.get('role') === 'master') return 'primary';
  const link = info.get('master_link_status') === 'up'
    ? `${amount(info.get('repl_frames_behind'))} changes behind` : 'no connection';
  return `replica of ${show(info.get('master_host'))}:${info.get('master_port')}, ${link}`;
}

function archive(info) {
  if (info.get('archive_enabled') !== '1') return ['none', ''];
  const lag = Number(info.get('archive_lag_sec'));
  const behind = lag < 0 ? 'has nothing yet' : lag === 0 ? 'has everything' : `${seconds(lag)} behind`;
  const bad = info.get('archive_status') !== 'ok';
  return [`${behind}, ${size(info.get('archive_bytes'))}${bad ? `. ${show(info.get('archive_error'))}` : ''}`, bad ? 'bad' : ''];
}

function hitRate(info) {
  const hits = Number(info.get('keyspace_hits'));
  const reads = hits + Number(info.get('keyspace_misses'));
  return reads ? `${((100 * hits) / reads).toFixed(1)}% of ${count(reads, 'lookup')}` : 'no lookups yet';
}

function overview(info) {
  const limit = Number(info.get('maxmemory'));
  const blocked = Number(info.get('blocked_clients'));
  return facts([
    ['Role', `${role(info)}, port ${info.get('tcp_port')}`],
    ['Uptime', duration(1000 * info.get('uptime_in_seconds'))],
    ['Clients', `${amount(info.get('connected_clients'))}${blocked ? `, ${amount(blocked)} blocked` : ''}`],
    ['Commands a second', amount(info.get('instantaneous_ops_per_sec'))],
    ['Hit rate', hitRate(info)],
    ['Memory', `${size(info.get('used_memory'))}${limit ? ` of ${size(limit)}` : ', no limit'}`],
    ['Evicted', count(Number(info.get('evicted_keys')), 'key')],
    ['Log on disk', `${size(info.get('log_bytes'))}, ${size(info.get('disk_free'))} free`],
    ['Archive', ...archive(info)],
  ]);
}

// section returns a heading and a table, or a text in place of a table without rows.
const section = (title, heads, rows, none) => [el('h3', {}, title), rows.length ? table(heads, rows) : el('p', {}, none)];

// The questions of this page about the past are slow by nature, and are left out.
const slowLog = (entries) => section('Slow log', ['time', 'took', 'command', 'client'],
  entries instanceof Error ? [] : entries.filter((e) => e[5] !== 'console').slice(0, 5).map(([, time, micros, argv, address, name]) => [
    el('time', {}, clock(1000 * time)), duration(micros / 1000), el('span', { className: 'value' }, commandLine(argv, 60)), show(name || address),
  ]), entries.message ?? 'No command was slow.');

// links returns the replicas of a kind. INFO has two lines for each.
const links = (info, kind) => numbered(info, kind).map((r, i) => new Map([...r, ...pairs(info.get(`repl_${kind}${i}`) ?? '')]));

const replicas = (info) => section('Replicas', ['replica', 'state', 'last heard of', 'behind by'],
  [...links(info, 'slave'), ...links(info, 'embedded')].map((r) => [
    `${show(r.get('ip'))}:${r.get('port')}`, r.get('state') === 'online' ? 'connected' : 'copying',
    `${seconds(r.get('lag'))} ago`, r.has('frames_behind') ? behind(r.get('frames_behind')) : '–',
  ]), 'No replica is connected.');

// group shows the replica group of a node. Other servers have no such section in INFO.
function group(info) {
  if (!info.has('group_name')) return [];
  const nodes = numbered(info, 'group_node').sort((a, b) => a.get('addr').localeCompare(b.get('addr')));
  const problems = Array.from({ length: Number(info.get('group_problems')) }, (_, i) => info.get(`group_problem${i}`));
  const writes = info.get('group_takes_writes');
  const etcd = info.get('group_etcd_status') === 'ok';
  const flag = (on) => (on === '1' ? 'yes' : el('span', { className: 'bad' }, 'no'));
  return [
    el('h3', {}, `Replica group ${show(info.get('group_name'))}`),
    facts([
      ['Writes', { yes: 'accepted', no: 'not accepted' }[writes] ?? 'unknown', writes === 'yes' ? '' : 'bad'],
      ['Primary', show(info.get('group_primary')) || 'none'],
      ['In sync', `${info.get('group_in_sync')} of ${nodes.length}, at least ${info.get('group_copies')} needed`],
      ['Epoch', amount(info.get('group_epoch'))],
      ['etcd', etcd ? 'reachable' : 'not reachable', etcd ? '' : 'bad'],
    ]),
    table(['node', 'role', 'in sync', 'reachable', 'version'], nodes.map((n) => [
      `${show(n.get('addr'))}${n.get('id') === info.get('group_node_id') ? ' (this node)' : ''}`,
      n.get('primary') === '1' ? 'primary' : 'replica',
      flag(n.get('in_sync')), flag(n.get('reachable')), show(n.get('version')),
    ])),
    ...problems.map((text) => el('p', { className: 'note' }, show(text, 1000))),
  ];
}

// This page is a consumer too, and is left out.
const consumers = (info) => section('Consumers of the change feed', ['consumer', 'user', 'last read', 'behind by'],
  numbered(info, 'consumer').filter((c) => c.get('name') !== 'console').map((c) => [
    show(c.get('name')) || c.get('addr'), show(c.get('user')), `${seconds(c.get('last_read'))} ago`, behind(c.get('frames_behind')),
  ]), 'No consumer is connected.');

const shards = (info) => section('Shards', ['shard', 'keys', 'log', 'not yet synced to disk'],
  numbered(info, 'shard').map((s, i) => [
    String(i), amount(s.get('keys')), size(s.get('retained_bytes')), behind(s.get('tail') - s.get('durable')),
  ]));

export async function load() {
  const [text, slow] = await runAll([['INFO', 'everything'], ['SLOWLOG', 'GET', '128']], { db: 0 });
  if (text instanceof Error) {
    fill($('state'), failure(text));
    return;
  }
  const info = parse(text);
  noteKeys(new Map([...info].filter(([name]) => /^db\d+$/.test(name))
    .map(([name, value]) => [Number(name.slice(2)), Number(pairs(value).get('keys'))])));
  $('where').textContent = info.get('role') === 'master' ? 'primary' : 'replica';
  noteCluster(info.get('cluster_enabled') === '1');
  cluster.scope(info);
  fill($('state'), overview(info), ...cluster.sections(info, numbered(info, 'cluster_group'), numbered(info, 'cluster_move')),
    ...group(info), ...slowLog(slow), ...replicas(info), ...consumers(info), ...shards(info));
}
