// driver.mjs URL LIMIT_MS. ../doc.go has the protocol.
import { createInterface } from 'node:readline';
import { Cache } from 'kevy';

const [url, limit] = process.argv.slice(2);
const onError = (error) => console.error(error.message);
const cache = await Cache.connect(url, { prefix: 'user:', maxStalenessMs: Number(limit), onError });
const loads = new Map();

async function load(id, keys) {
  console.log('load', id, keys);
  const value = await new Promise((resolve) => loads.set(id, resolve));
  loads.delete(id);
  if (value === 'error') throw new Error(value);
  return value;
}

for await (const line of createInterface({ input: process.stdin })) {
  const [verb, id, word] = line.split(' ');
  const done = (value = '-') => console.log('done', id, value);
  const fail = (error) => done(error.message);
  const loadMany = async (keys) => (await load(id, keys.join())).split(',');
  if (verb === 'get') cache.get(word, (key) => load(id, key)).then(done, fail);
  if (verb === 'many') cache.getMany(word.split(','), loadMany).then((values) => done(values.join()), fail);
  if (verb === 'loaded') loads.get(id)(word);
  if (verb === 'invalidate') done(cache.invalidate(word));
}
await cache.close();
