/** The writes of the simulated clients. They share a few keys, so that each answer depends on the order. */
import type { Compare, Delete, LeaseId, Operation, Put, Range, Txn } from '#core/kv/index.js';
import type { Random } from '../cluster/random.js';
import type { EtcdWrite } from './codecs.js';
import type { ModelEtcd } from './etcd.js';

const KEYS = ['a', 'b', 'c', 'd', 'e'];
/** The lease of the records, one that lives for ever, and one that has ended. */
export const PROXY_LEASE = 100;
export const LIVE_LEASE = 101;
const ENDED_LEASE = 102;
/** An id that clients choose themselves, and grant again and again. */
const CHOSEN_LEASE = 7;

export interface Wanted {
  /** A unique name. A put uses it as its value, and every other write as the login of its user. */
  readonly name: string;
  readonly token: string;
  readonly write: EtcdWrite;
  /** Broken connections alone may leave its outcome unknown, or etcd may refuse it (docs/over-etcd.md). */
  readonly mayFail: boolean;
}

/** `compacts` says whether the clients may compact the history. */
export function drawWrite(
  name: string,
  random: Random,
  etcd: ModelEtcd,
  compacts: boolean,
): Wanted {
  const own = (write: EtcdWrite, mayFail = false): Wanted => ({
    name,
    token: name,
    write,
    mayFail,
  });
  const dice = random.below(20);
  if (dice < 8) {
    const lease = random.pick([0, 0, 0, LIVE_LEASE, ENDED_LEASE]);
    const write = { ...put(random.pick(KEYS), name, random), lease };
    const token = random.chance(0.8) ? 'alice' : 'bob';
    return { name, token, write, mayFail: lease === ENDED_LEASE };
  }
  if (dice < 11) return own(deletion(random.pick(KEYS), random, random.pick([null, 'd', 'z'])));
  if (dice < 15) return own(txn(`in ${name}`, random.shuffle([...KEYS]), random));
  if (dice < 16) {
    const [first = '', ...others] = random.shuffle([...KEYS]);
    const inner = txn(`in ${name}`, others, random);
    const success = [deletion(first, random), inner];
    return own({ kind: 'txn', compares: [], success, failure: [] }, true);
  }
  if (dice < 17) return own({ kind: 'grant', lease: 0, ttl: 60 });
  if (dice < 18) return own({ kind: 'grant', lease: CHOSEN_LEASE, ttl: 60 }, true);
  if (dice < 19 && compacts) return own({ kind: 'compact', revision: etcd.revision }, true);
  return own({ kind: 'revoke', lease: random.pick([CHOSEN_LEASE, ...clientLeases(etcd)]) }, true);
}

/** The leases that clients have got, and may lose. */
export function clientLeases(etcd: ModelEtcd): LeaseId[] {
  return etcd.leases.filter((lease) => lease !== PROXY_LEASE && lease !== LIVE_LEASE);
}

/** What a client does that connects to etcd directly. */
export function drawDirectWrite(random: Random): EtcdWrite {
  if (random.chance(0.2)) return { kind: 'grant', lease: CHOSEN_LEASE, ttl: 60 };
  const key = random.pick(KEYS);
  return random.chance(0.7) ? put(key, 'direct', random) : deletion(key, random);
}

function txn(value: string, [one = '', other = '']: readonly string[], random: Random): Txn {
  const change = (key: string): Operation =>
    random.chance(0.5) ? put(key, value, random) : deletion(key, random);
  const branches = [
    [change(one)],
    [range(one), change(one), range(one)],
    [change(one), change(other)],
  ];
  const target = random.pick(['create', 'version'] as const);
  const isMissing: Compare = { key: one, end: null, result: 'equal', target, number: 0 };
  const success = random.pick(branches);
  if (random.chance(0.2)) return { kind: 'txn', compares: [], success, failure: [] };
  const failure = random.pick([...branches, [], [range(one)]]);
  return { kind: 'txn', compares: [isMissing], success, failure };
}

function put(key: string, value: string, random: Random): Put {
  return { kind: 'put', key, value, lease: 0, prevKv: random.chance(0.5) };
}

function deletion(key: string, random: Random, end: string | null = null): Delete {
  return { kind: 'delete', key, end, prevKv: random.chance(0.5) };
}

function range(key: string): Range {
  const options = { limit: 0, revision: 0, keysOnly: false, countOnly: false };
  return { kind: 'range', key, end: null, ...options };
}
