/**
 * The steady traffic writes and reads the keys `demo/0` to `demo/9` through the proxy, so that a failover has requests
 * to hold. It does not retry, so it counts each failure that an application would see.
 */
import { effect, signal, untracked } from '@preact/signals';
import { LiveSource } from '../sources/live-source.js';
import type { Source } from '../sources/source.js';
import { cursor, isPlaying, isTrafficOn, source } from './store.js';

export const TRAFFIC_PREFIX = 'demo/';
const KEYS = 10;
/** In the playground: one write, and a read for each of two followers. */
const REQUESTS_PER_WRITE = 3;
/**
 * A running cluster gets a whole round of requests each time (server/traffic.ts). The playground runs in slow motion.
 */
const INTERVAL_MS = { live: 1_000, playground: 800 };
/** If a round gets no answer, none of its requests has one. */
const REQUESTS_PER_ROUND = 100;
/** A browser opens six connections to a host. The others must stay free for the status and the user's actions. */
const OPEN_REQUESTS_MAX = 3;

/** The requests to a running cluster since the traffic was switched on. */
export const trafficCounts = signal({ answered: 0, failed: 0 });

async function sendRound({ api }: LiveSource, round: number): Promise<void> {
  const added = await api
    .json<typeof trafficCounts.value>(`traffic/${round}`, { body: {} })
    .catch(() => ({ answered: 0, failed: REQUESTS_PER_ROUND }));
  const { answered, failed } = trafficCounts.value;
  trafficCounts.value = { answered: answered + added.answered, failed: failed + added.failed };
}

async function sendToPlayground(target: Source, number: number): Promise<void> {
  if (!isPlaying.value || cursor.value !== null) return;
  const round = Math.floor(number / REQUESTS_PER_WRITE);
  const [key, value] = [`${TRAFFIC_PREFIX}${round % KEYS}`, String(round)];
  const isWrite = number % REQUESTS_PER_WRITE === 0;
  const via = 'proxy';
  await target.applyAction(isWrite ? { type: 'set', key, value, via } : { type: 'get', key, via });
}

/** Sends requests while `isTrafficOn` is set. Call it once, at startup. */
export function watchTraffic(): void {
  effect(() => {
    const target = source.value;
    if (!isTrafficOn.value || target === null || target.kind === 'recording') return;
    trafficCounts.value = { answered: 0, failed: 0 };
    let [sent, open] = [0, 0];
    const sendNext = (): void => {
      if (open === OPEN_REQUESTS_MAX) return;
      open += 1;
      const sending =
        target instanceof LiveSource ? sendRound(target, sent) : sendToPlayground(target, sent);
      void sending.finally(() => (open -= 1));
      sent += 1;
    };
    untracked(sendNext);
    const timer = setInterval(sendNext, INTERVAL_MS[target.kind]);
    return () => clearInterval(timer);
  });
}
