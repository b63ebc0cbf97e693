/**
 * Notices at a node that the cluster has lost writes which this client has seen (core/envelope/revisions.ts). The
 * client then stays away from the nodes until a proxy serves it.
 *
 * A proxy does this check itself, and its restart accepts a loss. So the client believes a proxy: an older answer from
 * there lowers what it expects. Otherwise the accepted loss would raise the alarm again in the next outage.
 *
 * One node whose state has diverged must not keep the client away from the others:
 * - If it is ahead, its reads alone do not count. A revision counts if the leader or two nodes have shown it.
 * - After an answer that is too old, the client tries the other nodes. Only if none has the revision is it lost.
 */
import { readRevision } from '#core/api/read-revision.js';
import { RequestKind, type Reply, type Welcome } from '#core/envelope/frames.js';
import { mustBeCurrent } from '#core/envelope/revisions.js';
import type { KnownRevision, PendingCall } from './pending-call.js';

const NOTHING_SHOWN = { node: 0, revision: 0 };

export class LostWrites {
  #known: KnownRevision | null = null;
  /** The newest revision that any node has shown, and the id of that node. */
  #newest = NOTHING_SHOWN;
  #peer = { name: '', nodeCount: Infinity };
  /** The names of the nodes whose answer was too old, since the last read that was not. */
  readonly #tooOld = new Set<string>();
  #isFound = false;

  /** The newest revision that the client knows to be committed. It is null while its peer names no cluster. */
  get known(): KnownRevision | null {
    return this.#known;
  }

  get isFound(): boolean {
    return this.#isFound;
  }

  /** Call it for each `Welcome` of the session's peer. */
  learn({ name, clusterId, origin = 0, nodes = '' }: Welcome): void {
    this.#peer = { name, nodeCount: nodes === '' ? Infinity : nodes.split(',').length };
    const cluster = `${clusterId}/${origin}`;
    if (cluster !== this.#known?.cluster)
      this.#reset(origin === 0 ? null : { cluster, revision: 0 });
  }

  /**
   * Records a successful reply. If the client must leave this node, it returns the reason, and otherwise null. The call
   * then fails if `isFound`, and otherwise goes to the next node.
   */
  record(call: PendingCall, reply: Reply, isAtLastResort: boolean): string | null {
    const [known, before] = [this.#known, call.knownRevision];
    // A late reply may come from the cluster that the proxy had before. A watch ends by itself if its past is gone.
    if (known === null || before?.cluster !== known.cluster || call.isWatch) return null;
    const revision = readRevision(reply, /* isWatch */ false);
    if (revision === null) return null;

    const isEvidence = mustBeCurrent(call.kind, call.position, reply);
    this.#isFound = false;
    if (revision >= before.revision) {
      if (isEvidence) this.#tooOld.clear();
      const committed = this.#confirm(call, reply.servedBy, revision);
      if (committed > known.revision) this.#known = { cluster: known.cluster, revision: committed };
    } else if (!isAtLastResort) {
      this.#reset({ cluster: known.cluster, revision });
    } else if (isEvidence) {
      return this.#recordTooOld(revision, before.revision);
    }
    return null;
  }

  /** Returns the revision that this answer of `node` shows to be committed. */
  #confirm({ kind }: PendingCall, node: number, revision: number): number {
    const newest = this.#newest;
    if (revision > newest.revision) this.#newest = { node, revision };
    const isFromLeader =
      kind === RequestKind.write || kind === RequestKind.leaderRead || this.#peer.nodeCount === 1;
    if (isFromLeader) return revision;
    return node === newest.node ? 0 : Math.min(revision, newest.revision);
  }

  /** The search takes the nodes in turn. So when it returns to a node, it has tried all that it can reach. */
  #recordTooOld(revision: number, committed: number): string {
    const { name, nodeCount } = this.#peer;
    const hasReturned = this.#tooOld.has(name) && this.#tooOld.size > 1;
    this.#tooOld.add(name);
    this.#isFound = hasReturned || this.#tooOld.size >= nodeCount;
    return this.#isFound
      ? `the cluster has lost writes: it answered at revision ${revision} after it had committed revision ${committed}, ` +
          'so this client waits for a proxy; keep all data directories, and see docs/runbooks.md#writes-lost'
      : `${name} answered at revision ${revision}, but revision ${committed} is committed`;
  }

  #reset(known: KnownRevision | null): void {
    this.#known = known;
    this.#newest = NOTHING_SHOWN;
    this.#tooOld.clear();
    this.#isFound = false;
  }
}
