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

// In a cluster, node-redis leaves the redirect of a pipeline to the application. The write is last, so it has not run.
async function pipeline(key) {
  try {
    return (await client.multi().get(key).incr(key).execAsPipeline())[1];
  } catch (err) {
    if (!err.message.startsWith('MOVED')) throw err;
    return pipeline(key);
  }
}

client.connect().then(() =>
  run([
    (key) => client.incr(key),
    (key) => client.incr(key),
    pipeline,
    async (key) => (await client.multi().incr(key).get(key).exec())[0],
  ]),
);
