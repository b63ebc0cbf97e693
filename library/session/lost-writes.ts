/**
 * Notices at a node that the cluster has lost writes which this client has seen (core/envelope/revisions.ts). The
 * client then stays away from the nodes until a proxy serves it.
 *
 * A proxy does this check itself, and its restart accepts a loss. So the client believes a proxy: an older answer from
 * there lowers what it expects. Otherwise the accepted loss would raise the alarm again in the next outage.
 */
import { readRevision } from '#core/api/read-revision.js';
import type { Reply, Welcome } from '#core/envelope/frames.js';
import { mustBeCurrent } from '#core/envelope/revisions.js';
import type { KnownRevision, PendingCall } from './pending-call.js';

export class LostWrites {
  #known: KnownRevision | null = null;
  #isFound = false;

  /** The newest revision that the client has seen. It is null while its peer names no cluster. */
  get known(): KnownRevision | null {
    return this.#known;
  }

  get isFound(): boolean {
    return this.#isFound;
  }

  /** Call it for each `Welcome` of the session's peer. */
  learn({ clusterId, origin = 0 }: Welcome): void {
    const cluster = `${clusterId}/${origin}`;
    if (cluster === this.#known?.cluster) return;
    this.#known = origin === 0 ? null : { cluster, revision: 0 };
    this.#isFound = false;
  }

  /** Records a successful reply. If that proves a loss, it returns the message for the caller, and otherwise null. */
  record(call: PendingCall, reply: Reply, isAtLastResort: boolean): string | null {
    const [known, before] = [this.#known, call.knownRevision];
    // A late reply may come from the cluster that the proxy had before. A watch ends by itself if its past is gone.
    if (known === null || before?.cluster !== known.cluster || call.isWatch) return null;
    const revision = readRevision(reply, /* isWatch */ false);
    if (revision === null) return null;

    const isOlder = revision < before.revision;
    if (revision > known.revision || (isOlder && !isAtLastResort))
      this.#known = { cluster: known.cluster, revision };
    this.#isFound = isOlder && isAtLastResort && mustBeCurrent(call.kind, call.position, reply);
    return this.#isFound
      ? `the cluster has lost writes: it answered at revision ${revision} after it had committed revision ${before.revision}, ` +
          'so this client waits for a proxy; keep all data directories, and see docs/runbooks.md#writes-lost'
      : null;
  }
}
