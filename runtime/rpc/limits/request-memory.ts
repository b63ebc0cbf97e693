/**
 * Limits the memory that the requests of one port hold together: bytes that wait for the rest of their message, and decoded
 * messages until their call ends. Above the limit, calls of the client address with the most memory are evicted. So one
 * client cannot lock the others out.
 */
import { unaryError, type UnaryError } from '../errors.js';

/** The default limit. For comparison, 128 calls with etcd's largest request take 192 MiB. */
const REQUEST_MEMORY_BYTES = 512 * 1024 * 1024;

export interface HoldingCall {
  /** The IP address of the client. */
  readonly address: string;
  /** True while the call expects more data from its client. Such calls are evicted before those that wait for the cluster. */
  readonly isUnfinished: boolean;
  /** Ends the call at once with this error. Its memory is already subtracted. */
  evict(error: UnaryError): void;
}

interface AddressUsage {
  bytes: number;
  /** The oldest call is first. */
  readonly bytesByCall: Map<HoldingCall, number>;
}

export class RequestMemory {
  readonly #bytesMax: number;
  readonly #usageByAddress = new Map<string, AddressUsage>();
  #bytes = 0;

  constructor(bytesMax = REQUEST_MEMORY_BYTES) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Sets how many bytes a call holds, which must be 0 at its end. This may evict any call, also this one. */
  set(call: HoldingCall, bytes: number): void {
    this.#record(call, bytes);
    while (this.#bytes > this.#bytesMax) {
      const victim = this.#chooseVictim(call);
      this.#record(victim, 0);
      const message =
        `the requests at this port hold more than ${this.#bytesMax} bytes, and those of your address hold ` +
        'the most; send fewer large requests at a time';
      // The outcome tells the client whether a retry is safe. A complete request may already have been executed.
      const outcome = victim.isUnfinished ? 'not-done' : 'unknown';
      victim.evict(unaryError({ code: 'overloaded', outcome, message }));
    }
  }

  #record(call: HoldingCall, bytes: number): void {
    const usage = this.#usageByAddress.get(call.address) ?? {
      bytes: 0,
      bytesByCall: new Map<HoldingCall, number>(),
    };
    const growth = bytes - (usage.bytesByCall.get(call) ?? 0);
    usage.bytes += growth;
    this.#bytes += growth;
    if (bytes > 0) usage.bytesByCall.set(call, bytes);
    else usage.bytesByCall.delete(call);
    if (usage.bytes > 0) this.#usageByAddress.set(call.address, usage);
    else this.#usageByAddress.delete(call.address);
  }

  /** Chooses a call of the address that holds the most: its oldest unfinished call, or else its oldest call. */
  #chooseVictim(fallback: HoldingCall): HoldingCall {
    const { bytesByCall } = [...this.#usageByAddress.values()].reduce((a, b) =>
      b.bytes > a.bytes ? b : a,
    );
    for (const call of bytesByCall.keys()) if (call.isUnfinished) return call;
    const [oldest = fallback] = bytesByCall.keys();
    return oldest;
  }
}
