/**
 * A client that uses leases: it grants one, attaches a key, keeps it alive for a while, and then revokes it or lets it
 * expire. Some keep-alives come so late that they meet the end of the lease.
 */
import type { LeaseId } from '#core/kv/index.js';
import { decode } from '#core/protobuf/index.js';
import { LeaseGrantResponse, LeaseKeepAliveResponse } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { EncodedRequest, Settlement } from '#library/session/session-types.js';
import { ClientProcess } from './client-process.js';
import { PropertyBroken } from '../invariants/broken.js';
import type { LeaseTerms } from '../invariants/lease-terms.js';
import type { Environment, Process, Timer } from '../process.js';

/** `put` attaches a key. */
type AboutLease =
  | { readonly kind: 'grant'; readonly ttl: number }
  | { readonly kind: 'put' | 'keep-alive' | 'revoke'; readonly lease: LeaseId };

interface Held {
  readonly lease: LeaseId;
  readonly ttlMs: number;
  isAttached: boolean;
  keepAlivesLeft: number;
}

const TTL_MAX = 3;
const KEEP_ALIVES_MAX = 6;
/** A late keep-alive is sent at most this long before or after the end of its lease, ms. The expiry takes a moment. */
const BEFORE_MS = 30;
const AFTER_MS = 100;

export class LeaseHolder extends ClientProcess {
  /** While this is true, it grants new leases. */
  calling = true;
  private held: Held | null = null;
  /** The call that is not settled yet, and when it was made. */
  private pending: { readonly operation: AboutLease; readonly at: number } | null = null;

  constructor(
    world: Environment,
    number: number,
    name: string,
    endpoints: readonly Process[],
    private readonly terms: LeaseTerms,
  ) {
    super(world, number, name, 1, endpoints);
  }

  get busy(): boolean {
    return this.pending !== null || this.held !== null;
  }

  protected override boot(): void {
    super.boot();
    this.wait(this.random.exponential(200));
  }

  protected override timerDue(timer: Timer): void {
    if (timer.kind !== 'call' || this.pending !== null) return;
    const operation = this.next();
    if (operation === null) {
      this.held = null;
      this.wait(this.random.exponential(200));
      return;
    }
    if (operation.kind === 'revoke') this.terms.revoking(operation.lease);
    this.pending = { operation, at: this.world.now };
    this.send(this.requestOf(operation));
  }

  private requestOf(operation: AboutLease): EncodedRequest {
    switch (operation.kind) {
      case 'grant':
        return encodeRequest('LeaseGrant', { TTL: operation.ttl });
      case 'put': {
        const { lease } = operation;
        return encodeRequest('Put', {
          key: `leased-${this.name}-${String(lease)}`,
          value: 'x',
          lease,
        });
      }
      case 'keep-alive':
        return encodeRequest('LeaseKeepAlive', { ID: operation.lease });
      case 'revoke':
        return encodeRequest('LeaseRevoke', { ID: operation.lease });
    }
  }

  /** Returns null if the holder forgets its lease, or has nothing to do. */
  private next(): AboutLease | null {
    const { held, random } = this;
    if (held === null) {
      return this.calling ? { kind: 'grant', ttl: random.integer(1, TTL_MAX) } : null;
    }
    const { lease } = held;
    if (!held.isAttached) return { kind: 'put', lease };
    if (held.keepAlivesLeft > 0 && this.calling) return { kind: 'keep-alive', lease };
    return random.chance(0.3) ? { kind: 'revoke', lease } : null;
  }

  protected settle(_callId: number, settlement: Settlement): void {
    const { pending } = this;
    if (pending === null) return;
    this.pending = null;
    const { operation, at } = pending;
    const wasGone = isGone(operation, settlement);
    this.world.count(`lease ${operation.kind} ${wasGone ? 'refused' : settlement.outcome}`);
    // A revoke without an answer may still be carried out, so the lease is not used any more.
    if (operation.kind === 'revoke') this.held = null;
    else if (operation.kind !== 'grant' && wasGone) {
      this.terms.missing(operation.lease, at);
      this.held = null;
    } else if (settlement.outcome === 'ok') this.succeeded(operation, at, settlement);
    this.wait(this.pauseMs());
  }

  private succeeded(
    operation: AboutLease,
    at: number,
    { payload }: Settlement & { readonly outcome: 'ok' },
  ): void {
    const { held } = this;
    if (operation.kind === 'grant') {
      const { ID: lease, TTL: ttl } = decode(LeaseGrantResponse, payload);
      this.terms.alive(lease, ttl * 1_000, at);
      const keepAlivesLeft = this.random.integer(0, KEEP_ALIVES_MAX);
      this.held = { lease, ttlMs: ttl * 1_000, isAttached: false, keepAlivesLeft };
    } else if (held !== null && operation.kind === 'keep-alive') {
      const { TTL: ttl } = decode(LeaseKeepAliveResponse, payload);
      if (ttl * 1_000 !== held.ttlMs)
        throw new PropertyBroken('lease', `a keep-alive gives ${ttl} s, not the granted time`);
      this.terms.alive(held.lease, held.ttlMs, at);
      held.keepAlivesLeft -= 1;
    } else if (held !== null) {
      held.isAttached = true;
    }
  }

  private pauseMs(): number {
    const { held, random } = this;
    if (held?.isAttached !== true) return random.exponential(20);
    if (random.chance(0.5)) return held.ttlMs * random.between(0.1, 0.8);
    return Math.max(0, held.ttlMs + random.between(-BEFORE_MS, AFTER_MS));
  }

  private wait(ms: number): void {
    this.world.schedule(this, ms, { type: 'timer', timer: { kind: 'call', caller: 0 } });
  }
}

/** A keep-alive for a lease that has ended is no error: its response has no time to live. */
function isGone({ kind }: AboutLease, settlement: Settlement): boolean {
  if (settlement.outcome !== 'ok') return settlement.code === 'lease-not-found';
  return kind === 'keep-alive' && decode(LeaseKeepAliveResponse, settlement.payload).TTL === 0;
}
