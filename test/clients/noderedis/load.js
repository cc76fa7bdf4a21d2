'use strict';
// Counts with node-redis while primaries change and slots move. See test/clients/counters.sh.
const { createClient, createCluster, createSentinel } = require('redis');
const { mode, addrs, run } = require('../count');

const client = {
  plain: () => createClient({ socket: addrs[0], database: 1 }),
  sentinel: () => createSentinel({ name: 'kevy', sentinelRootNodes: addrs, nodeClientOptions: { database: 1 } }),
  cluster: () => createCluster({ rootNodes: addrs.map((socket) => ({ socket })) }),
}[mode]();
client.on('error', (err) => console.log('event', err.message ?? err));

client.connect().then(() =>
  run([
    (key) => client.incr(key),
    (key) => client.incr(key),
    async (key) => (await client.multi().incr(key).get(key).execAsPipeline())[0],
    async (key) => (await client.multi().incr(key).get(key).exec())[0],
  ]),
);
