/**
 * Defines the three requests that `relevo probe` needs, so that it can test both back ends. This file implements them
 * with the client library, and `etcd-store.ts` with etcd's API.
 */
import type { KeyState } from './core/events.js';
import type { RelevoClient } from '../../index.js';

export interface CallLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** All requests reject with a `RelevoError`. */
export interface ProbeStore {
  /** The command with which a user deletes keys of this store. */
  readonly command: string;
  put(key: string, value: string, limits: CallLimits): Promise<unknown>;
  /** Reads all keys with the prefix, linearizably. */
  read(prefix: string, limits: CallLimits): Promise<ReadonlyMap<string, KeyState>>;
  remove(prefix: string, limits: CallLimits): Promise<unknown>;
  close(): void;
}

export function libraryStore(client: RelevoClient, command: string): ProbeStore {
  return {
    command,
    put: (key, value, limits) => client.put(key, value, limits),
    read: async (prefix, limits) => {
      const { pairs } = await client.range({ prefix }, limits);
      return new Map(
        pairs.map(({ keyText, text, version }) => [keyText ?? '', { version, value: text }]),
      );
    },
    remove: (prefix, limits) => client.delete({ prefix }, limits),
    // The client belongs to the command line, which closes it.
    close: () => undefined,
  };
}
