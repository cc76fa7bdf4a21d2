// Servers and a browser for the tests of one file.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium } from 'playwright-core';

export const password = 'a password <b>';
const pictures = process.env.SCREENSHOTS;
const dir = mkdtempSync(join(tmpdir(), 'kevy-console-'));
const started = []; // all servers
export let server; // {port, consolePort, process} of the one that most tests use
let browser;
export const problems = []; // what the browser complains about

async function isFree(port) {
  const listener = net.createServer().listen(port, '127.0.0.1');
  try {
    await once(listener, 'listening');
  } catch {
    return false;
  }
  await once(listener.close(), 'close');
  return true;
}

const portsOfNode = 6; // for clients, the console, other nodes, etcd, the primary and Sentinel

// freePorts returns the first of n free ports in a row, which browsers accept and outgoing connections don't use.
async function freePorts(n) {
  for (;;) {
    const first = 7100 + Math.floor(Math.random() * 2800);
    if ((await Promise.all(Array.from({ length: n }, (_, i) => isFree(first + i)))).every(Boolean)) return first;
  }
}

// launch starts a server, and reports whether it has opened its console.
async function launch(node, flags) {
  node.process = spawn(process.env.KEVY, ['--port', node.port, '--console-port', node.consolePort, '--dir', mkdtempSync(join(dir, 'data-')),
    '--shards', '2', '--requirepass', password, '--masterauth', password, ...flags], { stdio: ['ignore', 'ignore', 'pipe'] });
  node.log = '';
  node.process.stderr.on('data', (data) => { node.log += data; });
  started.push(node);
  while (node.process.exitCode === null && !node.process.killed) {
    if (await fetch(`http://127.0.0.1:${node.consolePort}/icon.svg`).then((r) => r.ok, () => false)) return true;
    await sleep(100);
  }
  return false;
}

// start starts n servers. flagsOf gets a server's number and all servers, and returns further flags.
// If somebody takes one of the ports meanwhile, it starts them again on others.
export async function start(n, flagsOf = () => []) {
  for (let attempt = 1; ; attempt++) {
    const first = await freePorts(n * portsOfNode);
    const nodes = Array.from({ length: n }, (_, i) => first + i * portsOfNode)
      .map((port) => ({ port, address: `127.0.0.1:${port}`, consolePort: port + 1 }));
    const launches = nodes.map((node, i) => launch(node, flagsOf(i, nodes)).then((ok) => assert.ok(ok, node.log)));
    try {
      await Promise.all(launches);
      return nodes;
    } catch (err) {
      await Promise.all(nodes.map(kill));
      if (attempt === 3) throw err;
    }
  }
}

export async function kill({ process }) {
  if (process.exitCode !== null || process.signalCode !== null) return;
  process.kill('SIGKILL');
  await once(process, 'exit');
}

// send runs commands, whose words are strings or buffers.
export const send = (...commands) => sendTo(server, ...commands);

export async function sendTo({ port }, ...commands) {
  const socket = net.connect(port, '127.0.0.1');
  let replies = '';
  socket.on('data', (data) => { replies += data; });
  for (const words of [['AUTH', password], ...commands, ['QUIT']]) {
    socket.write(`*${words.length}\r\n`);
    for (const word of words) {
      const b = Buffer.from(word);
      socket.write(Buffer.concat([Buffer.from(`$${b.length}\r\n`), b, Buffer.from('\r\n')]));
    }
  }
  await once(socket, 'close');
  assert.ok(!/^-/m.test(replies), replies);
  return replies;
}

// as runs commands as a client with a name. A command is its words with spaces between them.
export const as = (name, ...commands) => send(['CLIENT', 'SETNAME', name], ...commands.map((c) => c.split(' ')));

// read returns the strings and numbers in the replies to some commands in a database.
export async function read(db, ...commands) {
  const replies = await send(['SELECT', String(db)], ...commands.map((c) => c.split(' ')));
  return replies.split('\r\n').slice(2, -2).filter((line) => !/^(\*|\$\d)/.test(line)).map((line) => line.replace('$-1', 'nil')).join(' ');
}

// moment returns a time that is after all earlier writes and before all later ones.
export async function moment() {
  const ms = Date.now() + 1;
  while (Date.now() <= ms) await sleep(1);
  return ms;
}

// open opens the console of a server in a new browser profile. hash is the end of the URL.
export async function open(options, { consolePort } = server, hash = '') {
  const context = await browser.newContext({ viewport: { width: 1200, height: 900 }, timezoneId: 'Asia/Kolkata', ...options });
  const p = await context.newPage();
  p.setDefaultTimeout(30_000);
  p.on('console', (m) => { if (!m.text().includes('401')) problems.push(m.text()); });
  p.on('pageerror', (err) => problems.push(err.message));
  p.on('dialog', (d) => { problems.push(`a dialog: ${d.message()}`); d.dismiss(); });
  p.on('request', (r) => { if (!r.url().startsWith(`http://127.0.0.1:${consolePort}/`)) problems.push(r.url()); });
  await p.goto(`http://127.0.0.1:${consolePort}/${hash}`);
  return p;
}

export async function login(p, word = password) {
  await p.getByLabel('Password').fill(word);
  await p.getByRole('dialog').getByRole('button', { name: 'Log in' }).click();
}

export async function enter(p) {
  await login(p);
  await p.locator('#app').waitFor();
}

export const tab = (p, name) => p.getByRole('navigation').getByRole('link', { name }).click();

export async function picture(name, p, fullPage = false) {
  if (pictures) await p.screenshot({ path: join(pictures, `${name}.png`), fullPage });
}

before(async () => {
  [server] = await start(1);
  browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking',
      '--disable-component-update', '--disable-sync'],
  });
});

after(async () => {
  await browser?.close();
  await Promise.all(started.map(kill));
  rmSync(dir, { recursive: true, force: true });
});
