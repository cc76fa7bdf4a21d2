// The health of the server, of its group or of its cluster. For a group and a cluster the verdict is
// that of kevy cluster status: down unless writes are taken, else degraded if there is a problem.
import { numbered, pairs, primaryOf } from './info.js';
import { count, show } from './text.js';

// verdict returns {level, summary, problems}. writes is yes, no or unknown. A problem is {text, commands}.
// where limits the sentence about refused writes.
function verdict(subject, writes, problems, where = '') {
  if (writes === 'no') return { level: 'down', summary: `${subject} takes no writes${where}.`, problems };
  if (writes !== 'yes') return { level: 'down', summary: `${subject} may be refusing writes${where}.`, problems };
  if (!problems.length) return { level: 'healthy', summary: `${subject} is healthy.`, problems };
  return { level: 'degraded', summary: `${subject} takes writes, but has ${count(problems.length, 'problem')}.`, problems };
}

const problem = (text, commands = []) => ({ text: show(text, 1000), commands: commands.map((c) => show(c)) });

// The errors with which a server refuses the writes of all clients, and their advice.
const refusals = {
  OOM: 'Memory or disk is full. Raise maxmemory, delete keys or free space.',
  NOREPLICAS: 'Fewer replicas answer than min-replicas-to-write asks for. Start them.',
  MISCONF: 'The server can\'t save. Check the data directory and its disk.',
};
const counted = new Map(); // for each of these errors: {n, ms}, its count and when that has last grown

// refused returns a text for each of these errors that clients have got in the last minute.
function refused(info) {
  return Object.entries(refusals).map(([code, advice]) => {
    const n = Number(pairs(info.get(`errorstat_${code}`) ?? 'count=0').get('count'));
    const before = counted.get(code) ?? { n, ms: 0 };
    const ms = n > before.n ? Date.now() : before.ms;
    counted.set(code, { n, ms });
    return Date.now() - ms < 60000 && `Writes were refused with ${code} in the last minute. ${advice}`;
  });
}

// ofServer is for a server outside a group, which has no list of problems.
function ofServer(info) {
  const failed = info.get('aof_last_write_status') === 'err';
  const primary = primaryOf(info);
  const problems = [
    failed && `The log can't be written: ${info.get('log_error') ?? 'see the log of the server'}. Free space on the disk, or repair it.`,
    ...refused(info),
    primary && info.get('master_link_status') !== 'up'
      && `This replica has no connection to ${primary}${info.get('repl_error') ? ` (${info.get('repl_error')})` : ''}. Start the primary, or check the network.`,
    info.has('snapshot_error') && `Snapshots fail: ${info.get('snapshot_error')}. Check the data directory and its disk.`,
    info.get('archive_status') === 'ambiguous' && `The archive is ambiguous: ${info.get('archive_error')}.`,
    info.get('archive_status') === 'err' && `The archive fails: ${info.get('archive_error')}. Check archive-url and its login.`,
  ].filter(Boolean).map((text) => problem(text));

  // INFO does not say whether a single server takes writes, so the summary claims nothing about them.
  const health = verdict('This server', failed ? 'no' : 'yes', problems);
  return health.level === 'degraded' ? { ...health, summary: `This server has ${count(problems.length, 'problem')}.` } : health;
}

// ofStatus returns the health of a group from CLUSTER.STATUS, which also answers while INFO does not.
export const ofStatus = (status) => verdict(`Group ${show(status.name)}`, status.takes_writes,
  status.problem_details.map((p) => problem(p.text, p.commands)));

// ofInfo returns the health from INFO. status has the commands that mend a problem, and may be null.
export function ofInfo(info, status) {
  // The two replies may differ in a duration.
  const gist = (text) => text.replace(/ for \d[\w.]*/, '');
  const withCommands = (text) => problem(text, status?.problem_details.find((p) => gist(text).endsWith(gist(p.text)))?.commands);
  const listed = (name) => Array.from({ length: Number(info.get(`${name}s`)) },
    (_, i) => withCommands(info.get(name + i) ?? 'Run kevy cluster status to see this problem.'));

  if (info.has('cluster_group0') && (info.has('group_name') || info.get('cluster_problems') !== '0')) {
    // The problems of the groups that take no writes come first.
    const down = numbered(info, 'cluster_group').filter((g) => g.get('takes_writes') !== 'yes').map((g) => `${show(g.get('name'))}: `);
    const urgent = (p) => Number(down.some((name) => p.text.startsWith(name)));
    const problems = listed('cluster_problem').sort((a, b) => urgent(b) - urgent(a));
    return verdict('The cluster', info.get('cluster_takes_writes'), problems, ' for some or all slots');
  }
  if (!info.has('group_name')) return ofServer(info);
  return verdict(`Group ${show(info.get('group_name'))}`, info.get('group_takes_writes'), listed('group_problem'));
}

// unknown is the health of a server whose state can't be read.
export const unknown = (err) => ({ level: 'unknown', summary: 'The health is not known.', problems: [{ text: err.message, commands: [] }] });

// silent is the health of a server that has not answered since a time.
export const silent = (since) => ({
  level: 'down',
  summary: 'This server does not answer.',
  problems: [{ text: `The page shows the state of ${since}. Start the server, check the network, or open the console of another node.`, commands: [] }],
});
