/** The types of requests, by the nodes that may answer them. */
import { RequestKind } from '../../../../core/session/frames.js';

/**
 * Where a request goes: `write` to the leader, `read` and `watch` to followers, `stale` to any node. In the order of service.
 */
export const REQUEST_TYPES = ['write', 'read', 'stale', 'watch'] as const;
export type RequestType = (typeof REQUEST_TYPES)[number];

/** The type for this kind of request; null if the kind is unknown. Requests about sessions, leases and logins count as writes. */
export function typeOf(kind: number): RequestType | null {
  switch (kind) {
    case RequestKind.read:
      return 'read';
    case RequestKind.staleRead:
      return 'stale';
    case RequestKind.watch:
      return 'watch';
    case RequestKind.write:
    case RequestKind.openSession:
    case RequestKind.keepAlive:
    case RequestKind.closeSession:
    case RequestKind.leaderRead:
    case RequestKind.login:
      return 'write';
    default:
      return null;
  }
}

/** Whether the request can be carried out any number of times without harm. If it gets no answer, it is "not done". */
export function isSafeToRetry(kind: number): boolean {
  switch (kind) {
    case RequestKind.read:
    case RequestKind.staleRead:
    case RequestKind.keepAlive:
    case RequestKind.leaderRead:
    case RequestKind.login:
    case RequestKind.watch:
      return true;
    default:
      return false;
  }
}
