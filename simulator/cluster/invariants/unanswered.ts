/**
 * No process has more unanswered requests than the other side allowed in its Welcome. Otherwise the connection would be
 * closed.
 */
import { WINDOW_REQUESTS } from '#core/api/sizes.js';
import { countsTowardRequestsMax, type Request } from '#core/envelope/frames.js';
import type { Plan } from '../plan.js';
import { PropertyBroken } from './broken.js';

export function requestsMaxOf({ requestsMax }: Plan): number {
  return requestsMax ?? WINDOW_REQUESTS;
}

export function checkUnanswered(plan: Plan, name: string, requests: readonly Request[]): void {
  const awaited = requests.filter(({ kind }) => countsTowardRequestsMax(kind)).length;
  const max = requestsMaxOf(plan);
  if (awaited <= max) return;
  throw new PropertyBroken(
    'unanswered',
    `${name} sends ${awaited} requests, and ${max} are allowed`,
  );
}
