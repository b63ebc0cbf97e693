/** Decides where a watch begins, checks its rights for each message, and turns its messages into replies. */
import { concatenate } from '#core/collections/concatenate.js';
import type { ReadEvidence } from '#core/envelope/frames.js';
import { startOf, watchResponse, type Store } from '#core/kv/index.js';
import { encode } from '#core/protobuf/index.js';
import { WatchDetails, WatchResponse } from '#proto/generated/messages.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import type { Replies } from '#services/replica/replies.js';
import type { RequestContext } from '#services/replica/request-context.js';
import { readableIndex } from '../reads/pending-reads.js';
import { encodePosition, positionOfWatch, seenAt } from '../reads/positions.js';
import type { ReadRights } from '../reads/read-rights.js';
import type { WatchMessage, WatchRead } from './watch-feed.js';
import type { Watches } from './watches.js';

/** The units of work for a new watch. These units are charged when the request is parsed, and when the watch begins. */
export const NEW_WATCH_UNITS = 50;

interface WatchDependencies {
  readonly counters: Pick<ReplicaCounters, 'leadersSeen'>;
  readonly replies: Replies;
  readonly rights: ReadRights;
  readonly watches: Watches;
}

export class WatchHandler {
  readonly #dependencies: WatchDependencies;

  constructor(dependencies: WatchDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Says for what a watch waits. Without `minRevision`, it asks the leader like a linearizable read. So it misses
   * nothing that was acknowledged before, and does not begin on a node that has lost the leader.
   *
   * Otherwise it usually waits only for `seen`, the newest revision that its client has seen:
   * 1. The client sees revision 100 on another node, which then fails.
   * 2. The watch resumes here, at revision 90. This node may lag, or the cluster may have been replaced.
   * 3. Without the leader, this node can tell only at revision 100. Then `isFromOtherHistory` compares the histories.
   */
  plan(
    asked: WatchRead,
    minRevision: number,
    { store, completeness }: RequestContext,
  ): { readonly read: WatchRead; readonly asksLeader: boolean } {
    // A node that is still catching up would send old changes as new ones, and check them against old permissions.
    const isComplete = completeness.reason === null && readableIndex(store) > 0;
    if (minRevision <= 0 || !isComplete) return { read: asked, asksLeader: true };

    const { counters, rights } = this.#dependencies;
    const { operation: watch } = asked;
    const from = watch.from ?? startOf(Math.max(store.revision, minRevision) + 1);

    // A new watch does not wait, as in etcd, unless this node has had no leader since its start: its disk may be an
    // older copy.
    const isNewWatch = watch.seen?.seenEpoch === 0;
    const seen = isNewWatch && counters.leadersSeen > 0 ? undefined : watch.seen;
    const read = {
      ...asked,
      operation: { ...watch, from, seen },
      minRevision: seen?.seenRevision ?? 0,
    };

    // Only a permitted caller may wait for a revision. But a node that is behind may lack the login or the grant, so it
    // asks the leader before it refuses.
    const isBehind = read.minRevision > store.revision;
    return { read, asksLeader: isBehind && rights.check(read, store) !== null };
  }

  /** Opens a watch whose wait has ended, and confirms it. With `evidence`, the proxy asks the leader. */
  begin(read: WatchRead, store: Store, now: number, evidence?: ReadEvidence): void {
    const { replies, watches } = this.#dependencies;
    if (replies.open.isCancelled(read)) replies.cancelled(read);
    else this.#reply(watches.add(read, store, now), store, evidence);
  }

  sendDue(store: Store, now: number): void {
    const { replies, rights, watches } = this.#dependencies;
    const isRefused = (read: WatchRead): boolean => rights.check(read, store) !== null;
    for (const message of watches.next(store, now, isRefused)) {
      try {
        this.#send(message, store);
      } catch (error) {
        for (const read of message.reads) {
          watches.cancel(read.connection, read.id);
          replies.crashed(read, error);
        }
      }
    }
  }

  /** Checks the permissions again, because they may have been revoked. All watches of a message have the same user. */
  #send(message: WatchMessage, store: Store): void {
    const { rights, watches } = this.#dependencies;
    const [first] = message.reads;
    const denial = first === undefined ? null : rights.check(first, store);
    if (denial === null) {
      this.#reply(message, store);
      return;
    }

    for (const read of message.reads) {
      watches.cancel(read.connection, read.id);
      rights.refuse(read, denial, store);
    }
  }

  /** Adds the same reply for each watch in `reads`. The message is encoded only once. */
  #reply(
    { reads, newestRevision, result, position }: WatchMessage,
    store: Store,
    evidence?: ReadEvidence,
  ): void {
    const { replies } = this.#dependencies;
    const isFirst = newestRevision !== null;
    if (isFirst) replies.charge(NEW_WATCH_UNITS);
    const response = encode(WatchResponse, watchResponse(result));
    // Concatenated protobuf messages decode as one message, so this appends Relevo's own field to etcd's response.
    const payload = isFirst
      ? concatenate([response, encode(WatchDetails, { newestRevision })])
      : response;
    const encodedPosition =
      position && encodePosition(positionOfWatch(position), seenAt(store, store.revision));
    for (const read of reads) {
      const reply = replies.response(read, payload, true);
      // The messages of a watch are not counted. The number only marks the message that confirms the watch.
      reply.number = isFirst ? 0 : 1;
      reply.evidence = evidence;
      reply.more = encodedPosition !== null;
      if (encodedPosition !== null) reply.position = encodedPosition;
    }
  }
}
