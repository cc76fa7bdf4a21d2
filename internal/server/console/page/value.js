// The value of a key with its type, TTL and size, now or at an earlier time.
import { runAll } from './api.js';
import { el, facts, small, table } from './dom.js';
import { format } from './json.js';
import { amount, count, show, size, word } from './text.js';
import { clock, duration, iso } from './time.js';

const most = 100; // elements
const longest = 65536; // bytes of a string

const pairs = (list) => Array.from({ length: list.length / 2 }, (_, i) => list.slice(2 * i, 2 * i + 2));

// For each type: the command for its length, the command for its first elements, and their rows.
const types = {
  string: { length: 'STRLEN', unit: ['byte'], read: ['GETRANGE', '0', `${longest - 1}`] },
  hash: {
    length: 'HLEN', unit: ['field'], read: ['HSCAN', '0', 'COUNT', `${most}`],
    heads: ['field', 'value'], rows: ([, list]) => pairs(list).sort(),
  },
  list: {
    length: 'LLEN', unit: ['element'], read: ['LRANGE', '0', `${most - 1}`],
    heads: ['index', 'element'], rows: (list) => list.map((element, i) => [i, element]),
  },
  set: {
    length: 'SCARD', unit: ['member'], read: ['SSCAN', '0', 'COUNT', `${most}`],
    heads: ['member'], rows: ([, list]) => list.sort().map((member) => [member]),
  },
  zset: {
    length: 'ZCARD', unit: ['member'], read: ['ZRANGE', '0', `${most - 1}`, 'WITHSCORES'],
    heads: ['member', 'score'], rows: pairs,
  },
  stream: {
    length: 'XLEN', unit: ['entry', 'entries'], read: ['XRANGE', '-', '+', 'COUNT', `${most}`],
    heads: ['ID', 'fields'], rows: (entries) => entries,
  },
};

function content(type, reply, length) {
  if (!type.rows) return [el('p', { className: 'value whole' }, (reply.length === length && format(reply)) || show({ start: reply, bytes: length }, longest))];
  const text = (cell) => (Array.isArray(cell) ? pairs(cell).map(([f, v]) => `${word(f)}: ${word(v)}`).join('\n') : format(cell) ?? show(cell, 1000));
  const rows = type.rows(reply).slice(0, most).map((row) => row.map((cell) => el('span', { className: 'value' }, text(cell))));
  return [
    el('div', { className: 'whole' }, table(type.heads, rows)),
    rows.length < length && small(`${amount(rows.length)} of ${count(length, ...type.unit)} are shown.`),
  ];
}

// valueAt returns elements that show a key at a time, or now if ms is null.
export async function valueAt(key, db, ms) {
  async function read(...commands) {
    const replies = await runAll(commands.map((c) => (ms === null ? c : ['PAST.AT', iso(ms), ...c])), { db, longest });
    const refused = replies.find((r, i) => r instanceof Error && commands[i][0] !== 'MEMORY');
    if (refused) throw refused;
    return replies;
  }

  const [name, ttl] = await read(['TYPE', key], ['PTTL', key]);
  if (name === 'none') return [el('p', {}, ms === null ? 'The key does not exist now.' : 'The key did not exist at this time.')];
  const type = types[name];
  const [verb, ...args] = type.read;
  const [length, reply, expiry, memory] = await read([type.length, key], [verb, key, ...args], ['PEXPIRETIME', key], ['MEMORY', 'USAGE', key]);
  return [
    facts([
      ['Type', name],
      ['TTL', ttl < 0 ? 'none' : `${duration(Number(ttl))}, until ${clock(Number(expiry))}`],
      ['Size', count(length, ...type.unit)],
      ...(typeof memory === 'number' ? [['Memory', size(memory)]] : []),
    ]),
    ...content(type, reply, length),
  ];
}
