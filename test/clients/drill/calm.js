'use strict';
// KEVY=binary PORT=n node --test calm.js
//   A shop has sessions, a tagged cache, Sidekiq's scheduler, BullMQ and RQ. It is deployed to new addresses, and cleans
//   up. None of that may count for the critical alert, on kevy or beside Redis. Accidents happen in between, from the
//   shop's first minute on. Nine of ten must be among the first three rows of a plain kevy history.
//   It uses 8 ports from PORT on. SEED chooses the order of the chores and the accidents.
const assert = require('node:assert/strict');
const { createHash } = require('node:crypto');
const { test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const { createClient } = require('redis');
const { Queue, Worker } = require('../bullmq/node_modules/bullmq');
const { Site, each, ignore, numbers, python, until } = require('./site');

const { PORT, SEED = '1' } = process.env;
const hash = (text) => createHash('sha256').update(`${SEED} ${text}`).digest('hex');
const shuffled = (table) => Object.entries(table).sort(([a], [b]) => hash(a).localeCompare(hash(b)));
const random = (n) => Math.floor(Math.random() * n);
const session = { cookie: {} };

class Shop extends Site {
  hosts = 1;
  timers = [];

  async open() {
    this.flags = ['--metrics-port', this.port + 2];
    await super.open();
    await this.deploy();
    await each(400, (i) => Promise.all([
      this.sessions.set(`customer-${i}`, session),
      this.client.hSet(`user:${i}`, { name: 'Ada', plan: 'pro' }),
      this.client.rPush(`cart:${i}`, ['tea', 'milk']),
      this.client.rPush('orders:open', `order-${i}`),
      this.client.zAdd('rank:all', { score: i, value: `user-${i}` }),
      this.client.set(`price:${i % 200}`, '100'),
      this.render(i),
    ]));

    Object.assign(this.app, { UNNAMED: '1', HURRY: this.dir });
    this.start(this.app, 'sidekiq', '-c', '2', '-r', '../sidekiq/jobs.rb');
    this.mails = new Queue('mails', { connection: this.connect() }).on('error', ignore);
    this.worker = new Worker('mails', async () => {}, { connection: this.connect() }).on('error', ignore);

    const every = (ms, step) => this.timers.push(setInterval(() => step().catch(ignore), ms));
    every(25, () => this.sessions.touch(`customer-${random(400)}`, session));
    every(25, () => this.render(random(400)));
    every(250, () => this.mails.add('mail', {}));
    every(500, () => this.client.hSet(`user:${random(400)}`, 'seen', Date.now()));
    every(3000, () => this.client.set(`price:${random(200)}`, '101'));
  }

  // deploy moves the shop's web server to the next address.
  async deploy() {
    const old = this.client;
    const socket = { host: '127.0.0.1', port: this.port, localAddress: `127.0.0.${++this.hosts}` };
    this.client = await createClient({ socket }).on('error', ignore).connect();
    const { RedisStore } = await import('connect-redis'); // it is only an ES module
    this.sessions = new RedisStore({ client: this.client });
    await old?.close();
  }

  // render caches a page under one of two tags.
  async render(i) {
    if (await this.client.exists(`page:${i}`)) return;
    await this.client.multi().setEx(`page:${i}`, 3600, 'html').sAdd(`tag:${i % 2}`, `page:${i}`).exec();
  }

  // critical returns the count on which the alert KevyIncident rests.
  async critical() {
    const text = await (await fetch(`http://127.0.0.1:${this.port + 2}/metrics`)).text();
    return [...text.matchAll(/^kevy_incidents_total\{kind="(?!removal)\w+"\} (\d+)/gm)].reduce((sum, m) => sum + Number(m[1]), 0);
  }

  async close() {
    this.timers.forEach(clearInterval);
    this.client?.destroy();
    await this.worker?.close(true);
    await super.close();
  }
}

const chores = {
  deploy: (shop) => shop.deploy(),
  scheduler: (shop) => shop.run(shop.app, 'ruby', '../sidekiq/jobs.rb', 'schedule'),
  async tag({ client }) {
    const tag = `tag:${random(2)}`;
    await client.del([tag, ...await client.sMembers(tag)]);
  },
  BullMQ: (shop) => shop.mails.clean(0, 0, 'completed'),
  async RQ(shop) {
    await shop.run(shop.app, python, 'reports.py', 'add');
    await sleep(3000);
    await shop.run(shop.app, python, 'reports.py', 'clean');
  },
};

async function slowly(n, ms, send) {
  for (const i of numbers(n)) await Promise.all([send(i), sleep(ms / n)]);
}

// Each accident is named by the command and the prefix of its row. Redis sends an EXPIRE as PEXPIREAT.
const accidents = {
  'DEL user:': (bad) => each(300, (i) => bad.del(`user:${i}`)),
  'SET price:': (bad) => slowly(150, 8000, (i) => bad.set(`price:${i}`, 0)),
  'UNLINK sess:': (bad) => bad.unlink(numbers(400).map((i) => `sess:customer-${i}`)),
  'EXPIRE sess:': (bad) => each(400, (i) => bad.expire(`sess:customer-${i}`, 60)),
  'SET sess:': (bad) => each(400, (i) => bad.set(`sess:customer-${i}`, '[object Object]')),
  'HDEL user:': (bad) => slowly(200, 4000, (i) => bad.hdel(`user:${i}`, 'plan')),
  'HSET user:': (bad) => each(400, (i) => bad.hset(`user:${i}`, 'plan', 'null')),
  'DEL cart:': (bad) => slowly(120, 2000, (i) => bad.del(`cart:${i}`)),
  'LTRIM orders:': (bad) => bad.ltrim('orders:open', 0, 9),
  'ZREMRANGEBYRANK rank:': (bad) => bad.zremrangebyrank('rank:all', 10, -1),
};

// live lets each accident happen after a chore, and undoes it. It returns the places of their rows, or 0 without one.
async function live(t, shop) {
  const places = [];
  await shop.open();
  await sleep(8000); // beside Redis, only a pause tells the shop's first SETs from bad ones
  for (const [round, [name, harm]] of shuffled(accidents).entries()) {
    await sleep(6000);
    await shuffled(chores)[round % Object.keys(chores).length][1](shop);
    await sleep(6000);
    const since = Date.now();
    await harm(shop.connect());
    await sleep(3000);

    await shop.synced();
    const rows = JSON.parse((await shop.history('--json --count 0')).stdout);
    const at = rows.findIndex((r) => r.unusual && r.last >= since && `${r.command.replace('PEXPIREAT', 'EXPIRE')} ${r.prefix}` === name);
    places.push(at + 1);
    t.diagnostic(`${shop.beside ? 'beside Redis' : 'on kevy'}: ${name} is row ${at + 1}`);
    if (at >= 0) await shop.sh(`${rows[at].undo_command} --yes`);
  }

  assert.equal(await shop.critical(), 0);
  await shop.admin.swapdb(0, 1);
  await until('the alert for a swap', async () => await shop.critical() === 1);
  return places;
}

test('ordinary life raises no alert, and hides no accident', async (t) => {
  const shops = [false, true].map((beside, i) => new Shop(Number(PORT) + 4 * i, beside, ['bash']));
  const places = (await Promise.all(shops.map((shop) => live(t, shop).finally(() => shop.close())))).flat();
  assert.ok(10 * places.filter((place) => place >= 1 && place <= 3).length >= 9 * places.length, `the rows are ${places}`);
});
