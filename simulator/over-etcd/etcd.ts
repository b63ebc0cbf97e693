/** A model of an etcd cluster. Relevo's own store has the same semantics. */
import {
  encodeCommand,
  Store,
  type Change,
  type LeaseId,
  type Pair,
  type Refused,
} from '#core/kv/index.js';
import type { EtcdRequest, EtcdResult } from './codecs.js';

/** All keys from here on are records. */
export const RECORDS = '\xff';

export class ModelEtcd {
  readonly #store = new Store();
  /** The changes of each revision. A compaction does not remove them, because members and checks lag behind it. */
  readonly #changes = new Map<number, readonly Change[]>();

  get compactedRevision(): number {
    return this.#store.compactedRevision;
  }

  changesAt(revision: number): readonly Change[] {
    return this.#changes.get(revision) ?? [];
  }

  get revision(): number {
    return this.#store.revision;
  }

  get leases(): LeaseId[] {
    return this.#store.leases().map(({ lease }) => lease);
  }

  get records(): readonly Pair[] {
    const options = { limit: 0, revision: 0, keysOnly: false, countOnly: false };
    const found = this.#store.read({ kind: 'range', key: RECORDS, end: '\0', ...options });
    return found.kind === 'range' ? found.pairs : [];
  }

  apply(request: EtcdRequest): EtcdResult | Refused {
    const store = this.#store;
    if (request.kind === 'time-to-live') {
      const ttl = store.leaseOf(request.lease)?.ttl ?? -1;
      return { kind: request.kind, revision: store.revision, lease: request.lease, ttl };
    }
    const numbers = { session: 0, sequence: 0, lowestAwaited: 0 };
    const text = encodeCommand({ kind: 'write', ...numbers, operation: request });
    const revision = store.revision + 1;
    const result = store.apply(store.appliedIndex + 1, text) as EtcdResult | Refused;
    if (store.revision === revision) {
      const read = store.history.changesFrom({ revision, sub: 0, key: '' }, Infinity);
      if ('changes' in read) this.#changes.set(revision, read.changes);
    }
    return result;
  }
}
