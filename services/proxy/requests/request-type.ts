/**
 * Sorts the many kinds of requests of the envelope protocol into four types, by the nodes that may answer them. The
 * router routes and queues requests by these types.
 */
import { RequestKind, type Request } from '#core/envelope/frames.js';

/**
 * A `write` goes to the leader. A linearizable `read` and a `watch` go to a follower. A `stale` read goes to any node.
 * The election queue serves the types in this order.
 */
export const REQUEST_TYPES = ['write', 'read', 'stale', 'watch'] as const;
export type RequestType = (typeof REQUEST_TYPES)[number];

/**
 * Returns the type for a `RequestKind`. Everything that needs the leader counts as a write. Returns null for kinds that
 * are not routed, such as a ping.
 */
export function classifyRequest(kind: number): RequestType | null {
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

const IDEMPOTENT_KINDS: ReadonlySet<number> = new Set([
  RequestKind.read,
  RequestKind.staleRead,
  RequestKind.keepAlive,
  RequestKind.leaderRead,
  RequestKind.login,
  RequestKind.watch,
]);

/** Whether the request does no harm if it is executed several times. */
export const isIdempotent = ({ kind }: Request): boolean => IDEMPOTENT_KINDS.has(kind);
