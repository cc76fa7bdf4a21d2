// A deploy with one wrong line does good work too. An undo of one field repairs the objects of Keyv
// and the sessions of connect-redis, while the application goes on.
import test from 'node:test';
import assert from 'node:assert';
import { Keyv } from 'keyv';
import KeyvRedis from '@keyv/redis';
import { createClient } from 'redis';
import { RedisStore } from 'connect-redis';

assert.ok(process.env.KEVY_ADDR, 'KEVY_ADDR is not set: run test/clients/run');

const objects = 200;
const ids = (from, to) => Array.from({ length: to - from }, (_, i) => `id${from + i}`);

/** For each library: how it opens a store with get and set, and the path of an object's role. */
const libraries = {
  Keyv: {
    path: '.value.role',
    open(client) {
      const keyv = new Keyv({ store: new KeyvRedis(client), ttl: 600000 });
      return { get: (id) => keyv.get(id), set: (id, object) => keyv.set(id, object) };
    },
  },
  'connect-redis': { path: '.role', open: (client) => new RedisStore({ client, ttl: 600 }) },
};

/** Loads an object, counts a visit, and saves all of it. */
async function visit(store, id, change = {}) {
  const object = await store.get(id) ?? { cookie: {}, role: 'member', visits: 0 };
  await store.set(id, { ...object, visits: object.visits + 1, seen: Date.now(), ...change });
}

for (const [name, { path, open }] of Object.entries(libraries)) {
  test(`${name}: one field is repaired under traffic`, { timeout: 10000 }, async () => {
    const connect = (as) => createClient({ url: `redis://${process.env.KEVY_ADDR}`, name: as }).connect();
    const clients = await Promise.all(['good', `bad-${name}`, 'admin'].map(connect));
    const [good, bad, admin] = [open(clients[0]), open(clients[1]), clients[2]];
    try {
      await admin.flushAll();
      await Promise.all(ids(0, objects).map((id) => visit(good, id)));
      await Promise.all([...ids(0, objects), 'new'].map((id) => visit(bad, id, { role: null })));
      await Promise.all(ids(0, objects).map((id) => visit(good, id)));

      // Neither library uses WATCH, so a request that overlaps the repair may save the bad role again.
      let undone = false;
      const request = ['PAST.UNDO', 'SINCE', '-1h', 'CLIENT', `bad-${name}`, 'ONLYFIELD', path];
      const undo = admin.sendCommand(request).finally(() => { undone = true; });
      let rounds = 0;
      for (; !undone; rounds++) await Promise.all(ids(0, 10).map((id) => visit(good, id)));
      await undo;

      // What stays wrong is listed.
      const plan = await admin.sendCommand([...request, 'DRYRUN', 'COUNT', '0']);
      const listed = plan['first-overwritten'].map((part) => part.key.split(':').at(-1));
      assert.ok(listed.includes('new') && listed.every((id) => ['new', ...ids(0, 10)].includes(id)), String(listed));
      for (const [i, id] of ids(0, objects).entries()) {
        const { role, visits } = await good.get(id);
        assert.equal(role, listed.includes(id) ? null : 'member', id);
        assert.equal(visits, 3 + (i < 10 ? rounds : 0), id);
      }
      assert.equal((await good.get('new')).visits, 1);
      assert.match(await admin.info('keyspace'), new RegExp(`keys=${objects + 1},expires=${objects + 1}`));
    } finally {
      clients.forEach((client) => client.destroy());
    }
  });
}
