'use strict';
// Counts with Valkey GLIDE while primaries change and slots move. See test/clients/counters.sh. GLIDE has no Sentinel mode.
const { setTimeout: sleep } = require('node:timers/promises');
const { Batch, ClusterBatch, GlideClient, GlideClusterClient, Logger } = require('@valkey/valkey-glide');
const { mode, addrs, run } = require('../count');

Logger.init('off');

// The default timeouts, 250 ms for a request, are too short for a busy machine.
const options = { addresses: addrs, requestTimeout: 30000, advancedConfiguration: { connectionTimeout: 30000 } };
const [connecting, Commands] = mode === 'cluster'
  ? [GlideClusterClient.createClient(options), ClusterBatch]
  : [GlideClient.createClient({ ...options, databaseId: 1 }), Batch];

connecting.then((client) => {
  const incr = (key) => client.incr(key);
  const batch = (atomic) => async (key) => (await client.exec(new Commands(atomic).get(key).incr(key), true))[1];
  run([incr, incr, batch(false), batch(true)].map((way) => (key) => sleep(2).then(() => way(key))));
});
