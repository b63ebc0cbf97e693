/**
 * The name resolution of one client. A name may have an address for each of several proxies, and a proxy that is cut
 * off still accepts connections. So each new connection begins at the address after the last one that answered.
 */
import { isIP } from 'node:net';
import { HOST_NAMES, HostNames } from './host-names.js';

export class RotatingNames extends HostNames {
  /** While this is false, a new connection begins at the address that answered last. */
  rotates = true;
  readonly #shared: HostNames;
  readonly #lastReached = new Map<string, string>();

  constructor(shared: HostNames = HOST_NAMES) {
    super();
    this.#shared = shared;
  }

  override async addressesOf(host: string): Promise<readonly string[]> {
    const all = await this.#shared.addressesOf(host);
    const last = this.#lastReached.get(host) ?? '';
    if (!all.includes(last)) return all;

    // An address of the other family usually leads to the same host. A name server may change the order at each lookup.
    const family = all.filter((address) => isIP(address) === isIP(last)).sort();
    const start = family.indexOf(last) + Number(this.rotates);
    return [...new Set([...family.slice(start), ...family.slice(0, start), ...all])];
  }

  override reached(host: string, address: string): void {
    this.#lastReached.set(host, address);
    this.#shared.reached(host, address);
  }
}
