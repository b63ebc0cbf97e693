/**
 * Sends one round of the dashboard's steady traffic. A browser can keep only a few requests open, so it could not fill
 * the queue by itself. The requests take the same way through the router as those of etcd's clients.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { METHODS } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import type { ApiCall } from '#services/proxy/process/api/handler.js';
import { OpenCall } from '#services/proxy/process/api/open-call.js';
import { createEnvelope, type Upstream } from '#services/proxy/process/api/upstream.js';

const KEYS = 10;
/** A round takes a second, so a busy browser leaves few gaps. It asks for each round (src/state/traffic.ts). */
const ROUND = { requests: 100, intervalMs: 10 };
const REQUESTS_PER_WRITE = 20;
/** A round must end before the HTTP server closes the browser's connection (server.ts). */
const TIMEOUT_MS = 20_000;

/**
 * Writes and reads keys below `demo/`. `round` counts from 0. No request waits for an earlier one, and none is retried.
 */
export async function sendRound(
  upstream: Upstream,
  caller: ApiCall['caller'],
  round: number,
): Promise<{ answered: number; failed: number }> {
  const { Put, Range } = METHODS;
  const replies = Array.from({ length: ROUND.requests }, async (_, sent) => {
    await sleep(sent * ROUND.intervalMs);
    const write = Math.floor((round * ROUND.requests + sent) / REQUESTS_PER_WRITE);
    const [key, value] = [Buffer.from(`demo/${write % KEYS}`), Buffer.from(String(write))];
    const request =
      sent % REQUESTS_PER_WRITE === 0
        ? createEnvelope(Put, 'write', encode(Put.request, { key, value }))
        : createEnvelope(Range, 'read', encode(Range.request, { key }));
    await upstream.send(request, new OpenCall(caller, Date.now() + TIMEOUT_MS, []));
  });
  const outcomes = await Promise.allSettled(replies);
  const answered = outcomes.filter(({ status }) => status === 'fulfilled').length;
  return { answered, failed: ROUND.requests - answered };
}
