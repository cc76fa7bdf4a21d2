'use strict';
// KEVY=binary PORT=n node --test incidents.js
//   Accidents hit BullMQ, Celery and web.js, on kevy and beside Redis. Each is repaired with the command of the first
//   row of kevy history, by bash and by BusyBox's sh. No job may be lost or run twice. It uses 8 ports from PORT on.
//   ONLY is a pattern for the titles of accidents, and SHELLS has the shells, with commas between them.
const assert = require('node:assert/strict');
const { once } = require('node:events');
const fs = require('node:fs');
const net = require('node:net');
const { test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const bullmq = require('../bullmq/node_modules/bullmq');
const bullmq5 = require('bullmq5');
const { Site, each, ignore, kill, numbers, python, until } = require('./site');

const { PORT, ONLY = '', SHELLS = 'bash,busybox sh' } = process.env;

// Jobs is a BullMQ queue that knows how often each job has run.
class Jobs {
  ran = [];
  added = 0;

  constructor(site, name, library = bullmq) {
    Object.assign(this, { site, name, library });
    this.queue = this.open();
  }

  open() {
    return new this.library.Queue(this.name, { connection: this.site.connect() }).on('error', ignore);
  }

  async add(n) {
    const ids = numbers(n, this.added);
    this.added += n;
    await this.queue.addBulk(ids.map((id) => ({ name: 'note', data: id, opts: { jobId: `note-${id}`, removeOnComplete: true } })));
  }

  // work runs a worker, with a pause for each job, while something happens.
  async work(pause, happen) {
    const run = (job) => sleep(pause, this.ran.push(job.data));
    const options = { connection: this.site.connect(), skipStalledCheck: true, drainDelay: 1 };
    const worker = new this.library.Worker(this.name, run, options);
    worker.on('error', ignore);
    await worker.waitUntilReady();
    await happen().finally(() => worker.close());
  }

  workUpTo(n) {
    return this.work(5, () => until('some jobs', () => this.ran.length >= n));
  }

  async finish() {
    await this.work(0, () => until('an empty queue', async () => await this.site.admin.llen(`bull:${this.name}:wait`) === 0));
    judge(this.site, this.ran, this.added);
  }
}

function judge(site, ran, added) {
  const distinct = new Set(ran).size;
  assert.ok(distinct === added && ran.length === added, `${added - distinct} jobs lost, ${ran.length - distinct} repeated\n${site.story}`);
}

// inQueue is an accident in a queue with a backlog, whose worker keeps running.
const inQueue = (harm) => async (site, jobs) => {
  await jobs.add(200);
  await jobs.work(150, async () => {
    await sleep(3000);
    await harm(jobs.open(), site);
    await jobs.add(1);
    await site.repair();
  });
};

// obliterate is an accident without a worker, because BullMQ refuses it while a job runs.
async function obliterate(site, jobs) {
  await jobs.add(200);
  await jobs.workUpTo(10);
  await sleep(3000);
  await jobs.open().obliterate();
  await site.repair();
}

// inRecords is an accident in n hashes. Locks with like names are released meanwhile, and must stay so.
const inRecords = (n, keyOf, harm) => async (site, jobs) => {
  const { admin } = site;
  const keys = numbers(n).map((i) => keyOf('user', i));
  await admin.multi(keys.map((key) => ['hset', key, 'name', 'Ada'])).exec();
  await jobs.add(30);

  const locks = [keyOf('lock', 0)];
  const locking = setInterval(() => {
    admin.del(locks.at(-1));
    locks.push(keyOf('lock', locks.length));
    admin.set(locks.at(-1), 1, 'EX', 3600);
  }, 40);
  await jobs.work(150, () => sleep(3000).then(() => harm(site.connect(), keys, site)).then(() => site.repair()))
    .finally(() => clearInterval(locking));

  const records = await each(n, (i) => admin.hgetall(keys[i]));
  assert.equal(records.filter((r) => JSON.stringify(r) !== '{"name":"Ada"}').length, 0, site.story);
  assert.equal(await admin.exists(locks.slice(0, -1)), 0, site.story);
};

const under = (prefix) => (kind, i) => `${prefix}:${kind}:${i}`;
const serialized = (text) => Buffer.concat([Buffer.from([0xac, 0xed, 0, 5, 0x74, 0, text.length]), Buffer.from(text)]);
const deleteEach = (bad, keys) => Promise.all(keys.map((key) => bad.del(key)));

const anywhere = {
  drain: inQueue((queue) => queue.drain()),
  clean: inQueue((queue) => queue.clean(0, 0, 'wait')),
  async obliterate(site, jobs) {
    await obliterate(site, jobs);
    if (site.beside) await jobs.queue.resume(); // as docs/guides/undo.md says
  },
  async 'obliterate in BullMQ 5'(site) { // which renames the queue to pause it
    const jobs = new Jobs(site, 'five', bullmq5);
    await obliterate(site, jobs);
    await jobs.finish();
  },
  async 'celery purge'(site) {
    const celery = [python, '-m', 'celery', '-A', 'tasks'];
    const ran = () => (fs.existsSync(site.app.RAN) ? fs.readFileSync(site.app.RAN, 'utf8').trim().split('\n') : []);
    await site.run(site.app, python, 'tasks.py', '150');
    await sleep(1000);
    await site.run(site.app, ...celery, 'purge', '-f');
    await site.repair();
    assert.equal(await site.admin.llen('celery'), 150, site.story);
    const worker = site.start(site.app, ...celery, 'worker', '--pool', 'solo', '--without-mingle', '--without-gossip');
    await until('the tasks', () => ran().length >= 150).finally(() => kill(worker));
    judge(site, ran(), 150);
  },
  'one LTRIM': inQueue((queue, site) => site.connect().ltrim(queue.toKey('wait'), 0, 0)),
  'DEL and HSET in transactions': inRecords(500, under('crm'),
    (bad, keys) => Promise.all(keys.map((key) => bad.multi().del(key).hset(key, 'plan', 'free').exec()))),
  'a new host': inRecords(1000, under('app:prod'), (_, keys, site) => {
    const socket = net.connect({ host: '127.0.0.1', port: site.port, localAddress: '127.0.0.2' }).resume();
    socket.write(`${keys.map((key) => `DEL ${key}\r\n`).join('')}QUIT\r\n`);
    return once(socket, 'close');
  }),
  'hash tags': inRecords(2000, (kind, i) => `{u${i}}:${kind}`, deleteEach),
  'one DEL of many keys': inRecords(1000, under('shop'), (bad, keys) => bad.del(keys)),
  'five batches': inRecords(1000, under('blog'), async (bad, keys) => {
    for (const from of [0, 200, 400, 600, 800]) await sleep(from && 4000).then(() => deleteEach(bad, keys.slice(from, from + 200)));
  }),
  'binary keys': inRecords(500, (kind, i) => serialized(`${kind}:${i}`), deleteEach),
  'EXPIRE 10 on everything': inQueue(async (_, site) => {
    const bad = site.connect();
    await Promise.all((await bad.keysBuffer('*')).map((key) => bad.expire(key, 10)));
    await sleep(11_000);
  }),
};

const besideRedis = {
  async 'only kevy crashes'(site, jobs) {
    await jobs.add(200);
    await site.synced();
    await kill(site.kevy);
    await jobs.workUpTo(179);
    site.startKevy();
    await site.synced();
    const { stdout } = await site.history('--count 0');
    assert.match(stdout, /has lost nothing/);
    assert.doesNotMatch(stdout, /--cause copy/);
  },
  async 'Redis loads an older dump'(site, jobs) {
    await jobs.add(100);
    await site.admin.set('balance', 100);
    await site.admin.save();
    await jobs.workUpTo(30);
    await jobs.add(50);
    await site.admin.incrby('balance', 50);
    await site.synced();
    await kill(site.redis);
    site.startRedis();
    await jobs.add(5);
    await site.repair();
    assert.equal(await site.admin.get('balance'), '150', site.story);
  },
  async 'a flush while the link is down'(site, jobs) {
    await jobs.add(100);
    await site.synced();
    await site.admin.pipeline().acl('SETUSER', 'default', '-psync').client('KILL', 'TYPE', 'replica').flushall().exec();
    await until('the warning', async () => /is not recording/.test((await site.history()).stderr));
    await site.admin.acl('SETUSER', 'default', '+psync');
    await site.repair();
  },
};

async function drill(t, site) {
  try {
    await site.open();
    for (const [title, accident] of Object.entries({ ...anywhere, ...site.beside && besideRedis })) {
      await t.test(title, { skip: !title.match(ONLY) }, async () => {
        const jobs = new Jobs(site, title.replace(/[^a-z]/gi, ''));
        await accident(site, jobs);
        if (jobs.added) await jobs.finish();
      });
    }
  } finally {
    await site.close();
  }
}

// The sites mostly wait, so they run at once.
const shells = SHELLS.split(',');
test('accidents', { concurrency: 4 }, (t) => each(2 * shells.length, (i) => {
  const [beside, shell] = [i % 2 === 1, shells[Math.floor(i / 2)].split(' ')];
  return t.test(`${beside ? 'beside Redis' : 'on kevy'}, with ${shell[0]}`, (t) => drill(t, new Site(Number(PORT) + 2 * i, beside, shell)));
}));
