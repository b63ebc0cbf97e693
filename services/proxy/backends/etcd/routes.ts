/** Where a request goes in front of etcd, and whether it may be sent again. */
import type { Method, Route } from '../../../../core/api/methods.js';
import { decodeViews } from '../../../../core/protobuf/index.js';
import { PutRequest } from '../../../../proto/generated/messages.js';
import { routeOf } from '../../api/upstream.js';
import { decodeTxn } from './transactions.js';

/**
 * `isLax`: the client is logged in, and a member may not check all rights within transactions. Throws a `MalformedMessage` if the
 * route depends on the request, which can't be read.
 */
export function routeOverEtcd(
  method: Method,
  request: Uint8Array,
  isLax: boolean,
): Route | 'sentOnce' {
  const route = method.overEtcd ?? routeOf(method, request);
  return isLax && route === 'write' && escapesChecks(method, request) ? 'sentOnce' : route;
}

/** The first releases that check all rights within transactions (CVE-2026-33343 and CVE-2026-44283). */
const CHECKS_WITHIN: readonly (readonly [minor: number, patch: number])[] = [
  [4, 44],
  [5, 30],
  [6, 11],
];

/** `version`: of etcd, such as `3.5.7`. */
export function checksRightsWithinTransactions(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map(Number);
  const since = CHECKS_WITHIN.find(([of]) => of === minor)?.[1] ?? 0;
  return major > 3 || (minor >= 4 && patch >= since);
}

/** Whether an older etcd would check fewer rights for this write within the transaction that guards it (write-codec.ts). */
function escapesChecks({ name }: Method, request: Uint8Array): boolean {
  if (name === 'Put') return decodeViews(PutRequest, request).prevKv;
  if (name !== 'Txn') return false;
  const { compare, failure } = decodeTxn(request);
  return compare.length + failure.length > 0;
}
