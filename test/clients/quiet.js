'use strict';
// Makes a test program fail if a library prints a warning or an error. test/clients/run loads this
// file before the program.
const fail = () => process.once('exit', () => (process.exitCode = 1));

process.on('warning', fail);
for (const level of ['warn', 'error']) {
  const print = console[level];
  console[level] = (...args) => {
    fail();
    print(...args);
  };
}
