'use strict';
// Counts with ioredis while primaries change and slots move. See test/clients/counters.sh.
const Redis = require('ioredis');
const { mode, addrs, run } = require('../count');

const client = {
  plain: () => new Redis({ ...addrs[0], db: 1 }),
  sentinel: () => new Redis({ name: 'kevy', sentinels: addrs, db: 1 }),
  cluster: () => new Redis.Cluster(addrs),
}[mode]();
client.on('error', (err) => console.log('event', err.message));

// The write is last: in a cluster, ioredis follows the redirect of a pipeline only if no write of it has run.
async function getAndIncr(batch, key) {
  const results = await batch.get(key).incr(key).exec();
  for (const [err] of results) if (err) throw err;
  return results[1][1];
}

run([
  (key) => client.incr(key),
  (key) => client.incr(key),
  (key) => getAndIncr(client.pipeline(), key),
  (key) => getAndIncr(client.multi(), key),
]);
