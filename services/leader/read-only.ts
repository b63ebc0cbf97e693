/**
 * Keeps a read-only cluster closed (`relevo read-only on`). The state is an alarm in the store, but the store does not
 * enforce it, because a log entry never changes its meaning. Instead, no leader proposes a change of keys, leases or
 * users after the entry that closes the cluster.
 *
 * So the leader must know the state at the end of its log. It does not know it while the log has an unapplied change
 * of the state, because the store may still refuse that change. Writes wait for that moment, and nothing expires.
 */
import type { Request } from '#core/envelope/frames.js';
import { isCommand, type Store, type Write } from '#core/kv/index.js';
import type { RaftView } from '#core/raft/index.js';
import { auditWrite } from '#services/replica/audit.js';
import type { Ports } from '#services/replica/ports.js';
import type { Replies, WriteSource } from '#services/replica/replies.js';
import { findInherited } from './inherited-entries.js';
import type { Proposals } from './proposals.js';
import type { Writes } from './writes.js';

interface ReadOnlyDependencies {
  readonly ports: Ports;
  readonly raft: RaftView;
  readonly replies: Replies;
  readonly applier: { readonly store: Store };
  readonly proposals: Pick<Proposals, 'hasReadOnlyChange'>;
  readonly writes: Pick<Writes, 'postpone'>;
}

const CLOSED = 'the cluster is read-only; wait, or open it for writes with: relevo read-only off';

export class ReadOnly {
  readonly #dependencies: ReadOnlyDependencies;
  /** The entries of earlier leaders may change the state, up to this log index. */
  readonly #inheritedUpToIndex: number;

  constructor(dependencies: ReadOnlyDependencies) {
    const { raft, applier } = dependencies;
    this.#dependencies = dependencies;
    this.#inheritedUpToIndex = findInherited(raft, applier.store.appliedIndex, (body) =>
      isCommand(body, 'alarm'),
    );
  }

  /** Whether the cluster is certainly open at the end of this leader's log. Only then may keys and leases expire. */
  get isOpen(): boolean {
    return this.#isKnown && !this.#dependencies.applier.store.isReadOnly;
  }

  get #isKnown(): boolean {
    const { applier, proposals } = this.#dependencies;
    return !proposals.hasReadOnlyChange && applier.store.appliedIndex >= this.#inheritedUpToIndex;
  }

  /**
   * Returns whether the write may go on to the log. Otherwise this method has answered it, or lets it wait. Unless the
   * cluster `isOpen`, the leader must have applied the entries of earlier terms.
   */
  admit(source: WriteSource, request: Request, write: Write, now: number): boolean {
    const { ports, replies, applier, writes } = this.#dependencies;
    const { kind } = write.operation;
    if (this.isOpen || kind === 'alarm' || kind === 'change-member') return true;

    if (!this.#isKnown) {
      writes.postpone(source, request, now);
      return false;
    }

    // No earlier attempt is on its way to the store, so the session knows whether one was applied.
    const answer = applier.store.answerUnlessNew(write);
    if (answer === null) {
      replies.notDone(source, 'read-only', CLOSED);
      return false;
    }
    const refusal = answer.kind === 'refused' ? answer : null;
    auditWrite(ports, write, request.caller?.address, refusal, /* isRepeat */ true);
    replies.applied(source, write, answer);
    return false;
  }
}
