/**
 * Chooses the route of a request in front of etcd, for `EtcdCluster`. A write is normally wrapped in a transaction that
 * makes its retry safe (write-codec.ts). With the route `sentOnce`, the write goes to etcd unchanged, and is never
 * retried.
 */
import type { Method, Route } from '#core/api/methods.js';
import { decodeViews } from '#core/protobuf/index.js';
import { PutRequest } from '#proto/generated/messages.js';
import { findRoute } from '../api/upstream.js';
import { decodeTxn } from './transactions.js';

/**
 * `hasWeakChecks` is true if the client is logged in, and a member may skip checks of rights within transactions
 * (proxy/over-etcd/releases.ts). Throws a `MalformedMessage` if the route depends on a request that can't be decoded.
 */
export function routeOverEtcd(
  method: Method,
  request: Uint8Array,
  hasWeakChecks: boolean,
): Route | 'sentOnce' {
  const route = method.overEtcd ?? findRoute(method, request);
  return hasWeakChecks && route === 'write' && escapesChecks(method, request) ? 'sentOnce' : route;
}

/** Whether an older etcd would skip a permission check if this write were wrapped in a transaction. */
function escapesChecks({ name }: Method, request: Uint8Array): boolean {
  if (name === 'Put') return decodeViews(PutRequest, request).prevKv;
  if (name !== 'Txn') return false;
  const { compare, failure } = decodeTxn(request);
  // Only such a transaction is nested in the wrapper. The operations of any other transaction are copied into the
  // wrapper.
  return compare.length + failure.length > 0;
}
