/**
 * A client that competes for a lock, or for the lead in an election. Each attempt has a lease of its own,
 * which a stream keeps alive. During the faults it often gives up. After them it must win once.
 */
import { decode, int64Of, type Int64 } from '#core/protobuf/index.js';
import {
  CampaignResponse,
  LeaderResponse,
  LeaseKeepAliveResponse,
  LockResponse,
  type LeaderKey,
} from '#proto/generated/messages.js';
import type { LeaseTerms } from '../invariants/lease-terms.js';
import { keyOf, type Candidates } from './candidates.js';
import { ApiClient, encoded, type ClientSetup, type OpenCall, type Script } from './client.js';

const TTL = 2;
const KEEP_ALIVE_EVERY_MS = 500;
const HOLD_MS = 300;

interface Attempt {
  readonly lease: Int64;
  /** Its lease is still kept alive. */
  isActive: boolean;
}

export class Contender extends ApiClient {
  private attempts = 0;

  constructor(
    setup: ClientSetup,
    private readonly kind: 'lock' | 'election',
    private readonly candidates: Candidates,
    private readonly terms: LeaseTerms,
  ) {
    super(setup, 'ada');
  }

  protected *work(): Script {
    for (let isDone = false; this.calling || !isDone;) {
      yield* this.pause(this.random.exponential(200));
      const { isCalm } = this.world;
      const outcome = yield* this.attempt();
      // A full cluster takes no keys.
      isDone ||= isCalm && (outcome === 'won' || outcome === 'no-space');
    }
  }

  /** Returns `won`, or the code of an error. */
  private *attempt(): Script<string> {
    // Ids of 64 bits, also negative ones.
    const id = (BigInt(this.number) << 55n) + BigInt(++this.attempts);
    const attempt = { lease: int64Of(this.attempts % 2 === 0 ? id : -id), isActive: true };
    const granted = yield* this.call(
      'LeaseGrant',
      encoded('LeaseGrant', { ID: attempt.lease, TTL }),
    );
    if (granted.outcome !== 'ok') return granted.code;
    this.run(this.keepAlive(attempt));
    let outcome = yield* this.compete(attempt);
    // With the same lease, whose key may exist.
    if (outcome !== 'won' && this.random.chance(0.3)) outcome = yield* this.compete(attempt);
    attempt.isActive = false;
    return outcome;
  }

  private *compete({ lease }: Attempt): Script<string> {
    const { kind: name, random, candidates } = this;
    const method = name === 'lock' ? 'Lock' : 'Campaign';
    const request = encoded(method, { name, lease, value: 'first' });
    const key = keyOf(name, lease);
    const patienceMs = random.exponential(random.pick([20, 300, 5_000]));
    const result = yield* this.call(method, request, patienceMs, () => candidates.entering(key));
    if (result.outcome !== 'ok') return result.code;
    this.world.count(`etcd ${name}: won`);
    if (name === 'lock') {
      const response = decode(LockResponse, result.payload);
      candidates.won(name, response.key, response.header?.revision ?? 0);
      yield* this.pause(random.exponential(HOLD_MS));
      // Otherwise the lease ends it.
      if (random.chance(0.9)) yield* this.call('Unlock', encoded('Unlock', { key }));
      return 'won';
    }
    const { header, leader } = decode(CampaignResponse, result.payload);
    candidates.won(name, leader?.key ?? '', header?.revision ?? 0);
    return yield* this.lead(leader);
  }

  /**
   * Proclaims a value, and waits until it has observed it. It gives up only if it may have lost the lead,
   * or during the faults.
   */
  private *lead(leader: LeaderKey | undefined): Script<string> {
    const { kind: name, candidates } = this;
    const request = encoded('Leader', { name });
    const asked = yield* this.call('Leader', request);
    if (asked.outcome === 'ok') candidates.reported(name, decode(LeaderResponse, asked.payload));
    const seen = { isOpen: true, value: '' };
    const observing: OpenCall = this.open('Observe', this.token, {
      response: (data) => {
        const response = decode(LeaderResponse, data);
        candidates.reported(name, response);
        seen.value = response.kv?.value ?? '';
        observing.read();
      },
      ended: () => (seen.isOpen = false),
    });
    observing.send(request);
    yield* this.pause(this.random.exponential(HOLD_MS));
    const proclaimed = yield* this.call(
      'Proclaim',
      encoded('Proclaim', { leader, value: this.name }),
    );
    const waits = (): boolean =>
      seen.isOpen &&
      seen.value !== this.name &&
      this.world.isCalm &&
      candidates.exists(name, leader?.key ?? '');
    while (proclaimed.outcome === 'ok' && waits()) yield* this.pause(50);
    if (seen.value === this.name) this.world.count('etcd election: value observed');
    observing.cancel();
    yield* this.call('Resign', encoded('Resign', { leader }));
    return proclaimed.outcome === 'ok' ? 'won' : proclaimed.code;
  }

  private *keepAlive(attempt: Attempt): Script {
    while (attempt.isActive) {
      const stream = { isOpen: true, sentAt: [] as number[] };
      const call: OpenCall = this.open('LeaseKeepAlive', this.token, {
        response: (data) => {
          const sentAt = stream.sentAt.shift() ?? 0;
          const { TTL: seconds } = decode(LeaseKeepAliveResponse, data);
          if (seconds > 0) this.terms.alive(attempt.lease, seconds * 1_000, sentAt);
          if (seconds > 0) this.world.count('etcd lease: kept alive');
          call.read();
        },
        ended: () => (stream.isOpen = false),
      });
      do {
        // Several at once become a batch.
        for (let left = this.random.integer(1, 3); left > 0; left--) {
          stream.sentAt.push(this.world.now);
          call.send(encoded('LeaseKeepAlive', { ID: attempt.lease }));
        }
        yield* this.pause(KEEP_ALIVE_EVERY_MS);
      } while (isKept(attempt) && stream.isOpen);
      call.endRequests();
    }
  }
}

const isKept = ({ isActive }: Attempt): boolean => isActive;
