/**
 * Learns the nodes for a client that has made no call yet, so that it survives a proxy that dies before the first one.
 *
 * Programs create a client where no cluster is wanted, as in a build or a unit test. So this only greets and hangs up:
 * it sends no login, reports no error, and teaches the session nothing but `Addresses`. Its timers do not keep the
 * process alive, and its connection does so for a second at most.
 */
import type { Welcome } from '#core/envelope/frames.js';
import type { Addresses } from './session/addresses.js';
import type { Link, Transport } from './transport.js';

const FIRST_PAUSE_MS = 1_000;
const PAUSE_MS_MAX = 15_000;
const ATTEMPT_MS_MAX = 1_000;

export class EarlyGreeting {
  readonly #addresses: Addresses;
  readonly #transport: Transport;
  #attempts = 0;
  #link: Link | null = null;
  #clearTimer: (() => void) | undefined;

  constructor(addresses: Addresses, transport: Transport) {
    this.#addresses = addresses;
    this.#transport = transport;
    this.#pause();
  }

  stop(): void {
    this.#clearTimer?.();
    this.#link?.close();
    this.#link = null;
  }

  #pause(): void {
    this.stop();
    const rounds = Math.floor(this.#attempts / this.#addresses.endpoints.length);
    const pauseMs = Math.min(PAUSE_MS_MAX, FIRST_PAUSE_MS * 2 ** rounds);
    this.#clearTimer = this.#transport.startBackgroundTimer?.(pauseMs, () => this.#dial());
  }

  #dial(): void {
    const { endpoints } = this.#addresses;
    const address = endpoints[this.#attempts++ % endpoints.length] ?? '';
    this.#clearTimer = this.#transport.startBackgroundTimer?.(ATTEMPT_MS_MAX, () => this.#pause());
    this.#link = this.#transport.dial(address, {
      connected: (welcome) => this.#learn(address, welcome),
      lost: () => this.#pause(),
      replies: () => undefined,
    });
  }

  #learn(address: string, welcome: Welcome): void {
    this.#addresses.learn(address, welcome);
    // A proxy that has just started reports the origin 0, and a node behind the proxies cannot vouch for the others.
    if (welcome.origin !== 0 && this.#addresses.endpoints.includes(address)) this.stop();
    else this.#pause();
  }
}
