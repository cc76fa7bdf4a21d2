'use strict';
// What the programs load.js share. test/clients/counters.sh describes their arguments and their output.
const { setTimeout: sleep } = require('node:timers/promises');

const [mode, list, prefix] = process.argv.slice(2);
const addrs = list.split(',').map((addr) => ({ host: addr.split(':')[0], port: Number(addr.split(':')[1]) }));

// count increments a key for ever, and reports what an application would notice.
async function count(key, incr) {
  let last = 0;
  let at = performance.now();
  for (;;) {
    let n;
    try {
      n = await incr(key);
    } catch (err) {
      console.log('error', err.message);
      await sleep(10);
      continue;
    }
    if (n <= last) console.log('lost', key, last, n);
    else if (n > last + 1) console.log('twice', key, last, n);
    const pause = Math.round(performance.now() - at);
    if (pause >= 10) console.log('pause', pause);
    [last, at] = [n, performance.now()];
  }
}

// run starts one counter for each way to increment.
const run = (ways) => ways.forEach((incr, i) => count(prefix + i, incr));

module.exports = { mode, addrs, run };
