/**
 * The network between the proxy and the members of etcd. Any call or answer may be lost, and a lost call may still
 * arrive later.
 */
import type { RefusalCode } from '#core/kv/index.js';
import type {
  CallResult,
  Member,
  Reason,
  Step,
} from '#services/proxy/over-etcd/exactly-once/types.js';
import type { Random } from '../cluster/random.js';
import type { EtcdWire } from './codecs.js';
import type { ModelEtcd } from './etcd.js';
import { isGuarded, type Oracle } from './oracle.js';

const LOST: CallResult = { type: 'lost', error: null };
const REASONS: Partial<Record<RefusalCode, Reason>> = {
  'lease-not-found': 'lease-not-found',
  'revision-compacted': 'compacted',
};

export interface NetworkDependencies {
  readonly random: Random;
  readonly wire: EtcdWire;
  readonly etcd: ModelEtcd;
  readonly oracle: Oracle;
  /** Runs the task at a random later step. */
  readonly soon: (task: () => void) => void;
  /** Counts an event, and writes it to the trace. */
  readonly note: (event: NetworkEvent, detail: () => string) => void;
}

export type NetworkEvent =
  | 'call'
  | 'lost call'
  | 'lost answer'
  | 'late arrival'
  | 'busy refusal'
  | 'applied refusal';

export class Network {
  /** The probability that a call is lost. */
  lossChance = 0;
  refusalChance = 0;
  readonly #dependencies: NetworkDependencies;
  /** Calls that the proxy has given up, and that are still on their way. */
  readonly #late: Step[] = [];

  constructor(dependencies: NetworkDependencies) {
    this.#dependencies = dependencies;
  }

  member(): Member {
    const { soon } = this.#dependencies;
    return {
      call: (step, done) =>
        soon(() => {
          const result = this.#deliver(step);
          soon(() => done(result));
        }),
    };
  }

  /** Returns false if no call is on its way. */
  deliverLate(): boolean {
    const [step] = this.#late.splice(this.#dependencies.random.below(this.#late.length), 1);
    if (step !== undefined) this.#apply('late arrival', step);
    return step !== undefined;
  }

  #deliver(step: Step): CallResult {
    const { random, wire, note } = this.#dependencies;
    const describe = (): string => this.#describe(step);
    if (random.chance(this.lossChance)) {
      if (random.chance(0.5)) this.#apply('lost answer', step);
      else {
        note('lost call', describe);
        if (random.chance(0.7)) this.#late.push(step);
      }
      return LOST;
    }
    if (!random.chance(this.refusalChance)) return this.#apply('call', step);
    if (random.chance(0.5) && isGuarded(wire.decodeRequest(step.method, step.message))) {
      // etcd applies the request that fills its quota, and answers with an error.
      this.#apply('applied refusal', step);
      return { type: 'refused', reason: 'no-space', error: 'no-space' };
    }
    note('busy refusal', describe);
    return { type: 'refused', reason: 'other', error: 'too many requests' };
  }

  #apply(event: NetworkEvent, step: Step): CallResult {
    const { wire, etcd, oracle, note } = this.#dependencies;
    const request = wire.decodeRequest(step.method, step.message);
    const result = etcd.apply(request);
    note(event, () => `${this.#describe(step)} -> ${JSON.stringify(result)}`);
    if (result.kind === 'refused') {
      return { type: 'refused', reason: REASONS[result.code] ?? 'other', error: result.code };
    }
    oracle.executed(step.token, request, result);
    return { type: 'response', message: wire.encodeResponse(result) };
  }

  #describe({ method, token, message }: Step): string {
    const request = this.#dependencies.wire.decodeRequest(method, message);
    return `as ${token ?? 'the proxy'} ${JSON.stringify(request)}`;
  }
}
