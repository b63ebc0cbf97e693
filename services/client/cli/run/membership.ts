/** Carries out the writes of a rollout's member, with its lease. `run/member.ts` decides when, and what. */
import { randomBytes } from 'node:crypto';
import { hasCode, RelevoError, type LeaseId, type RelevoClient } from '#library/index.js';
import { LEASE_MS, type Write, type WriteResult } from '../../run/member.js';
import type { RolloutKeys } from './rollout-keys.js';

/** It outlasts a failover, and leaves time for a further renewal. */
const OPTIONS = { timeoutMs: 3_000 };

export class Membership {
  /** A container that restarts has the same host name and pid, but must not inherit a turn. */
  readonly id = randomBytes(8).toString('hex');
  readonly #client: RelevoClient;
  readonly #keys: RolloutKeys;
  readonly #group: string;
  readonly #onRefused: (error: RelevoError) => void;
  #lease: LeaseId | null = null;
  #hasLeft = false;

  constructor(
    client: RelevoClient,
    keys: RolloutKeys,
    group: string,
    onRefused: (error: RelevoError) => void,
  ) {
    this.#client = client;
    this.#keys = keys;
    this.#group = group;
    this.#onRefused = onRefused;
  }

  /** Resolves with null if the write has failed, or its outcome is unknown. */
  async write(write: Write): Promise<WriteResult | null> {
    try {
      const isRenewed = await this.#renew();
      if (isRenewed && write.isRenewal) return { revision: 0, succeeded: true };
      if (this.#hasLeft) return null;
      const lease = (this.#lease ??= (
        await this.#client.lease.grant(LEASE_MS / 1_000, OPTIONS)
      ).lease);
      const [key, value] = [this.#keys.memberKey(this.id), JSON.stringify(write.member)];
      const txn = this.#keys.toTxn(write, this.#group, [{ kind: 'put', key, value, lease }]);
      return await this.#client.txn(txn, OPTIONS);
    } catch (error) {
      if (!(error instanceof RelevoError)) throw error;
      if (error.outcome === 'refused' && !this.#hasLeft) this.#onRefused(error);
      return null;
    }
  }

  /** In an outage, the record ends with its lease. */
  async leave(): Promise<void> {
    this.#hasLeft = true;
    if (this.#lease !== null)
      await this.#client.lease.revoke(this.#lease, OPTIONS).catch(() => undefined);
  }

  async #renew(): Promise<boolean> {
    try {
      if (this.#lease !== null) await this.#client.lease.keepAliveOnce(this.#lease, OPTIONS);
    } catch (error) {
      if (!hasCode(error, 'lease-not-found')) throw error;
      this.#lease = null;
    }
    return this.#lease !== null;
  }
}
