/**
 * Resolves host names for all connections. If the name server fails while the hosts are healthy, it returns the
 * address that was reached last.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';

/** Returns all addresses of a name; rejects if it does not resolve. */
export type Lookup = (host: string) => Promise<readonly string[]>;

export interface HostNamesOptions {
  /** Default: the lookup of the operating system, with /etc/hosts and search domains. */
  readonly lookup?: Lookup;
  /** How long a lookup may take before a known address is used instead, ms. */
  readonly patienceMs?: number;
  /** A name does not resolve, and the known `addresses` are used. Called once until the name resolves again. */
  readonly stale?: (host: string, addresses: readonly string[], why: string) => void;
  /** The reached address of each name, from an earlier process that saved the argument of `changed`. */
  readonly remembered?: Readonly<Record<string, string>>;
  /** Called with all reached addresses when one of them changes. */
  readonly changed?: (remembered: Readonly<Record<string, string>>) => void;
}

interface Name {
  /** The addresses from the last successful lookup. */
  resolved: readonly string[];
  /** The address that was reached last; empty: none. */
  reached: string;
  pending: Pending | null;
  isStale: boolean;
}

interface Pending {
  readonly answer: Promise<readonly string[]>;
  /** Resolves `patienceMs` after the start of the lookup. */
  readonly late: Promise<null>;
}

const PATIENCE_MS = 250;
/** More names than a process ever dials: its nodes and proxies. */
const NAMES_MAX = 1_000;

export class HostNames {
  readonly #options: HostNamesOptions;
  readonly #names = new Map<string, Name>();

  constructor(options: HostNamesOptions = {}) {
    this.#options = options;
    for (const [host, address] of Object.entries(options.remembered ?? {})) {
      if (isIP(address) !== 0) this.#nameOf(host).reached = address;
    }
  }

  /**
   * Returns the addresses to try, in order; never empty. Rejects if the name does not resolve and no address is known.
   *
   * Each name has at most one lookup at a time. The system's lookups run in the thread pool that file operations need
   * too, and may take up to half of it. A lookup without an answer blocks its thread for 10 s or more.
   */
  async addressesOf(host: string): Promise<readonly string[]> {
    if (isIP(host) !== 0) return [host];
    const name = this.#nameOf(host);
    const { answer, late } = (name.pending ??= this.#lookUp(host, name));
    const known = [...new Set([name.reached, ...name.resolved])].filter((each) => each !== '');
    if (known.length === 0) return answer;
    let why = 'the name server does not answer';
    const found = await Promise.race([answer, late]).catch((error: unknown) => {
      why = error instanceof Error ? error.message : String(error);
      return null;
    });
    if (found !== null) return found;
    if (!name.isStale) this.#options.stale?.(host, known, why);
    name.isStale = true;
    return known;
  }

  /** Remembers that `address` answered when `host` was dialled. */
  reached(host: string, address: string): void {
    if (isIP(host) !== 0 || isIP(address) === 0) return;
    const name = this.#nameOf(host);
    if (name.reached === address) return;
    name.reached = address;
    const reached = [...this.#names].filter(([, each]) => each.reached !== '');
    this.#options.changed?.(Object.fromEntries(reached.map(([each, at]) => [each, at.reached])));
  }

  #nameOf(host: string): Name {
    let name = this.#names.get(host);
    if (name === undefined) {
      const [oldest] = this.#names.keys();
      if (this.#names.size >= NAMES_MAX && oldest !== undefined) this.#names.delete(oldest);
      name = { resolved: [], reached: '', pending: null, isStale: false };
      this.#names.set(host, name);
    }
    return name;
  }

  #lookUp(host: string, name: Name): Pending {
    const { lookup: lookUp = systemLookup, patienceMs = PATIENCE_MS } = this.#options;
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<null>((resolve) => {
      timer = setTimeout(resolve, patienceMs, null);
    });
    const answer = lookUp(host)
      .then((addresses) => {
        if (addresses.length === 0) throw new Error(`${host} has no address`);
        name.resolved = addresses;
        name.isStale = false;
        return addresses;
      })
      .finally(() => {
        clearTimeout(timer);
        name.pending = null;
      });
    // Avoid an unhandled rejection if nothing awaits the lookup any more.
    answer.catch(() => undefined);
    return { answer, late };
  }
}

async function systemLookup(host: string): Promise<readonly string[]> {
  const found = await lookup(host, { all: true });
  return found.map(({ address }) => address);
}

/** The resolver that this process shares. Connections use it by default. */
export const HOST_NAMES = new HostNames();

/** The text for an error of `addressesOf`. */
export function unresolved(error: unknown): string {
  const why = error instanceof Error ? error.message : String(error);
  return `its name does not resolve (${why}); check the name, and the name server of this host`;
}
