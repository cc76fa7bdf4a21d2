// The reply of INFO, as a map of its fields.

export function parse(text) {
  const info = new Map();
  for (const line of text.split('\r\n').slice(0, -1)) {
    const colon = line.indexOf(':');
    if (colon > 0) info.set(line.slice(0, colon), line.slice(colon + 1));
  }
  return info;
}

// pairs reads a value such as "ip=127.0.0.1,port=6379".
export const pairs = (value, between = ',') => new Map(value.split(between)
  .map((p) => [p.slice(0, p.indexOf('=')), p.slice(p.indexOf('=') + 1)]));

// texts returns the values of name0, name1 and so on.
export function texts(info, name) {
  const list = [];
  for (let i = 0; info.has(name + i); i++) list.push(info.get(name + i));
  return list;
}

// numbered is texts for values that are pairs.
export const numbered = (info, name) => texts(info, name).map((text) => pairs(text));

// links returns the replicas. INFO has two lines for each.
export const links = (info) => ['slave', 'embedded'].flatMap((kind) => numbered(info, kind)
  .map((r, i) => new Map([...r, ...pairs(info.get(`repl_${kind}${i}`) ?? '')])));

// address joins a host and a port.
export const address = (host, port) => `${host.includes(':') && !host.startsWith('[') ? `[${host}]` : host}:${port}`;

// ownAddress returns the address by which its group knows this node, if it is in a group.
export const ownAddress = (info) => numbered(info, 'group_node').find((n) => n.get('id') === info.get('group_node_id'))?.get('addr');

// primaryOf returns the address of the node that takes the writes in place of this one. It returns
// null on a primary, and '' on a replica that knows no primary.
export function primaryOf(info) {
  if (info.get('role') !== 'slave') return null;
  if (!info.has('group_name')) return address(info.get('master_host'), info.get('master_port'));
  return info.get('group_primary') === ownAddress(info) ? '' : info.get('group_primary');
}
