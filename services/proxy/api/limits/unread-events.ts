/**
 * Counts the memory of the watch events that clients have not read, for all watch streams of a proxy. At the limit, a
 * stream pauses its watches. Ranges have a separate limit, so that large reads never hold up a watch.
 */
import type { UnreadLimit } from '../core/index.js';

const BYTES_MAX = 64 * 1024 * 1024;
/** The limit for one address, so that clients that read slowly do not block the others. */
const ADDRESS_BYTES_MAX = BYTES_MAX / 2;
const SHORTAGE_BYTES = BYTES_MAX / 4;

export class UnreadEvents implements UnreadLimit {
  readonly #byAddress = new Map<string, number>();
  #bytes = 0;

  /** Whether memory is scarce. The server then ends the streams of clients that read nothing. */
  get isScarce(): boolean {
    return this.#bytes > SHORTAGE_BYTES;
  }

  hasRoom(address: string): boolean {
    return this.#bytes < BYTES_MAX && (this.#byAddress.get(address) ?? 0) < ADDRESS_BYTES_MAX;
  }

  hold(bytes: number, address: string): void {
    this.#bytes += bytes;
    const addressBytes = (this.#byAddress.get(address) ?? 0) + bytes;
    if (addressBytes > 0) this.#byAddress.set(address, addressBytes);
    else this.#byAddress.delete(address);
  }

  release(bytes: number, address: string): void {
    this.hold(-bytes, address);
  }
}
