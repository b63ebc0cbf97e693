/**
 * Notices that the etcd cluster behind the proxy was wiped or restored. etcd has no epochs, and often keeps its id. But a linearizable
 * read never has a lower revision than an earlier response, whichever member answers it, and whoever leads.
 */
import { RECORDS_PREFIX } from '../../../../../core/api/reserved.js';
import type { SeenRevision } from '../../../../../core/kv/index.js';
import { decode, encode } from '../../../../../core/protobuf/index.js';
import { RangeRequest, RangeResponse } from '../../../../../proto/generated/messages.js';
import { KnownRevisions } from '../../../api/core/known-revisions.js';
import type { Ask } from '../login.js';

export class EtcdHistory {
  readonly revisions = new KnownRevisions();
  readonly #onReplaced: () => void;
  #epoch = 1;

  constructor(onReplaced: () => void) {
    this.#onReplaced = onReplaced;
  }

  /** What this proxy has seen so far. Its epochs count the replacements, and mean nothing to another process. */
  get seen(): SeenRevision {
    return { seenRevision: this.revisions.newest, seenEpoch: this.#epoch };
  }

  /** Forgets the history that was known. */
  replace(): void {
    this.#epoch += 1;
    this.revisions.reset();
    this.#onReplaced();
  }

  /** Checks a member that has connected, and reports this revision. `before`: `seen` when it was dialled. Rejects as `ask`. */
  async check(before: SeenRevision, reported: number, ask: Ask): Promise<void> {
    const isCurrent = (): boolean => before.seenEpoch === this.#epoch;
    if (reported >= before.seenRevision || !isCurrent()) return;
    if ((await revisionAt(ask)) < before.seenRevision && isCurrent()) this.replace();
  }

  /** Whether a watch that has seen this can continue. Rejects as `ask`, which it needs only after a replacement. */
  async has({ seenRevision, seenEpoch }: SeenRevision, ask: Ask): Promise<boolean> {
    if (seenEpoch !== 0) return seenEpoch === this.#epoch;
    return seenRevision <= this.revisions.newest || seenRevision <= (await revisionAt(ask));
  }
}

async function revisionAt(ask: Ask): Promise<number> {
  const response = await ask('Range', encode(RangeRequest, { key: RECORDS_PREFIX }));
  return decode(RangeResponse, response).header?.revision ?? 0;
}
