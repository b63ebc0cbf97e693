/** Compares locks and elections with the committed history. Source: etcd's concurrency package, whose keys they use. */
import type { MethodName } from '#core/api/methods.js';
import type { Pair } from '#core/kv/index.js';
import { decode, type Int64 } from '#core/protobuf/index.js';
import { LockRequest, type LeaderResponse } from '#proto/generated/messages.js';
import { PropertyBroken } from '../invariants/index.js';
import type { ReferenceStore } from '../oracle/index.js';

export const keyOf = (name: string, lease: Int64): string => `${name}/${lease.toString(16)}`;

export class Candidates {
  /** How many calls of Lock or Campaign were made for each key. */
  private readonly calls = new Map<string, number>();

  constructor(
    private readonly reference: ReferenceStore,
    private readonly count: (what: string) => void,
  ) {}

  entering(key: string): void {
    this.calls.set(key, (this.calls.get(key) ?? 0) + 1);
  }

  /**
   * The winner has the oldest key at the revision of its response. So there is one at a time, and they win in the
   * order of their keys.
   */
  won(name: string, key: string, revision: number): void {
    const oldest = this.oldest(name, revision);
    if (oldest?.key !== key) {
      this.broken(
        `${key} has won at revision ${revision}, but the oldest key is ${oldest?.key ?? 'none'}`,
      );
    }
    const keysAtEntry = this.reference.pairsBelow(name, oldest.createRevision);
    if (keysAtEntry.length > 1) this.count('etcd lock: won after waiting');
  }

  /** A response of Leader or Observe. */
  reported(name: string, { header, kv }: LeaderResponse): void {
    const revision = header?.revision ?? 0;
    const oldest = this.oldest(name, revision);
    if (oldest !== undefined && oldest.key === kv?.key && oldest.value === kv.value) return;
    this.broken(
      `${kv?.key ?? 'nobody'} is reported as the leader at revision ${revision}, but that is ${oldest?.key ?? 'nobody'}`,
    );
  }

  /**
   * A proxy has ended a call with an error, or because it was cancelled, although all its transactions succeeded.
   * It must not leave a key, which would block the others.
   */
  failed(method: MethodName, request: Uint8Array): void {
    if (method !== 'Lock' && method !== 'Campaign') return;
    // A CampaignRequest begins with the same fields.
    const { name, lease } = decode(LockRequest, request);
    const key = keyOf(name, lease);
    // The key may be that of another call.
    if (this.calls.get(key) !== 1) return;
    this.count('etcd lock: a failed call left no key');
    if (this.exists(name, key)) {
      this.broken(`a call for ${key} has failed or was cancelled, and has left its key`);
    }
  }

  exists(name: string, key: string): boolean {
    return this.reference.pairsBelow(name, 0).some((pair) => pair.key === key);
  }

  private oldest(name: string, revision: number): Pair | undefined {
    if (revision < 1 || revision > this.reference.revision) {
      this.broken(`a response about ${name} has the revision ${revision}, which is not committed`);
    }
    const pairs = [...this.reference.pairsBelow(name, revision)];
    return pairs.sort((one, other) => one.createRevision - other.createRevision)[0];
  }

  private broken(text: string): never {
    throw new PropertyBroken('lock', text);
  }
}
