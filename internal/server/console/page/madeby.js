// Who has made a change, and with which command.
import { nameOf } from './writer.js';

// madeBy names a writer, after those of its commands that are not the verbs of their effects.
export function madeBy(w, commands, effects) {
  const typed = commands.filter((c, i) => c && !c.startsWith('PAST.') && c.split(' ')[0] !== effects[i][0]);
  return typed.length ? `${[...new Set(typed)].join(', ')} by ${nameOf(w)}` : nameOf(w);
}
