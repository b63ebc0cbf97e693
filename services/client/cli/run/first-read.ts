/** Finds the settings with which `relevo run` starts: in the cluster, or in its cache. */
import { toClientOptions } from '#library/configuration.js';
import { timeoutUntil } from '#library/durations.js';
import { Relevo, RelevoError, type RelevoClient } from '#library/index.js';
import type { Snapshot, Source } from '#library/settings/layers.js';
import type { Invocation } from '../invocation.js';
import type { Cached } from './cache.js';
import { readPermitted, requireRights, type Need } from './rights.js';

/** With a cache, the start waits this long for the cluster, unless the user sets a timeout. It outlasts a failover. */
const CACHE_AFTER_MS = 5_000;

export interface FirstRead {
  /** It connects when the cluster is back. */
  readonly client: RelevoClient;
  /** The error if the cluster cannot be reached, and the cache must serve. */
  readonly snapshot: Snapshot | RelevoError;
  readonly clusterId: string | null;
}

export const isRefusal = (error: unknown): boolean =>
  error instanceof RelevoError && error.outcome === 'refused';

/** Also checks `needs`, unless the cluster cannot be reached. A refusal is no outage, so the cache does not help. */
export async function readFirst(
  invocation: Invocation,
  sources: readonly Source[],
  needs: readonly Need[],
  cached: Cached | null,
): Promise<FirstRead> {
  const { settings } = invocation;
  const read = async (client: RelevoClient, timeoutMs: number): Promise<Snapshot> => {
    const options = { ...invocation.readOptions(), timeoutMs };
    const snapshot = await readPermitted(client, sources, options, needs);
    await requireRights(client, needs);
    return snapshot;
  };
  if (cached === null) {
    const client = await invocation.client();
    return {
      client,
      snapshot: await read(client, settings.timeoutMs),
      clusterId: settings.clusterId,
    };
  }

  // While the cluster of the working directory is stopped, another one may have its port.
  const clusterId =
    settings.unreachableReason === null ? settings.clusterId : (cached.clusterId ?? 'unknown');
  // The invocation has no client without a connection, so a start with a cache has its own.
  const options = { ...toClientOptions({ ...settings, clusterId }), name: 'relevo' };
  const timeoutMs = settings.isTimeoutGiven ? settings.timeoutMs : CACHE_AFTER_MS;
  const endsAt = performance.now() + timeoutMs;
  let client: Relevo | undefined;
  try {
    // If several endpoints all reject our certificate, only `connect` says so. A call would just time out.
    client = await Relevo.connect(settings.endpoints, { ...options, timeoutMs });
    return { client, snapshot: await read(client, timeoutUntil(endsAt)), clusterId };
  } catch (error) {
    if (error instanceof RelevoError && !isRefusal(error))
      return {
        client: client ?? new Relevo(settings.endpoints, options),
        snapshot: error,
        clusterId,
      };
    await client?.close(0);
    throw error;
  }
}
