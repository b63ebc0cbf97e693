/**
 * Limits the memory that the requests of one port hold together: bytes that wait for the rest of their message, and decoded
 * messages until their call ends. Above the limit, the address that holds the most loses calls. So nobody can keep others out.
 */
import { unaryError, type UnaryError } from '../errors.js';

/** 128 calls with etcd's largest request take 192 MiB. */
export const REQUEST_MEMORY_BYTES = 512 * 1024 * 1024;

/** A call that holds memory. */
export interface Holder {
  /** Of its client, without the port. */
  readonly address: string;
  /** True if it waits for its client, and not for the cluster. Such a call is ended first. */
  readonly isUnfinished: boolean;
  /** It must end now, and drop what it holds. It no longer counts. */
  evict(error: UnaryError): void;
}

interface Share {
  bytes: number;
  /** Oldest first. */
  readonly holders: Map<Holder, number>;
}

export class RequestMemory {
  readonly #bytesMax: number;
  readonly #shares = new Map<string, Share>();
  #bytes = 0;

  constructor(bytesMax = REQUEST_MEMORY_BYTES) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Sets what a call holds; 0 at its end. This may evict any call, also this one. */
  set(holder: Holder, bytes: number): void {
    this.#count(holder, bytes);
    while (this.#bytes > this.#bytesMax) {
      const victim = this.#victim(holder);
      this.#count(victim, 0);
      const message =
        `the requests at this port hold more than ${this.#bytesMax} bytes, and those of your address hold ` +
        'the most; send fewer large requests at a time';
      const outcome = victim.isUnfinished ? 'not-done' : 'unknown';
      victim.evict(unaryError({ code: 'overloaded', outcome, message }));
    }
  }

  #count(holder: Holder, bytes: number): void {
    const share = this.#shares.get(holder.address) ?? {
      bytes: 0,
      holders: new Map<Holder, number>(),
    };
    const growth = bytes - (share.holders.get(holder) ?? 0);
    share.bytes += growth;
    this.#bytes += growth;
    if (bytes > 0) share.holders.set(holder, bytes);
    else share.holders.delete(holder);
    if (share.bytes > 0) this.#shares.set(holder.address, share);
    else this.#shares.delete(holder.address);
  }

  #victim(growing: Holder): Holder {
    const { holders } = [...this.#shares.values()].reduce((a, b) => (b.bytes > a.bytes ? b : a));
    for (const holder of holders.keys()) if (holder.isUnfinished) return holder;
    const [oldest = growing] = holders.keys();
    return oldest;
  }
}
