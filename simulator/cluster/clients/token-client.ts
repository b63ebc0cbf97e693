/**
 * A client that writes short-lived tokens, and looks at those of all such clients, in each way that can reveal a key.
 * The revision of an answer says which state the call has seen. `KeyDeadlines` checks that state for due keys.
 */
import type { KeyRange } from '#core/kv/index.js';
import { decode } from '#core/protobuf/index.js';
import {
  CompareTarget,
  CompactionResponse,
  DeleteRangeResponse,
} from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { EncodedRequest, Settlement } from '#library/session/session-types.js';
import { ClientProcess } from './client-process.js';
import { TOKENS, type ClockWatch, type KeyDeadlines } from '../invariants/key-deadlines.js';
import type { Environment, Process, Timer } from '../process.js';

const KEY_COUNT = 6;
/** The shortest ones end before their write is applied. */
const TTLS_MS = [1, 5, 30, 120];
/** Each writing transaction changes this key, so that it has seen the revision before its own. */
const MARK = { requestPut: { key: 'leased-mark', value: '' } };

const KINDS = ['get', 'count', 'compare', 'guarded', 'read in a write', 'swap', 'delete'] as const;

interface Call {
  /** A `token` only writes, and all other kinds look at `keys`. */
  readonly kind: (typeof KINDS)[number] | 'token';
  readonly keys: KeyRange;
  readonly clocks: ClockWatch;
}

export class TokenClient extends ClientProcess {
  /** While this is true, it makes new calls. */
  calling = true;
  private pending: Call | null = null;

  constructor(
    world: Environment,
    number: number,
    name: string,
    endpoints: readonly Process[],
    private readonly deadlines: KeyDeadlines,
  ) {
    super(world, number, name, 1, endpoints);
  }

  get busy(): boolean {
    return this.pending !== null;
  }

  protected override boot(): void {
    super.boot();
    this.wait();
  }

  protected override timerDue(timer: Timer): void {
    if (timer.kind !== 'call' || this.pending !== null || !this.calling) return;
    const { random } = this;
    const kind = random.chance(0.35) ? 'token' : random.pick(KINDS);
    const isOneKey = kind === 'token' || kind === 'swap' || random.chance(0.5);
    const key = `${TOKENS.key}${Math.floor(random.between(0, KEY_COUNT))}`;
    this.pending = {
      kind,
      keys: isOneKey ? { key, end: null } : TOKENS,
      clocks: this.deadlines.watchClocks(),
    };
    this.send(this.createRequest(this.pending));
  }

  private createRequest({ kind, keys: { key, end } }: Call): EncodedRequest {
    const range = { key, rangeEnd: end ?? '' };
    const compare = [{ ...range, target: CompareTarget.VALUE, value: 'secret' }];
    switch (kind) {
      case 'token':
        return encodeRequest('Modify', { key, value: 'secret', ttlMs: this.random.pick(TTLS_MS) });
      case 'get':
        return encodeRequest('Range', range);
      case 'count':
        return encodeRequest('Range', { ...range, countOnly: true });
      case 'compare':
        return encodeRequest('Txn', { compare });
      case 'guarded':
        return encodeRequest('Txn', { compare, success: [MARK], failure: [MARK] });
      case 'read in a write':
        return encodeRequest('Txn', { success: [{ requestRange: range }, MARK] });
      case 'swap':
        return encodeRequest('Put', { key, value: 'plain', prevKv: true });
      case 'delete':
        return encodeRequest('DeleteRange', range);
    }
  }

  protected settle(_callId: number, settlement: Settlement): void {
    const call = this.pending;
    if (call === null) return;
    this.pending = null;
    const earliestClockMs = call.clocks.end();
    if (settlement.outcome === 'ok' && call.kind !== 'token') {
      const revision = findSeenRevision(call.kind, settlement.payload);
      this.deadlines.checkSeen(`a call "${call.kind}"`, call.keys, revision, earliestClockMs);
      this.world.count('tokens seen');
    }
    this.wait();
  }

  private wait(): void {
    const timer = { kind: 'call', caller: 0 } as const;
    this.world.schedule(this, this.random.exponential(25), { type: 'timer', timer });
  }
}

function findSeenRevision(kind: Call['kind'], payload: Uint8Array): number {
  const isRead = kind === 'get' || kind === 'count' || kind === 'compare';
  // Each response begins with its header, and this one has nothing else.
  const { header } = decode(CompactionResponse, payload);
  const revision = Number(header?.revision);
  const hasChanged = kind === 'delete' ? decode(DeleteRangeResponse, payload).deleted > 0 : !isRead;
  return hasChanged ? revision - 1 : revision;
}
