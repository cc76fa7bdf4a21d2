'use strict';
// The BullMQ application of test/clients/undo, which explains the three roles: node jobs.js work|produce|delete.
// With OWN_IDS the producer names its jobs. Otherwise BullMQ numbers them with a counter in the server.
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');

const { KEVY_ADDR, RAN, HURRY, BACKLOG, OWN_IDS } = process.env;
const role = process.argv[2];
const [host, port] = KEVY_ADDR.split(':');
const connection = { host, port: Number(port), connectionName: role === 'delete' ? 'cleanup' : 'app' };
if (process.env.UNNAMED) delete connection.connectionName;

// The check for stalled jobs is off. It would repeat the job that was running during a flush.
function work() {
  const worker = new Worker('notes', async (job) => {
    fs.appendFileSync(RAN, `${job.data.number}\n`);
    if (!fs.existsSync(HURRY)) await sleep(40);
  }, { connection, skipStalledCheck: true });
  worker.on('error', (err) => console.log(err.message)); // a flush also deletes the job that is running
  process.once('SIGTERM', () => worker.close());
}

async function produce(queue) {
  let stopped = false;
  process.once('SIGTERM', () => { stopped = true; });
  for (let number = 1; !stopped; number++) {
    await queue.add('note', { number }, OWN_IDS ? { jobId: `note-${number}` } : {});
    console.log(String(number));
    if (number >= Number(BACKLOG)) await sleep(50);
  }
}

if (role === 'work') {
  work();
} else {
  const queue = new Queue('notes', { connection });
  (role === 'produce' ? produce(queue) : queue.drain()).finally(() => queue.close());
}
