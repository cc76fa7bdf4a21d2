'use strict';
// Counts with node-redis while the primary changes. test/clients/failover runs it.
const { createClient, createSentinel } = require('redis');
const { mode, addrs, run } = require('../count');

const client =
  mode === 'sentinel'
    ? createSentinel({ name: 'kevy', sentinelRootNodes: addrs, nodeClientOptions: { database: 1 } })
    : createClient({ socket: addrs[0], database: 1 });
client.on('error', (err) => console.log('event', err.message ?? err));

client.connect().then(() =>
  run([
    (key) => client.incr(key),
    (key) => client.incr(key),
    async (key) => (await client.multi().incr(key).get(key).execAsPipeline())[0],
    async (key) => (await client.multi().incr(key).get(key).exec())[0],
  ]),
);
