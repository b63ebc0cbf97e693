/**
 * The writes of one session of the proxy in front of etcd, by their sequence numbers. A deterministic state machine without I/O:
 * README.md is its contract.
 */
import { Exchange } from './exchange.js';
import { protocolFor } from './protocols.js';
import { Records } from './records.js';
import {
  UNKNOWN,
  type EtcdCall,
  type Member,
  type OncePorts,
  type Reply,
  type WriteResult,
} from './types.js';

type Write = Exchange<WriteResult>;

export interface NumberedCall {
  readonly sequence: number;
  /** Nobody needs the answers of lower sequence numbers any more. */
  readonly lowestAwaited: number;
  readonly call: EtcdCall;
}

/** The sequence number belongs to another user or another request. Nothing was sent. */
const NUMBER_TAKEN = { type: 'number-taken' } as const;

export type SessionResult = WriteResult | typeof NUMBER_TAKEN;

export class OnceSession {
  readonly #ports: OncePorts;
  readonly #records: Records | null;
  /** By sequence number, until the client has the answer. */
  readonly #writes = new Map<number, { readonly call: EtcdCall; readonly write: Write }>();
  #lowestAwaited = 0;

  /**
   * `created` is the revision at which record 1 was created. It is 0 if etcd refuses the records. Writes to
   * keys are then never retried.
   */
  constructor(created: number, ports: OncePorts) {
    this.#ports = ports;
    this.#records = created > 0 ? new Records(ports, created) : null;
  }

  /** Sends a write to this member, also again. Calls `reply` once, perhaps before it returns. */
  write(numbered: NumberedCall, member: Member, reply: Reply<SessionResult>): void {
    const { sequence, lowestAwaited, call } = numbered;
    this.#forgetBelow(lowestAwaited);
    const known = this.#writes.get(sequence);
    // The router may still send a write again that its client has given up. It must not count as a new one.
    if (sequence < this.#lowestAwaited) reply(UNKNOWN);
    else if (known === undefined) this.#begin(sequence, call).send(member, reply);
    else if (isSame(known.call, call)) known.write.send(member, reply);
    else reply(NUMBER_TAKEN);
  }

  #begin(sequence: number, call: EtcdCall): Write {
    const write = new Exchange<WriteResult>(protocolFor(call, this.#records, this.#ports));
    this.#writes.set(sequence, { call, write });
    return write;
  }

  #forgetBelow(lowestAwaited: number): void {
    this.#lowestAwaited = Math.max(this.#lowestAwaited, lowestAwaited);
    for (const [sequence, { write }] of this.#writes) {
      if (sequence >= this.#lowestAwaited) break;
      this.#writes.delete(sequence);
      write.end();
    }
  }
}

function isSame(one: EtcdCall, other: EtcdCall): boolean {
  return (
    one.method === other.method &&
    one.token === other.token &&
    one.message.length === other.message.length &&
    one.message.every((byte, at) => byte === other.message[at])
  );
}
