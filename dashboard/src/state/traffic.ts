/**
 * The steady traffic: a client in the browser that writes and reads the keys `demo/0` to `demo/9` through the proxy, so
 * that a failover has requests to hold. It does not retry, so it counts each failure that an application would see.
 */
import { effect, signal } from '@preact/signals';
import { singleKey } from '../data/key-store.js';
import { LiveSource } from '../sources/live-source.js';
import type { Source } from '../sources/source.js';
import { cursor, isPlaying, isTrafficOn, source } from './store.js';

export const TRAFFIC_PREFIX = 'demo/';
const KEYS = 10;
/** One write, and a read for each of two followers. */
const REQUESTS_PER_WRITE = 3;
/** The playground runs in slow motion. */
const INTERVAL_MS = { live: 60, playground: 800 };
/** A browser opens six connections to a host. The others must stay free for the status and the user's actions. */
const OPEN_REQUESTS_MAX = 3;

/** The requests to a running cluster since the traffic was switched on. */
export const trafficCounts = signal({ answered: 0, failed: 0 });

async function send(target: Source, number: number): Promise<void> {
  const round = Math.floor(number / REQUESTS_PER_WRITE);
  const [key, value] = [`${TRAFFIC_PREFIX}${round % KEYS}`, String(round)];
  const isWrite = number % REQUESTS_PER_WRITE === 0;
  if (target instanceof LiveSource) {
    // An action would open a session for each write, and add a line to the proxy's log.
    const request = isWrite
      ? target.store.overwrite(key, value)
      : target.store.range({ ...singleKey(key), limit: 1 });
    const outcome = await request.then(
      () => 'answered' as const,
      () => 'failed' as const,
    );
    trafficCounts.value = { ...trafficCounts.value, [outcome]: trafficCounts.value[outcome] + 1 };
  } else if (isPlaying.value && cursor.value === null) {
    const via = 'proxy';
    await target.applyAction(
      isWrite ? { type: 'set', key, value, via } : { type: 'get', key, via },
    );
  }
}

/** Sends requests while `isTrafficOn` is set. Call it once, at startup. */
export function watchTraffic(): void {
  effect(() => {
    const target = source.value;
    if (!isTrafficOn.value || target === null || target.kind === 'recording') return;
    trafficCounts.value = { answered: 0, failed: 0 };
    let [sent, open] = [0, 0];
    const timer = setInterval(() => {
      if (open === OPEN_REQUESTS_MAX) return;
      open += 1;
      void send(target, sent).finally(() => (open -= 1));
      sent += 1;
    }, INTERVAL_MS[target.kind]);
    return () => clearInterval(timer);
  });
}
