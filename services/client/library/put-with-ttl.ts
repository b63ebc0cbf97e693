/**
 * Implements `put` with the option `ttl`, which takes two writes: a grant and a put. A retry must repeat the put with the
 * same lease, so the request id of an unknown outcome includes the lease, as `session:sequence/lease`.
 */
import { asNotDone, RelevoError } from './error.js';
import type { Leases } from './leases.js';
import { normalizeLeaseId } from './requests.js';
import { withJsonLease } from './results.js';
import type { LeaseId, PutOptions, PutResult } from './types.js';

export async function putWithTtl(
  leases: Leases,
  ttl: number,
  options: PutOptions,
  put: (options: PutOptions) => Promise<PutResult>,
): Promise<PutResult> {
  if (options.lease !== undefined || options.keepLease === true)
    throw new TypeError('a put with a ttl gets a new lease; leave out lease and keepLease');
  const { timeoutMs, signal, once } = options;
  const retry = options.requestId === undefined ? null : parseRetry(options.requestId);
  const grant = () =>
    leases.grant(ttl, { timeoutMs, signal, once }).catch((error: unknown) => {
      throw asNotDone(error, 'the key was not written');
    });
  const { lease } = retry ?? (await grant());
  try {
    const result = await put({ ...options, ttl: undefined, lease, requestId: retry?.requestId });
    return withJsonLease({ ...result, lease });
  } catch (error) {
    // If any attempt may have been applied, the lease must stay: revoking it would delete the key early.
    if (error instanceof RelevoError && error.outcome === 'unknown') {
      const { code, outcome, message, requestId } = error;
      throw new RelevoError(code, outcome, message, requestId && `${requestId}/${lease}`);
    }
    if (retry === null) leases.revoke(lease).catch(() => undefined);
    throw error;
  }
}

function parseRetry(text: string): { requestId: string; lease: LeaseId } {
  const [, requestId, lease] = /^(\d+:\d+)\/(-?\d{1,19})$/.exec(text) ?? [];
  if (requestId === undefined || lease === undefined)
    throw new TypeError('a put with a ttl takes only the requestId from the error of such a put');
  return { requestId, lease: normalizeLeaseId(BigInt(lease)) };
}
