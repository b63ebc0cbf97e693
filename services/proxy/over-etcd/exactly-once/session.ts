/**
 * Deduplicates the writes of one session in front of etcd. When the router retries a write under the same sequence
 * number, the write's `Exchange` continues where it was, or returns its stored result. This is pure code, which
 * ../../process/over-etcd/write-sessions.ts and the simulator run. records.ts explains why it is safe.
 */
import { check } from '#core/invariants/checks.js';
import { Exchange } from './exchange.js';
import { chooseProtocol } from './protocols.js';
import { Records } from './records.js';
import {
  UNKNOWN,
  type EtcdCall,
  type Member,
  type WritePorts,
  type Reply,
  type WriteResult,
} from './types.js';

export interface NumberedCall {
  readonly sequence: number;
  /** The client no longer waits for any write with a lower sequence number. */
  readonly lowestAwaited: number;
  readonly call: EtcdCall;
}

/** The sequence number belongs to another user or another request. Nothing was sent. */
const NUMBER_TAKEN = { type: 'number-taken' } as const;

export type SessionResult = WriteResult | typeof NUMBER_TAKEN;

export class ExactlyOnceSession {
  readonly #ports: WritePorts;
  readonly #records: Records | null;
  /** The writes by sequence number, until the client has acknowledged their results. */
  readonly #writes = new Map<number, { readonly call: EtcdCall; readonly exchange: Exchange }>();
  #lowestAwaited = 0;

  /**
   * A *record* is a key in etcd that shows whether a write was applied. `firstRecordRevision` is the revision that
   * created the first record. It is 0 if etcd refused to create that record, and writes to keys are then never retried.
   */
  constructor(firstRecordRevision: number, ports: WritePorts) {
    this.#ports = ports;
    this.#records = firstRecordRevision > 0 ? new Records(ports, firstRecordRevision) : null;
  }

  /** Sends or retries a write at this member. Calls `reply` once, perhaps before it returns. */
  write(numbered: NumberedCall, member: Member, reply: Reply<SessionResult>): void {
    const { sequence, lowestAwaited, call } = numbered;
    this.#forgetBelow(lowestAwaited);
    const existing = this.#writes.get(sequence);
    // The router may retry a write that its client has abandoned. That retry must not run as a new write.
    if (sequence < this.#lowestAwaited) reply(UNKNOWN);
    else if (existing === undefined) this.#createExchange(sequence, call).send(member, reply);
    else if (isSameCall(existing.call, call)) existing.exchange.send(member, reply);
    else reply(NUMBER_TAKEN);
  }

  checkInvariants(): void {
    const [oldest = Infinity] = this.#writes.keys();
    check('a session forgets the writes that nobody awaits', oldest >= this.#lowestAwaited);
  }

  checkAtRest(): void {
    for (const { exchange } of this.#writes.values()) exchange.checkAtRest();
    this.#records?.checkAtRest();
  }

  #createExchange(sequence: number, call: EtcdCall): Exchange {
    const exchange = new Exchange(chooseProtocol(call, this.#records, this.#ports));
    this.#writes.set(sequence, { call, exchange });
    return exchange;
  }

  #forgetBelow(lowestAwaited: number): void {
    this.#lowestAwaited = Math.max(this.#lowestAwaited, lowestAwaited);
    for (const [sequence, { exchange }] of this.#writes) {
      if (sequence >= this.#lowestAwaited) break;
      this.#writes.delete(sequence);
      exchange.end();
    }
  }
}

function isSameCall(a: EtcdCall, b: EtcdCall): boolean {
  return (
    a.method === b.method &&
    a.token === b.token &&
    a.message.length === b.message.length &&
    a.message.every((byte, index) => byte === b.message[index])
  );
}
