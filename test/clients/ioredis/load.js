'use strict';
// Counts with ioredis while the primary changes. test/clients/failover runs it.
const Redis = require('ioredis');
const { mode, addrs, run } = require('../count');

const client = new Redis(mode === 'sentinel' ? { name: 'kevy', sentinels: addrs, db: 1 } : { ...addrs[0], db: 1 });
client.on('error', (err) => console.log('event', err.message));

async function incrAndGet(batch, key) {
  const results = await batch.incr(key).get(key).exec();
  for (const [err] of results) if (err) throw err;
  return results[0][1];
}

run([
  (key) => client.incr(key),
  (key) => client.incr(key),
  (key) => incrAndGet(client.pipeline(), key),
  (key) => incrAndGet(client.multi(), key),
]);
