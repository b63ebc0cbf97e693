/**
 * One seed: the production code for writes, watches and ranges in front of etcd, between random clients
 * and a model of etcd.
 */
import type { LeaseId } from '#core/kv/index.js';
import { ExactlyOnceSession } from '#services/proxy/over-etcd/exactly-once/session.js';
import type { Member, WritePorts } from '#services/proxy/over-etcd/exactly-once/types.js';
import type { RouterRules } from '#services/proxy/router.js';
import { Random } from '../cluster/random.js';
import type { EtcdWire } from './codecs.js';
import { ModelEtcd } from './etcd.js';
import { Forger } from './forger.js';
import { Network } from './network.js';
import { Oracle } from './oracle.js';
import {
  clientLeases,
  drawDirectWrite,
  drawWrite,
  LIVE_LEASE,
  PROXY_LEASE,
  type Wanted,
} from './workload.js';
import { RANGE_EVENTS } from './ranges/members.js';
import { SerializableWorld } from './ranges/serializable-world.js';
import { RangeWorld } from './ranges/world.js';
import { WATCH_EVENTS } from './watches/events.js';
import { WatchWorld } from './watches/world.js';

const WRITES = 30;
/** When the faults have ended, all writes must have their answers within this many steps. */
const CALM_STEPS_MAX = 5_000;

/** A run of many seeds must have each of these events. Otherwise it proves too little. */
export const EVENTS = [
  'write',
  'response',
  'refused',
  'unknown',
  'expired',
  'number-taken',
  'call',
  'lost call',
  'lost answer',
  'late arrival',
  'busy refusal',
  'applied refusal',
  'move',
  'given up',
  'direct write',
  'compaction',
  'lease end',
  'forgery',
  ...WATCH_EVENTS,
  ...RANGE_EVENTS,
] as const;
export type WorldEvent = (typeof EVENTS)[number];

export interface WorldOptions {
  readonly wire: EtcdWire;
  /** Gets each event; `detail` is for a trace. */
  readonly note: (event: WorldEvent, detail: () => string) => void;
  /** Replaces the rules of the router for serializable reads. */
  readonly rules?: RouterRules;
}

interface Pending {
  readonly wanted: Wanted;
  readonly sequence: number;
  /** As it was when the client sent the write. The router does not change it. */
  readonly lowestAwaited: number;
  /** How often the request was sent. Only the reply to the last attempt counts. */
  sendings: number;
  isAnswered: boolean;
}

/** Returns the violation, with the command that repeats it; null: there is none. */
export function runOverEtcd(seed: number, options: WorldOptions): string | null {
  let violation: string | null;
  try {
    violation = new World(new Random(seed), options).run();
    if (violation === null) new WatchWorld(new Random(seed), options.note).run();
    if (violation === null) new RangeWorld(new Random(seed), options.wire, options.note).run();
    if (violation === null)
      new SerializableWorld(new Random(seed), options.note, options.rules).run();
  } catch (error) {
    violation = String(error);
  }
  if (violation === null) return null;
  return `${violation}\nagain: npm run simulate -- --over-etcd --seed ${seed} --trace`;
}

class World {
  readonly #random: Random;
  readonly #wire: EtcdWire;
  readonly #note: WorldOptions['note'];
  readonly #etcd = new ModelEtcd();
  readonly #oracle: Oracle;
  readonly #network: Network;
  readonly #members: readonly Member[];
  readonly #session: ExactlyOnceSession;
  /** What happens next, in any order. */
  readonly #tasks: (() => void)[] = [];
  readonly #writes: Pending[] = [];
  /** The writes whose client waits, by ascending sequence number. */
  readonly #awaited = new Set<Pending>();
  /** Each `write` of the session must get exactly one reply. */
  #owedReplies = 0;

  constructor(random: Random, { wire, note }: WorldOptions) {
    this.#random = random;
    this.#wire = wire;
    this.#note = note;
    const etcd = this.#etcd;
    const oracle = (this.#oracle = new Oracle(wire));
    const soon = (task: () => void): void => void this.#tasks.push(task);
    this.#network = new Network({ random, wire, etcd, oracle, soon, note });
    this.#members = [1, 2, 3].map(() => this.#network.member());
    const ports: WritePorts = {
      codec: wire.codecFor(PROXY_LEASE),
      sign: secretTags(random.fork()),
      random: (bound) => random.below(bound),
    };
    for (const lease of [PROXY_LEASE, LIVE_LEASE]) etcd.apply({ kind: 'grant', lease, ttl: 600 });
    etcd.apply(wire.decodeRequest('Txn', ports.codec.create(1)));
    this.#session = new ExactlyOnceSession(etcd.revision, ports);
  }

  run(): string | null {
    const random = this.#random;
    const network = this.#network;
    const [forges, compacts, losesLease, refuses] = [0.3, 0.2, 0.1, 0.2].map((chance) =>
      random.chance(chance),
    );
    const forger = new Forger(this.#etcd, random);
    const callers = random.integer(1, 8);
    network.lossChance = random.pick([0.1, 0.3, 0.6]);
    network.refusalChance = refuses ? 0.15 : 0;
    while (this.#writes.length < WRITES) {
      if (this.#awaited.size < callers && random.chance(0.5)) this.#begin(compacts === true);
      if (random.chance(0.05)) network.deliverLate();
      if (random.chance(0.1)) this.#disturb();
      if (forges && random.chance(0.1)) this.#did('forgery', forger.strike());
      if (compacts && random.chance(0.05)) this.#compact();
      if (losesLease && random.chance(0.005)) this.#endLease(PROXY_LEASE);
      this.#step();
    }
    network.lossChance = network.refusalChance = 0;
    for (let steps = 0; this.#step() || network.deliverLate(); steps++) {
      if (steps > CALM_STEPS_MAX) return 'the writes do not end, although the faults have';
    }
    const violation = this.#oracle.verify(!(forges || compacts || losesLease || refuses));
    if (violation !== null) return violation;
    if (this.#owedReplies !== 0) return `the session owes ${this.#owedReplies} replies`;
    this.#session.checkAtRest();
    return null;
  }

  /** Returns false if there was nothing to do. */
  #step(): boolean {
    const [task] = this.#tasks.splice(this.#random.below(this.#tasks.length), 1);
    task?.();
    this.#session.checkInvariants();
    return task !== undefined;
  }

  #begin(compacts: boolean): void {
    const sequence = this.#writes.length + 1;
    const wanted = drawWrite(`w${sequence}`, this.#random, this.#etcd, compacts);
    const [oldest] = this.#awaited;
    const lowestAwaited = oldest?.sequence ?? sequence;
    const pending = { wanted, sequence, lowestAwaited, sendings: 0, isAnswered: false };
    this.#writes.push(pending);
    this.#awaited.add(pending);
    this.#oracle.began(wanted);
    this.#note('write', () => `${wanted.name} ${JSON.stringify(wanted.write)}`);
    this.#send(pending);
  }

  /** As the router does: to any member, and again after a lost call. */
  #send(pending: Pending): void {
    const { wanted, sequence, lowestAwaited } = pending;
    const sending = ++pending.sendings;
    const call = { ...this.#wire.encodeRequest(wanted.write), token: wanted.token };
    const member = this.#random.pick(this.#members);
    this.#owedReplies += 1;
    this.#session.write({ sequence, lowestAwaited, call }, member, (result) => {
      this.#owedReplies -= 1;
      if (sending !== pending.sendings) return;
      if (result.type === 'lost') {
        this.#tasks.push(() => this.#send(pending));
        return;
      }
      pending.isAnswered = true;
      this.#did(result.type, wanted.name);
      const isAwaited = this.#awaited.delete(pending);
      if (isAwaited || result.type !== 'unknown') this.#oracle.answered(wanted, result);
    });
  }

  /** Something that must not make any write fail. */
  #disturb(): void {
    const random = this.#random;
    const dice = random.below(10);
    const open = this.#writes.filter(({ isAnswered }) => !isAnswered);
    if (dice < 3) {
      const write = drawDirectWrite(random);
      this.#etcd.apply(write);
      this.#note('direct write', () => JSON.stringify(write));
    } else if (dice < 4) {
      for (const lease of clientLeases(this.#etcd)) this.#endLease(lease);
    } else if (open.length > 0) {
      const pending = random.pick(open);
      if (dice < 8) {
        this.#did('move', pending.wanted.name);
        this.#send(pending);
      } else if (dice < 9) {
        // The router does not notice it, and continues.
        this.#awaited.delete(pending);
        this.#did('given up', pending.wanted.name);
      } else this.#steal(pending);
    }
  }

  /** Another user sends the same write under the same number, or the same user another write. */
  #steal({ wanted, sequence }: Pending): void {
    const call = this.#random.chance(0.5)
      ? { ...this.#wire.encodeRequest(wanted.write), token: 'mallory' }
      : { ...this.#wire.encodeRequest({ kind: 'revoke', lease: 1 }), token: wanted.token };
    const member = this.#random.pick(this.#members);
    this.#session.write({ sequence, lowestAwaited: 0, call }, member, ({ type }) => {
      if (type === 'number-taken') this.#did(type, wanted.name);
      else if (type !== 'unknown') throw new Error(`another call got the answer of ${wanted.name}`);
    });
  }

  #compact(): void {
    const { revision } = this.#etcd;
    this.#etcd.apply({ kind: 'compact', revision });
    this.#did('compaction', `at revision ${revision}`);
  }

  #endLease(lease: LeaseId): void {
    this.#etcd.apply({ kind: 'revoke', lease });
    this.#did('lease end', String(lease));
  }

  #did(event: WorldEvent, detail: string): void {
    this.#note(event, () => detail);
  }
}

/** Simulates a keyed hash: the same text has the same tag, and one tag says nothing about another. */
function secretTags(random: Random): (text: string) => string {
  const tags = new Map<string, string>();
  return (text) => {
    const tag = tags.get(text) ?? random.bits().toString(16);
    tags.set(text, tag);
    return tag;
  };
}
