/** Says who holds a lock. A lock's key has the holder's name as its value, which has no effect on who wins. */
import { hostname } from 'node:os';
import process from 'node:process';
import { quoteText } from '#core/text/safe-text.js';
import { decodeUtf8 } from './utf8.js';
import type { Pair } from './types.js';

/** Returns the value of this process's lock keys, such as `web-1 pid 1234`. */
export const ownHolderName = (): string => `${hostname()} pid ${process.pid}`;

/** The key of a candidate ends with its lease. Some clients of etcd write that in decimal. */
export const isCandidate = ({ keyText, lease }: Pair): boolean =>
  lease !== 0 && [16, 10].some((base) => keyText.endsWith(lease.toString(base)));

/**
 * Says why `pair`, a key directly below `name/`, blocks the lock or election `name`. The text has the form `REASON` or
 * `REASON; ADVICE`, and is safe for a terminal.
 */
export function describeHolder(name: string, pair: Pair): string {
  const { keyText, value, lease } = pair;
  const blocks = `blocks ${quoteText(name)}, because each key directly below ${quoteText(`${name}/`)} counts as a candidate`;
  if (!isCandidate(pair))
    return `the key ${quoteText(keyText)} ${blocks}; choose another name, such as locks/${name}`;
  // etcd's clients leave the value empty.
  const holderName = decodeUtf8(value) ?? '';
  const holder = holderName === '' ? `the client with the lease ${lease}` : quoteText(holderName);
  return `${holder} holds ${quoteText(name)}`;
}
