/**
 * A lease does not end before its full time since the last answered keep-alive, unless it is revoked. The time counts
 * from when the request was sent, because nobody can promise more to its client.
 */
import { decodeCommand, type LeaseId } from '#core/kv/index.js';
import type { Entry } from '#core/raft/index.js';
import { PropertyBroken } from './broken.js';

export class LeaseTerms {
  /** The time until which each lease must exist, in ms. */
  private readonly aliveUntil = new Map<LeaseId, number>();
  /** The leases that have ended, and when. */
  private readonly ended = new Map<LeaseId, number>();

  /** `clockSkewMax`: the leader's clock may run faster by this share; Infinity: it may leap ahead. */
  constructor(private readonly clockSkewMax: number) {}

  /** The lease was granted or kept alive by a request that was sent at this time. */
  alive(lease: LeaseId, ttlMs: number, sentAt: number): void {
    const until = sentAt + ttlMs / (1 + this.clockSkewMax);
    const endedAt = this.ended.get(lease) ?? Infinity;
    if (endedAt < until) this.broken(lease, endedAt, until);
    this.aliveUntil.set(lease, until);
  }

  promisedUntil(lease: LeaseId): number {
    return this.aliveUntil.get(lease) ?? -Infinity;
  }

  revoking(lease: LeaseId): void {
    this.aliveUntil.delete(lease);
  }

  /** A request that was sent at this time got the answer that the lease does not exist. */
  missing(lease: LeaseId, sentAt: number): void {
    const until = this.promisedUntil(lease);
    if (this.ended.has(lease) || sentAt >= until) return;
    throw new PropertyBroken('lease', `lease ${String(lease)} is unknown, but has not ended`);
  }

  committed({ body }: Entry, now: number): void {
    if (body.kind !== 'command' || !body.text.startsWith('"expire-lease"')) return;
    const command = decodeCommand(body.text);
    if (command.kind !== 'expire-lease') return;
    const { lease } = command;
    const until = this.promisedUntil(lease);
    if (now < until) this.broken(lease, now, until);
    if (!this.ended.has(lease)) this.ended.set(lease, now);
  }

  private broken(lease: LeaseId, endedAt: number, until: number): never {
    const early = (until - endedAt).toFixed(1);
    const text = `lease ${String(lease)} ended ${early} ms before the time that its client was promised`;
    throw new PropertyBroken('lease', text);
  }
}
