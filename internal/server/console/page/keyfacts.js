// The type, size and TTL of keys, and the size of prefixes, for the list of keys.
import { runAll } from './api.js';
import { size } from './text.js';
import { duration } from './time.js';

const perRequest = 96; // the server takes 100 commands, and runAll adds some
const sample = 32; // keys of a prefix whose sizes are read

// askAll returns the replies to commands. A refused one is an Error, and the list does without it.
async function askAll(commands) {
  const replies = [];
  for (let i = 0; i < commands.length; i += perRequest) replies.push(...await runAll(commands.slice(i, i + perRequest)));
  return replies;
}

// factsOf returns a text such as "hash, 1.2 KB, TTL 5m" for each key.
export async function factsOf(keys) {
  const replies = await askAll(keys.flatMap((key) => [['TYPE', key], ['MEMORY', 'USAGE', key], ['PTTL', key]]));
  return keys.map((_, i) => {
    const [type, bytes, ttl] = replies.slice(3 * i, 3 * i + 3);
    return [typeof type === 'string' && type !== 'none' && type, bytes > 0 && size(bytes), ttl > 0 && `TTL ${duration(ttl)}`]
      .filter(Boolean).join(', ');
  });
}

// sizesOf returns {bytes, text} for each list of keys. A long list is estimated from a sample.
export async function sizesOf(lists) {
  const samples = lists.map((keys) => keys.filter((_, i) => i % Math.ceil(keys.length / sample) === 0));
  const replies = await askAll(samples.flat().map((key) => ['MEMORY', 'USAGE', key]));
  return lists.map((keys, i) => {
    const known = replies.splice(0, samples[i].length).filter((n) => n > 0);
    const bytes = known.length && known.reduce((a, b) => a + b) * keys.length / known.length;
    return { bytes, text: bytes ? `${known.length < keys.length ? 'about ' : ''}${size(bytes)}` : '' };
  });
}
