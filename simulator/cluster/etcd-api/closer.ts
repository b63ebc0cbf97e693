/**
 * An operator who makes the cluster read-only again and again, through the proxies. The cluster is open at its end.
 * In each phase it reads a token whose time has ended meanwhile.
 */
import { decode } from '#core/protobuf/index.js';
import { AlarmResponse, RangeResponse } from '#proto/generated/messages.js';
import { TOKENS, type KeyDeadlines } from '../invariants/key-deadlines.js';
import type { ReadOnlyPhases } from '../invariants/read-only-phases.js';
import { ApiClient, encoded, type ClientSetup, type Script } from './client.js';

const OPEN_MS = 1_000;
/** Some phases are shorter than an election, and some are longer than a lease. */
const CLOSED_MS = [20, 300, 3_000];
const RETRY_MS = 100;
const TOKEN = { key: `${TOKENS.key}closer`, value: 'secret', ttlMs: 100 };

export class Closer extends ApiClient {
  constructor(
    setup: ClientSetup,
    private readonly phases: ReadOnlyPhases,
    /** It is null in a world without times to live. */
    private readonly deadlines: KeyDeadlines | null,
  ) {
    super(setup, 'root');
  }

  protected *work(): Script {
    const { random, deadlines } = this;
    while (this.calling) {
      yield* this.pause(random.exponential(OPEN_MS));
      if (deadlines !== null) yield* this.call('Modify', encoded('Modify', TOKEN));
      if (yield* this.set(true)) {
        const closedMs = random.between(0, random.pick(CLOSED_MS));
        yield* this.pause(closedMs);
        if (deadlines !== null && closedMs > TOKEN.ttlMs) yield* this.readToken(deadlines);
      }
      while (!(yield* this.set(false))) yield* this.pause(RETRY_MS);
    }
  }

  /** Only an answer or a refusal ends this. So if the nodes let the read wait, the cluster never opens again. */
  private *readToken(deadlines: KeyDeadlines): Script {
    const { key } = TOKEN;
    for (;;) {
      const clocks = deadlines.watchClocks();
      const result = yield* this.call('Range', encoded('Range', { key }));
      const clockMs = clocks.end();
      if (result.outcome === 'ok') {
        const revision = decode(RangeResponse, result.payload).header?.revision ?? 0;
        deadlines.checkSeen('a read in a read-only cluster', { key, end: null }, revision, clockMs);
        return;
      }
      if (result.code === 'read-only') this.world.count('read of a due key refused');
      if (result.code === 'read-only' || result.outcome === 'refused') return;
      yield* this.pause(RETRY_MS);
    }
  }

  /** Returns whether the change was acknowledged. */
  private *set(isReadOnly: boolean): Script<boolean> {
    const result = yield* this.call('SetReadOnly', encoded('SetReadOnly', { isReadOnly }));
    if (result.outcome !== 'ok') return false;
    if (isReadOnly) {
      this.world.count('operator: read-only on');
      this.phases.acknowledged(decode(AlarmResponse, result.payload).header?.revision ?? 0);
    }
    return true;
  }
}
