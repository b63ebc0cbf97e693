/**
 * Resolves host names for all outgoing connections. If the name server fails or is slow, `HostNames` returns the
 * addresses that it knows from before. So an outage of DNS does not stop a cluster whose hosts are healthy.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';

/** Returns all addresses of a name; rejects if it does not resolve. */
export type Lookup = (host: string) => Promise<readonly string[]>;

export interface HostNamesOptions {
  /** The default is the lookup of the operating system, with /etc/hosts and search domains. */
  readonly lookup?: Lookup;
  /** How long a lookup may take before a known address is used instead. */
  readonly lookupTimeoutMs?: number;
  /**
   * Reports that a name does not resolve, and that the known `addresses` are used. This callback runs once for each
   * outage.
   */
  readonly stale?: (host: string, addresses: readonly string[], reason: string) => void;
  /** The last working address of each name, from an earlier process that saved the argument of `changed`. */
  readonly remembered?: Readonly<Record<string, string>>;
  /** Receives the last working address of every name when one of these addresses changes. */
  readonly changed?: (remembered: Readonly<Record<string, string>>) => void;
}

interface CacheEntry {
  /** The addresses from the last successful lookup. */
  resolved: readonly string[];
  /** The last address that accepted a connection, or '' if none has yet. */
  reached: string;
  pending: PendingLookup | null;
  hasReportedStale: boolean;
}

interface PendingLookup {
  readonly answer: Promise<readonly string[]>;
  /** Resolves `lookupTimeoutMs` after the start of the lookup. */
  readonly timeout: Promise<null>;
}

const LOOKUP_TIMEOUT_MS = 250;
/** The size of the cache. It is far above the number of nodes and proxies that a process dials. */
const NAMES_MAX = 1_000;

export class HostNames {
  readonly #options: HostNamesOptions;
  readonly #cache = new Map<string, CacheEntry>();

  constructor(options: HostNamesOptions = {}) {
    this.#options = options;
    for (const [host, address] of Object.entries(options.remembered ?? {})) {
      if (isIP(address) !== 0) this.#getOrAddEntry(host).reached = address;
    }
  }

  /**
   * Returns the addresses to try, in order. The list is never empty. Rejects if the name does not resolve and
   * no address is known.
   *
   * Each name has at most one lookup at a time. The system's lookups run in the thread pool that file operations need
   * too, and may occupy half of its threads. A lookup without an answer blocks its thread for 10 s or more.
   */
  async addressesOf(host: string): Promise<readonly string[]> {
    if (isIP(host) !== 0) return [host];
    const entry = this.#getOrAddEntry(host);
    const { answer, timeout } = (entry.pending ??= this.#lookUp(host, entry));
    const known = [...new Set([entry.reached, ...entry.resolved])].filter((each) => each !== '');
    if (known.length === 0) return answer;
    let reason = 'the name server does not answer';
    const resolved = await Promise.race([answer, timeout]).catch((error: unknown) => {
      reason = error instanceof Error ? error.message : String(error);
      return null;
    });
    if (resolved !== null) return resolved;
    if (!entry.hasReportedStale) this.#options.stale?.(host, known, reason);
    entry.hasReportedStale = true;
    return known;
  }

  /** Remembers that `address` answered when `host` was dialled. */
  reached(host: string, address: string): void {
    if (isIP(host) !== 0 || isIP(address) === 0) return;
    const entry = this.#getOrAddEntry(host);
    if (entry.reached === address) return;
    entry.reached = address;
    const remembered = [...this.#cache]
      .map(([name, { reached }]) => [name, reached] as const)
      .filter(([, reached]) => reached !== '');
    this.#options.changed?.(Object.fromEntries(remembered));
  }

  #getOrAddEntry(host: string): CacheEntry {
    let entry = this.#cache.get(host);
    if (entry === undefined) {
      const [oldest] = this.#cache.keys();
      if (this.#cache.size >= NAMES_MAX && oldest !== undefined) this.#cache.delete(oldest);
      entry = { resolved: [], reached: '', pending: null, hasReportedStale: false };
      this.#cache.set(host, entry);
    }
    return entry;
  }

  #lookUp(host: string, entry: CacheEntry): PendingLookup {
    const { lookup: lookUp = systemLookup, lookupTimeoutMs = LOOKUP_TIMEOUT_MS } = this.#options;
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<null>((resolve) => {
      timer = setTimeout(resolve, lookupTimeoutMs, null);
    });
    const answer = lookUp(host)
      .then((addresses) => {
        if (addresses.length === 0) throw new Error(`${host} has no address`);
        entry.resolved = addresses;
        entry.hasReportedStale = false;
        return addresses;
      })
      .finally(() => {
        clearTimeout(timer);
        entry.pending = null;
      });
    // Avoid an unhandled rejection if nothing awaits the lookup any more.
    answer.catch(() => undefined);
    return { answer, timeout };
  }
}

async function systemLookup(host: string): Promise<readonly string[]> {
  const resolved = await lookup(host, { all: true });
  return resolved.map(({ address }) => address);
}

/** The resolver that this process shares. Connections use it by default. */
export const HOST_NAMES = new HostNames();

export function explainLookupError(error: unknown): string {
  const reason = error instanceof Error ? error.message : String(error);
  return `its name does not resolve (${reason}); check the name, and the name server of this host`;
}
