/** Limits the memory for the events of watches that clients have not read. Ranges have their own, so they never end a watch. */
import type { UnreadLimit } from '../core/index.js';

const BYTES_MAX = 64 * 1024 * 1024;
/** The limit for one address, so that clients that read slowly do not block the others. */
const ADDRESS_BYTES_MAX = BYTES_MAX / 2;

export class UnreadEvents implements UnreadLimit {
  readonly #byAddress = new Map<string, number>();
  #bytes = 0;

  /** True while clients that read nothing should lose their streams. */
  get isShort(): boolean {
    return this.#bytes > BYTES_MAX / 4;
  }

  problem(bytes: number, address: string): string | null {
    const own = this.#byAddress.get(address) ?? 0;
    if (own > 0 && own + bytes > ADDRESS_BYTES_MAX) {
      return (
        `clients at ${address} have not read ${own} bytes of their answers, and the limit is ` +
        `${ADDRESS_BYTES_MAX}; read answers when they arrive, or request less data at a time`
      );
    }
    if (this.#bytes > 0 && this.#bytes + bytes > BYTES_MAX) {
      return `this proxy has ${this.#bytes} bytes of unread answers, and the limit is ${BYTES_MAX}; try again later`;
    }
    return null;
  }

  hold(bytes: number, address: string): void {
    this.#bytes += bytes;
    const own = (this.#byAddress.get(address) ?? 0) + bytes;
    if (own > 0) this.#byAddress.set(address, own);
    else this.#byAddress.delete(address);
  }

  release(bytes: number, address: string): void {
    this.hold(-bytes, address);
  }
}
