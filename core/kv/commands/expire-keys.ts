/**
 * The commands that delete the keys whose time to live has ended. They have the leader's time, because the state reads
 * no clock. Each node decides what is due when it applies the command, so a key that was renewed meanwhile stays.
 *
 * `expire-keys` deletes a batch of the oldest due keys. `expire-key` deletes one named key, which a request needs.
 * Before a write, that deletion needs an entry of its own, because a revision changes a key only once.
 */
import { deadlineOf } from '../../api/reserved.js';
import { bytesOfPair, type StoredPair } from '../data/stored-pair.js';
import { Execution } from '../execution.js';
import type { State } from '../state.js';
import type { ByteString } from '../types.js';
import { unitsOf, type Steps } from '../work.js';
import type { Applied, ExpireKey, ExpireKeys } from './command.js';

/** The work of removing a key from the indexes, beyond what its deletion counts. */
const UNITS_PER_KEY = 4;

/** Deletes the first batch of due keys, in one revision. Neither the quota nor an alarm prevents this. */
export function* expireKeys(state: State, command: ExpireKeys): Steps<Applied> {
  const { counter } = state.keyspace;
  const keys: ByteString[] = [];
  for (const { pair } of listDue(state, command, 1)) {
    if (counter.left <= 0) yield;
    counter.total += UNITS_PER_KEY + unitsOf(pair.keyLength);
    keys.push(pair.key);
  }
  const execution = new Execution(state);
  yield* execution.deleteKeys(keys.sort());
  execution.end();
  return { kind: 'done' };
}

/** Deletes the key in a revision of its own if it is due, and otherwise changes nothing. */
export function* expireKey(state: State, { key, timeMs }: ExpireKey): Steps<Applied> {
  state.keyspace.counter.total += 1 + unitsOf(key.length);
  if (!isKeyDue(state, key, timeMs)) return { kind: 'done' };
  const execution = new Execution(state);
  yield* execution.deleteKeys([key]);
  execution.end();
  return { kind: 'done' };
}

/** Whether the key exists, and its deadline is not after `timeMs`. */
export function isKeyDue({ keyspace, rules }: State, key: ByteString, timeMs: number): boolean {
  const pair = keyspace.get(key);
  return pair !== undefined && rules.isDue(deadlineOf(pair.lease), timeMs);
}

/** Returns how often the command must be applied to delete all due keys, but at most `batchesMax`. */
export function countDueBatches(state: State, command: ExpireKeys, batchesMax: number): number {
  let count = 0;
  for (const { batch } of listDue(state, command, batchesMax)) count = batch;
  return count;
}

/** Yields each due pair with the number of its batch, from 1 on. A pair above `bytesMax` is a batch by itself. */
function* listDue(
  { leases, rules }: State,
  { timeMs, keysMax, bytesMax }: ExpireKeys,
  batchesMax: number,
): Generator<{ pair: StoredPair; batch: number }, void> {
  let [batch, keysLeft, bytesLeft] = [0, 0, 0];
  for (const pair of leases.deadlines.pairs()) {
    if (!rules.isDue(deadlineOf(pair.lease), timeMs)) return;
    // The event of a watch has the key, and the previous pair.
    const bytes = pair.keyLength + bytesOfPair(pair);
    if (keysLeft === 0 || bytes > bytesLeft) {
      if (++batch > batchesMax) return;
      [keysLeft, bytesLeft] = [keysMax, bytesMax];
    }
    keysLeft -= 1;
    bytesLeft -= bytes;
    yield { pair, batch };
  }
}
