/**
 * gRPC between a client of etcd's API and a proxy. Each call has a stream of its own; the client
 * cancels it by closing that.
 */
import type { MethodName } from '#core/api/methods.js';
import type { Failure } from '#services/proxy/api/index.js';

export type CallMessage =
  /** The greeting. `token` empty: there is no login. */
  | { readonly type: 'call'; readonly method: MethodName; readonly token: string }
  /** An encoded request or response. */
  | { readonly type: 'call-data'; readonly data: Uint8Array }
  /** The client has read one response. */
  | { readonly type: 'call-read' }
  /** From the proxy: the status. From the client: it sends no further request. */
  | { readonly type: 'call-end'; readonly failure: Failure | null };

/** Small, so that ordinary revisions are sent in fragments, and idle watches get their progress. */
export const WATCH_CONFIG = { fragmentBytesMax: 400, progressEveryMs: 1_000 };
