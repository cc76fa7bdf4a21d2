// On a replica: the way to the primary, where undo and restore work.
import { el } from './dom.js';
import { ownAddress, primaryOf } from './info.js';
import { info } from './status.js';
import { show } from './text.js';

export const isReplica = () => info !== null && primaryOf(info) !== null;

export const followsRedis = () => isReplica() && info.get('repl_source') === 'stock';

// consoleOf returns the URL of this view on another node, or null. Nodes don't announce their
// consoles. So it assumes this page's port, or on one machine the same distance from the node's port.
function consoleOf(node) {
  const [, host, port] = /^([\w.-]+|\[[\da-f:.]+\]):(\d+)$/i.exec(node) ?? [];
  if (!host) return null;
  const sameMachine = /^(127\.|localhost$|\[::1\]$)/.test(host) || ownAddress(info)?.startsWith(`${host}:`);
  const url = new URL(location.href);
  if (sameMachine) url.port = Number(location.port) + Number(port) - Number(info.get('tcp_port'));
  else url.hostname = host;
  return url.href;
}

// toPrimary returns a sentence with a link to the primary's console.
export function toPrimary() {
  const primary = primaryOf(info);
  if (!primary) return ['This node is a replica. Undo and restore need a primary, and it knows none.'];
  if (followsRedis()) return [`This server follows the Redis at ${show(primary)}, and takes no writes.`];
  const href = consoleOf(primary);
  const title = 'Its console, if that is set up like this one';
  return ['This node is a replica. Undo and restore on the primary, ', href ? el('a', { href, title }, show(primary)) : show(primary), '.'];
}
