// What a write has changed that saves a whole object. Its effect alone looks like that of any other save.
import { run } from './api.js';
import { changedPart, line } from './parts.js';
import { word } from './text.js';
import { iso } from './time.js';

const keepsValues = ['PEXPIREAT', 'PERSIST', 'HPEXPIREAT', 'HPERSIST'];

// textsOf returns [field, text] for each text that an effect writes. A string has the field null.
function textsOf([verb, , ...args]) {
  if (verb === 'SET' || (verb === 'MSET' && args.length === 1)) return [[null, args[0]]];
  return verb === 'HSET' ? args.flatMap((name, i) => (i % 2 ? [] : [[name, args[i + 1]]])) : [];
}

// keyBefore returns an effect that gives a key's texts as they were before some changes, which are newest first.
// The good value is often older than the log, as beside a Redis. options are those of run.
export async function keyBefore(key, changes, options) {
  const mostFields = 1000;
  const names = [...new Set(changes.toReversed().flatMap((v) => textsOf(v.get('effect')).map(([field]) => field)))];
  const fields = names.filter((name) => name !== null).slice(0, mostFields);
  const ask = (...read) => run(['PAST.AT', iso(changes.at(-1).get('time') - 1), ...read], options).catch(() => null);
  if (names[0] === null) return ['SET', key, await ask('GET', key)];
  const values = fields.length ? await ask('HMGET', key, ...fields) ?? [] : [];
  return ['HSET', key, ...values.flatMap((text, i) => [fields[i], text])];
}

// changedFields takes the effects on a key, newest first. For each it returns lines with the fields that differ
// from what the older effects have written.
export function changedFields(effects) {
  const known = new Map();
  return effects.toReversed().map((effect) => {
    const texts = textsOf(effect);
    if (effect[0] === 'HDEL') effect.slice(2).forEach((name) => known.delete(name));
    else if (!texts.length && !keepsValues.includes(effect[0])) known.clear();

    return texts.flatMap(([field, text]) => {
      const [name, old] = [field === null ? null : word(field), known.get(field)];
      known.set(field, text);
      if (typeof old !== 'string' || typeof text !== 'string' || old === text) return []; // a text that was cut is no string
      return changedPart(name, old, text) ?? (texts.length > 1 ? line(name, word(old), word(text)) : []);
    });
  }).reverse();
}
