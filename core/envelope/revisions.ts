/**
 * What the revision of a reply proves. Raft trusts its disks, so a node with an older copy of its disk can help to
 * elect a leader that lacks committed writes. The other nodes cannot tell, but a proxy or a client has seen more.
 *
 * A linearizable read sees all that was committed before it was sent. So an older answer shows the loss, without a
 * clock. A false alarm would be an outage, so nothing else is evidence:
 *
 * - A retried write gets its stored answer, with its old revision.
 * - The later messages of a range have the revision of its first message, also at another node.
 * - A slow answer may be older than what the caller has seen since it sent the read.
 * - A node whose state has diverged has revisions of its own, so both copies of `lost-writes.ts` need a second node.
 * - A wiped or restored cluster has revisions of its own. It has another id, or another origin.
 *
 * The weakness: new writes raise the revision again. If they do so before any read, the loss goes unnoticed.
 */
import { RequestKind, type Reply } from './frames.js';
import type { StoredPosition } from './outgoing-calls.js';

/** Whether this reply must reach each revision that was committed when its request was sent from `position`. */
export const mustBeCurrent = (kind: number, position: StoredPosition, reply: Reply): boolean =>
  kind === RequestKind.read && reply.number === 0 && position === undefined;
