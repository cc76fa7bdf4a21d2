// EVICT: an undo or a restore makes room by maxmemory-policy.
import { fields } from './api.js';
import { el } from './dom.js';
import { followsRedis } from './primary.js';
import { info } from './status.js';
import { amount, count, size, word } from './text.js';

const mostNames = 3;

// evictChoice returns the box for the option, and a function that reads it. A server that evicts nothing has no box.
export function evictChoice() {
  const box = el('input', { type: 'checkbox' });
  const evicts = info?.get('maxmemory') !== '0' && info?.get('maxmemory_policy') !== 'noeviction' && !followsRedis();
  return {
    element: evicts && el('label', { className: 'check' }, box, 'Evict keys if memory is full (EVICT)'),
    options: () => (box.checked ? ['EVICT'] : []),
  };
}

// toEvict says how much a plan expects to evict.
export const toEvict = (plan) => plan.get('to-evict') > 0 && el('p', { className: 'note' },
  `To make room, about ${count(plan.get('to-evict'), 'key')} with ${size(plan.get('to-evict-bytes'))} will be evicted.`);

// evictedText returns the sentences that say what a result has evicted, each after a space.
export function evictedText(result) {
  const [all, own] = [result.get('evicted'), result.get('own-evicted')];
  if (!all) return '';
  const names = result.get('first-own-evicted').slice(0, mostNames).map((k) => word(fields(k).get('key'), 40));
  return ` ${count(all, 'key was', 'keys were')} evicted.${own ? ` ${amount(own)} of them belonged to this repair, such as ${names.join(', ')}.` : ''}`;
}
