/**
 * Puts that arrive together, in one transaction with one record. So the cluster has less work than without the proxy, but the puts
 * of a transaction have the same revision.
 */
import { Exchange } from './exchange.js';
import { protocolFor, resultOf } from './protocols.js';
import type { Records, Verdict } from './records.js';
import {
  UNKNOWN,
  type EtcdCall,
  type Member,
  type OncePorts,
  type Reply,
  type Write,
  type WriteResult,
} from './types.js';

/** More operations are too many for etcd, and more bytes too. A larger put is sent alone. */
const PUTS_MAX = 125;
const BYTES_MAX = 1024 * 1024;
/** How many transactions are in flight. The next puts wait, and come together meanwhile. */
const AT_ONCE_MAX = 4;

interface Batch {
  readonly exchange: Exchange<Verdict>;
  /** How many of its puts have not ended. */
  needed: number;
}

interface Put {
  readonly call: EtcdCall;
  /** The requests that came before it had a batch. */
  readonly early: [Member, Reply<WriteResult>][];
  batch: Batch | null;
  /** In the transaction of its batch. */
  place: number;
  /** Set when etcd has refused the batch, for example because another put has an expired lease. */
  alone: Write | null;
  isEnded: boolean;
}

export class PutBatches {
  readonly #records: Records;
  readonly #ports: OncePorts;
  readonly #inFlight = new Set<Batch>();
  #waiting: Put[] = [];
  #isDue = false;

  constructor(records: Records, ports: OncePorts) {
    this.#records = records;
    this.#ports = ports;
  }

  put(call: EtcdCall): Write {
    const put: Put = { call, early: [], batch: null, place: 0, alone: null, isEnded: false };
    return { send: (member, reply) => this.#send(put, member, reply), end: () => this.#end(put) };
  }

  #send(put: Put, member: Member, reply: Reply<WriteResult>): void {
    const { batch } = put;
    if (batch === null) {
      if (put.early.push([member, reply]) === 1) this.#waiting.push(put);
      this.#schedule();
      return;
    }
    this.#inFlight.add(batch);
    batch.exchange.send(member, (verdict) => {
      this.#noteProgress(batch);
      if (verdict.type === 'lost') reply(verdict);
      else if (verdict.type !== 'not-applied') reply(resultOf(verdict, put.place));
      else if (put.isEnded) reply(UNKNOWN);
      else {
        put.alone ??= new Exchange(protocolFor(put.call, this.#records, this.#ports));
        put.alone.send(member, reply);
      }
    });
  }

  #end(put: Put): void {
    put.isEnded = true;
    put.alone?.end();
    for (const [, reply] of put.early.splice(0)) reply(UNKNOWN);
    const { batch } = put;
    if (batch === null || --batch.needed > 0) return;
    batch.exchange.end();
    this.#noteProgress(batch);
  }

  #noteProgress(batch: Batch): void {
    if (!batch.exchange.isInFlight && this.#inFlight.delete(batch)) this.#schedule();
  }

  #schedule(): void {
    if (this.#isDue || this.#inFlight.size >= AT_ONCE_MAX || this.#waiting.length === 0) return;
    this.#isDue = true;
    this.#ports.later(() => {
      this.#isDue = false;
      this.#start(this.#takePuts());
      this.#schedule();
    });
  }

  #start(puts: readonly Put[]): void {
    const [first] = puts;
    if (first === undefined) return;
    const messages = puts.map(({ call }) => call.message);
    const transaction = this.#ports.codec.transaction(first.call.method, messages);
    if (transaction === null) throw new Error(`${puts.length} puts are too many for a batch`);
    const exchange = new Exchange<Verdict>(this.#records.apply(transaction, first.call.token));
    const batch = { exchange, needed: puts.length };
    for (const [place, put] of puts.entries()) {
      put.batch = batch;
      put.place = place;
      for (const [member, reply] of put.early.splice(0)) this.#send(put, member, reply);
    }
  }

  /** Takes the puts of one user, and each key only once, as etcd demands it. */
  #takePuts(): Put[] {
    const waiting = this.#waiting.filter(({ isEnded }) => !isEnded);
    const [first] = waiting;
    const keys = new Set<string>();
    const taken: Put[] = [];
    let bytes = 0;
    this.#waiting = [];
    for (const put of waiting) {
      const { token, message } = put.call;
      const key = this.#ports.codec.keyOf(message);
      const hasRoom = taken.length < PUTS_MAX && bytes + message.length <= BYTES_MAX;
      const fits = put === first || (hasRoom && token === first?.call.token && !keys.has(key));
      (fits ? taken : this.#waiting).push(put);
      if (fits) bytes += message.length;
      // Puts of the same key keep their order.
      keys.add(key);
    }
    return taken;
  }
}
