/**
 * While one clock is hours wrong, no key ends early by the true time, each deadline follows the true time, and the node
 * with that clock does not stay the leader.
 *
 * Two nodes that have both just started cannot tell which clock is wrong. So the check excuses a term of the wrong node
 * in which no other node has seen a complete cluster since its start. It suits worlds whose network has no partitions.
 */
import { deadlineOf, isDeadline } from '#core/api/reserved.js';
import { decodeCommand, NO_LEASE, startOf } from '#core/kv/index.js';
import type { Entry } from '#core/raft/index.js';
import { START_MS, type WallClock } from '../node/wall-clock.js';
import type { ReferenceStore } from '../oracle/index.js';
import type { Replica } from '../state-machines.js';
import { PropertyBroken } from './broken.js';

/** All nodes follow one leader for this long. Then each has heard that its clock is right. */
const COMPLETE_MS = 500;
/** A time that is carried forward by a monotonic clock has the error of that clock. */
const EARLY_MS_MAX = 100;
/** A deadline is checked at the commit, which may come this long after the write. */
const COMMIT_MS_MAX = 600_000;
/** The leader waits for reports and delays the handover, and an attempt may fail. */
const LEADING_MS_MAX = 4_000;

interface Host {
  readonly id: number;
  readonly replica: Replica | null;
  readonly wallClock: WallClock;
}

interface ClockWorld {
  readonly now: number;
  readonly nodes: readonly Host[];
  readonly reference: ReferenceStore;
}

export class OneWrongClock {
  readonly #informed = new WeakSet<Replica>();
  readonly #excusedTerms = new Set<number>();
  #complete = { term: 0, since: Infinity };
  #hasStopped = false;
  /** Since when the node with this error leads, although it could hand over. */
  #leading: { readonly errorMs: number; readonly since: number } | null = null;
  #revision = 1;

  constructor(private readonly world: ClockWorld) {}

  stopped(): void {
    this.#hasStopped = true;
    this.#complete = { term: 0, since: Infinity };
  }

  /** Call it after each event of a node. */
  stepped(host: Host): void {
    const { now, nodes } = this.world;
    this.#noteCompleteCluster();
    const { errorMs } = host.wallClock;
    const raft = host.replica?.raft;
    if (errorMs === 0 || raft === undefined) return;

    const informed = nodes.filter(
      (other) => other !== host && other.replica !== null && this.#informed.has(other.replica),
    );
    if (raft.role === 'leader' && this.#hasStopped && informed.length === 0)
      this.#excusedTerms.add(raft.term);

    const canHandOver = raft.readyVoters().some((node) => informed.some(({ id }) => id === node));
    if (raft.role !== 'leader' || !canHandOver) this.#leading = null;
    else if (this.#leading?.errorMs !== errorMs) this.#leading = { errorMs, since: now };
    else if (now > this.#leading.since + LEADING_MS_MAX)
      broken(`node ${host.id} stays the leader, although its clock is ${errorMs} ms ahead`);
  }

  /** Call it after the reference store has applied the entry. */
  committed({ term, body }: Entry): void {
    const { reference, now } = this.world;
    const { revision } = reference;
    if (revision === this.#revision || body.kind !== 'command') return;
    this.#revision = revision;
    if (this.#excusedTerms.has(term) || !/^"(modify|expire-keys?)"/.test(body.text)) return;

    const command = decodeCommand(body.text);
    const isModify = command.kind === 'write' && command.operation.kind === 'modify';
    const trueMs = START_MS + now;
    for (const { pair, previous } of reference.changes(startOf(revision), revision)) {
      const oldLease = previous?.lease ?? NO_LEASE;
      const earlyMs = deadlineOf(oldLease) - trueMs;
      if (pair.version === 0 && earlyMs > EARLY_MS_MAX)
        broken(`${pair.key} has ended ${Math.round(earlyMs)} ms too early`);

      if (!isModify || !isDeadline(pair.lease) || pair.lease === oldLease) continue;
      const errorMs = Math.round(deadlineOf(pair.lease) - command.operation.ttlMs - trueMs);
      if (errorMs > EARLY_MS_MAX || errorMs < -COMMIT_MS_MAX)
        broken(`${pair.key} has got a deadline that is wrong by ${errorMs} ms`);
    }
  }

  #noteCompleteCluster(): void {
    const { now, nodes } = this.world;
    const replicas = nodes.flatMap(({ replica }) => replica ?? []);
    const term = replicas[0]?.raft.term ?? 0;
    const isComplete =
      replicas.length === nodes.length &&
      replicas.every(({ raft }) => raft.term === term && raft.leader !== null);
    if (!isComplete) this.#complete = { term: 0, since: Infinity };
    else if (term !== this.#complete.term) this.#complete = { term, since: now };
    else if (now >= this.#complete.since + COMPLETE_MS)
      for (const replica of replicas) this.#informed.add(replica);
  }
}

function broken(text: string): never {
  throw new PropertyBroken('wrong clock', text);
}
