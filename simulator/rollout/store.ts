/** A model of the cluster, with only what a rollout uses: settings, records, leases and a history. */
import { LEASE_MS, type Write, type WriteResult } from '#services/client/run/member.js';
import type { MemberRecord, Records, Stored, Turn } from '#services/client/run/records.js';
import type { Label, Version } from '#services/client/run/version.js';

/** What a program does with a value. A `slow-crash` passes its check at first. */
export const KINDS = ['good', 'crash', 'slow-crash', 'hang', 'kills-host', 'invalid'] as const;
export const SHARED = 'base/';
/** Each value has this word, so that a search finds it in a record. */
export const SECRET = 'secret';

export interface Value {
  readonly kind: (typeof KINDS)[number];
  /** It is also the number of the password. */
  readonly id: number;
}

export interface Settings extends Version {
  /** The value of the shared prefix. That of a host's own prefix changes only the fingerprint. */
  readonly value: Value;
}

export class Store {
  state: 'up' | 'down' | 'read-only' = 'up';
  revision = 1;
  compactedAt = 0;
  /** When the lease of each member ends. */
  readonly leases = new Map<string, number>();
  /** The members that have lost a lease. The oracle empties this list. */
  readonly lostLeases: string[] = [];
  turn: Stored<Turn | null> = { value: null, revision: 0 };
  readonly members = new Map<string, Stored<MemberRecord>>();
  readonly #proofs = new Map<string, Stored<Label | null>>();
  readonly #history: { readonly prefix: string; readonly value: Value; readonly at: number }[] = [];
  readonly #onChange: () => void;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  get records(): Records {
    const { revision, turn } = this;
    return { revision, turn, members: new Map(this.members), proofs: new Map(this.#proofs) };
  }

  set(prefix: string, value: Value): void {
    this.#history.push({ prefix, value, at: this.#change() });
  }

  /** The first prefix is the shared one. */
  read(prefixes: readonly string[], revision = this.revision): Settings {
    const found = prefixes.map((prefix) => {
      const last = this.#history.findLast((each) => each.prefix === prefix && each.at <= revision);
      return last ?? { prefix, value: { kind: 'good', id: 0 } as const, at: 0 };
    });
    const { value } = found[0] as { value: Value };
    return {
      value,
      revision,
      tags: Object.fromEntries(found.map(({ prefix, at }) => [prefix, `tag${at}`])),
      writtenAt: Math.max(...found.map(({ at }) => at)),
      fingerprint: found.map((each) => `${SECRET}${each.value.id}`).join(),
      problem: value.kind === 'invalid' ? 'two keys have one name' : null,
    };
  }

  /** Does what `Membership.write` does. Returns null if the cluster refuses it. */
  write(id: string, group: string, write: Write, now: number): WriteResult | null {
    const isRenewed = this.leases.has(id);
    if (isRenewed) this.leases.set(id, now + LEASE_MS);
    if (isRenewed && write.isRenewal) return { revision: 0, succeeded: true };
    if (this.state === 'read-only') return null;

    const { turn, proof, deputy, member } = write;
    const succeeded =
      (turn === undefined || turn.revision === this.turn.revision) &&
      (proof === undefined || proof.revision === (this.#proofs.get(group)?.revision ?? 0)) &&
      (deputy === undefined || deputy.revision === this.members.get(deputy.value)?.revision);
    const revision = this.#change();
    this.leases.set(id, now + LEASE_MS);
    this.members.set(id, { value: member, revision });
    if (succeeded && turn) this.turn = { value: turn.value, revision };
    if (succeeded && proof) this.#proofs.set(group, { value: proof.value, revision });
    return { revision, succeeded };
  }

  clearTurn(): void {
    this.turn = { value: null, revision: this.#change() };
  }

  revoke(id: string): void {
    if (this.state !== 'up' || !this.leases.delete(id)) return;
    this.members.delete(id);
    this.lostLeases.push(id);
    this.#change();
  }

  /** Nothing expires without a leader that can write, and the next one gives each lease its full time. */
  expire(now: number): void {
    for (const [id, endsAt] of this.leases) {
      if (this.state !== 'up') this.leases.set(id, now + LEASE_MS);
      else if (endsAt <= now) this.revoke(id);
    }
  }

  #change(): number {
    this.#onChange();
    return ++this.revision;
  }
}
