// Checks that connect-redis keeps Express's sessions in kevy. test/clients/run starts the server and
// sets KEVY_ADDR.
import test from 'node:test';
import assert from 'node:assert';
import express from 'express';
import session from 'express-session';
import { createClient } from 'redis';
import { RedisStore } from 'connect-redis';

assert.ok(process.env.KEVY_ADDR, 'KEVY_ADDR is not set: run test/clients/run');

/** Runs f with a store on an empty server. */
function withStore(name, f) {
  test(name, { timeout: 10000 }, async () => {
    const client = await createClient({ url: `redis://${process.env.KEVY_ADDR}` }).connect();
    try {
      await client.flushAll();
      await f(new RedisStore({ client, prefix: 'sess:', ttl: 60 }), client);
    } finally {
      client.destroy();
    }
  });
}

/** Listens with an app that counts a session's visits; returns the server. */
async function listen(store) {
  const app = express();
  app.use(session({ store, secret: 'smoke', resave: false, saveUninitialized: false }));
  app.get('/', (req, res) => {
    req.session.visits = (req.session.visits || 0) + 1;
    res.json(req.session.visits);
  });
  app.get('/as/:role', (req, res) => {
    req.session.user = { name: 'Zoë', role: req.params.role };
    res.json(req.sessionID);
  });
  app.get('/leave', (req, res) => req.session.destroy(() => res.json(0)));
  return new Promise((resolve) => {
    const server = app.listen(0, '127.0.0.1', () => resolve(server));
  });
}

withStore('sessions of an app', async (store, client) => {
  const server = await listen(store);
  const url = `http://127.0.0.1:${server.address().port}`;
  try {
    const first = await fetch(url);
    assert.equal(await first.json(), 1);
    const headers = { cookie: first.headers.get('set-cookie').split(';')[0] };
    assert.equal(await (await fetch(url, { headers })).json(), 2);
    assert.equal(await (await fetch(url)).json(), 1); // a visitor without the cookie
    const keys = await client.keys('sess:*');
    assert.equal(keys.length, 2);
    const ttl = await client.ttl(keys[0]);
    assert.ok(ttl > 50 && ttl <= 60, `ttl ${ttl}`);
    await fetch(`${url}/leave`, { headers });
    assert.equal((await client.keys('sess:*')).length, 1);
  } finally {
    server.closeAllConnections();
    server.close();
  }
});

withStore('an undo by field repairs sessions that are in use', async (store, client) => {
  const bad = await client.duplicate({ name: 'web-v2' }).connect();
  const servers = [await listen(store), await listen(new RedisStore({ client: bad, prefix: 'sess:', ttl: 60 }))];
  const [url, badURL] = servers.map((server) => `http://127.0.0.1:${server.address().port}`);
  const visit = async (user) => assert.equal(await (await fetch(url, user)).json(), ++user.visits);
  try {
    const users = await Promise.all(Array.from({ length: 30 }, async () => {
      const login = await fetch(`${url}/as/admin`);
      const user = { id: await login.json(), visits: 0, headers: { cookie: login.headers.get('set-cookie').split(';')[0] } };
      await (await fetch(`${badURL}/as/guest`, user)).json();
      await visit(user);
      return user;
    }));

    let undone = false;
    const undo = bad.sendCommand(['PAST.UNDO', 'SINCE', '-1h', 'CLIENT', 'web-v2', 'BYFIELD']).finally(() => { undone = true; });
    const overlapping = new Set();
    for (let i = 0; !undone; i = (i + 1) % 10) {
      overlapping.add(users[i]);
      await visit(users[i]);
    }
    await undo;

    // express-session has no WATCH, so a request that overlaps the repair may save the bad role again.
    for (const user of users) {
      await visit(user);
      const { role } = (await store.get(user.id)).user;
      const versions = await client.sendCommand(['PAST.LOG', `sess:${user.id}`, 'COUNT', '1000']);
      assert.match(versions.map((version) => JSON.stringify(version)).find((line) => line.includes('undo:')), /admin/);
      assert.ok(role === 'admin' || overlapping.has(user), role);
      assert.ok(await client.ttl(`sess:${user.id}`) > 0);
    }
  } finally {
    bad.destroy();
    servers.forEach((server) => server.close().closeAllConnections());
  }
});

withStore('the store itself', async (store) => {
  const data = { cookie: { originalMaxAge: 5000 }, user: 'Ann' };
  await store.set('a', data);
  await store.set('b', data);
  assert.equal((await store.get('a')).user, 'Ann');
  assert.equal(await store.get('nosuch'), null);
  await store.touch('a', data);
  assert.equal(await store.length(), 2);
  assert.deepEqual((await store.ids()).sort(), ['a', 'b']);
  assert.deepEqual((await store.all()).map((s) => s.id).sort(), ['a', 'b']);
  await store.destroy('a');
  assert.equal(await store.length(), 1);
  await store.clear();
  assert.equal(await store.length(), 0);
});
