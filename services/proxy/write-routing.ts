/**
 * Write routing: writes go to the leader, which the proxy finds in the states that the nodes report.
 *
 * The node that gets the writes is the *writer*. It is normally the leader. If only this proxy can't reach the leader,
 * the writer is a follower, which forwards the writes. During an election there is no writer, and writes wait in the
 * election queue.
 *
 * The router calls `update` whenever the health of a node changes, and `pickNode` for each write. All times are
 * milliseconds on the router's clock.
 */
import { NodeRole } from '#core/envelope/frames.js';
import { check } from '#core/invariants/checks.js';
import type { Health, TrackedNode } from './health.js';
import type { Report, RouterConfig } from './types.js';

/**
 * If the writer has answered no write for this time, it probably does not receive the writes. The time is long, because
 * a write waits for the disks of a majority, and disks may pause.
 */
const WRITE_STALL_MS = 1_500;

/**
 * If writes are rerouted through a follower and return to the leader within this time, the leader was only busy.
 * Rerouting resends writes, which adds load. So each such false alarm doubles the timeouts for that leader.
 */
const FALSE_ALARM_WINDOW_MS = 4_000;
const BACKOFF_FACTOR_MAX = 16;
/** The longer timeouts apply for at least this time. */
const BACKOFF_DURATION_MS = 60_000;

/** The longer timeouts of a leader that was bypassed without need. */
interface Backoff {
  factor: number;
  until: number;
  /** When writes last began to go through a follower instead of to this leader. */
  bypassedAt: number;
}

/** Tests and lessons can replace these rules (rules.ts). `leaderTerm` is the newest term with a known leader. */
export const WRITE_RULES = {
  /** A node that claims to lead in an older term was replaced, and does not know it yet. */
  writesOnlyToNewestLeader: (node: TrackedNode, leaderTerm: number): boolean =>
    node.isHealthyAs(NodeRole.leader) && node.state.term >= leaderTerm,
  /** A follower can forward writes if it is in contact with the newest leader. The leader id 0 means none. */
  writesThroughFollower: (node: TrackedNode, leaderTerm: number): boolean =>
    node.isHealthyAs(NodeRole.follower) && node.state.leader !== 0 && node.state.term >= leaderTerm,
};

export class WriteRouting {
  readonly #config: RouterConfig;
  readonly #rules: typeof WRITE_RULES;
  readonly #health: Health;
  readonly #report: Report;
  #leader: TrackedNode | null = null;
  #writer: TrackedNode | null = null;
  #writerSince = 0;
  #reportedTerm = 0;
  #checkAt = Infinity;
  /** The former writers whose replies the proxy no longer waits for. The set is cleared when the writer changes. */
  readonly #abandonedWriters = new Set<TrackedNode>();
  readonly #backoffs = new WeakMap<TrackedNode, Backoff>();

  constructor(config: RouterConfig, rules: typeof WRITE_RULES, health: Health, report: Report) {
    this.#config = config;
    this.#rules = rules;
    this.#health = health;
    this.#report = report;
  }

  /** The healthy leader of the newest term, or null if the proxy reaches none. */
  get leader(): TrackedNode | null {
    return this.#leader;
  }

  get writer(): TrackedNode | null {
    return this.#writer;
  }

  /** When the next node becomes unreachable, unless it sends a message. `update` is due then. */
  get checkAt(): number {
    return this.#checkAt;
  }

  /** Returns the node for the next write, or null if there is no writer or the writer has no room. */
  pickNode(): TrackedNode | null {
    return this.#writer?.hasRoom ? this.#writer : null;
  }

  /** Finds the leader and the writer. */
  update(now: number): void {
    const { nodes } = this.#health;
    const nodesWithLeader = nodes.filter(({ state }) => state !== null && state.leader !== 0);
    const leaderTerm = Math.max(0, ...nodesWithLeader.map(termOf));
    const [leader = null] = nodes
      .filter((node) => this.#rules.writesOnlyToNewestLeader(node, leaderTerm))
      .sort((a, b) => termOf(b) - termOf(a));
    const forwarders = nodes.filter(
      (node) =>
        this.#rules.writesThroughFollower(node, leaderTerm) &&
        this.#isUnreachable(this.#findLeaderOf(node), now),
    );
    const unreachableTimes = nodes.map((node) => this.#unreachableAt(node));
    this.#checkAt = Math.min(...unreachableTimes.filter((time) => time > now));
    this.#leader = leader;
    this.#setWriter(chooseWriter(leader === null ? forwarders : [leader, ...forwarders]), now);
  }

  /** Replaces a writer that has stopped answering, if there is an alternative. `updateRoutes` must call `update`. */
  replaceStalledWriter(now: number, updateRoutes: (now: number) => void): void {
    const writer = this.#writer;
    if (writer === null || writer.hasStalledWrites || now < this.#stallsAt(writer)) return;
    writer.hasStalledWrites = true;
    updateRoutes(now);
    // No other node can take the writes, so clear the stall and restart the timeout, as a reply would.
    if (this.#writer === writer) writer.recordReply('write', now);
  }

  /**
   * Stops waiting for a former writer if it has failed, or if its timeout has passed since it was replaced. Returns
   * true in that case. The caller should then retry that node's writes at the new writer.
   */
  abandonFormerWriter(node: TrackedNode, now: number): boolean {
    if (this.#writer === null || this.#writer === node) return false;
    const stillWorks = node.isAlive && !node.hasStalledWrites && !this.hasMissedElection(node, now);
    if (stillWorks && now < this.#writerSince + node.timeoutMs) return false;
    this.#abandonedWriters.add(node);
    return true;
  }

  /** Whether the node is silent, and the others have elected a leader without it. It has probably failed. */
  hasMissedElection({ state, timeout, lastMessageAt }: TrackedNode, now: number): boolean {
    if (this.#writer === null || state === null || state.term >= termOf(this.#writer)) return false;
    return timeout.hasFailedAfterElection(now - (lastMessageAt ?? now));
  }

  /** Gives a node with a new connection the normal timeouts. */
  resetBackoff(node: TrackedNode): void {
    this.#backoffs.delete(node);
  }

  /** Returns when the router must check the route of writes again, if no message arrives. */
  deadline(): number {
    const writer = this.#writer;
    let earliest = this.#checkAt;
    if (writer === null) return earliest;
    for (const node of this.#health.nodes) {
      const isFormerWriter = node !== writer && node.requests.writeCount > 0;
      if (isFormerWriter && node.isAlive && !this.#abandonedWriters.has(node)) {
        earliest = Math.min(earliest, this.#writerSince + node.timeoutMs);
      }
    }
    return writer.hasStalledWrites ? earliest : Math.min(earliest, this.#stallsAt(writer));
  }

  checkInvariants(): void {
    const writer = this.#writer;
    if (writer === null) check('with a leader, there is a writer', this.#leader === null);
    else check('the writer is not abandoned', !this.#abandonedWriters.has(writer));
  }

  #setWriter(writer: TrackedNode | null, now: number): void {
    this.#reportRoute(writer);
    if (writer === this.#writer) return;
    this.#writer = writer;
    this.#writerSince = now;
    this.#abandonedWriters.clear();
    if (writer !== null) this.#adjustBackoff(writer, now);
  }

  /** The route also changes if the writer stays: a follower that forwards writes may become the leader. */
  #reportRoute(writer: TrackedNode | null): void {
    const { term = 0, leader = 0 } = writer?.state ?? {};
    if (writer === this.#writer && term === this.#reportedTerm) return;
    this.#reportedTerm = term;
    if (writer === null) this.#report({ type: 'no-leader' });
    else if (writer === this.#leader) this.#report({ type: 'leader', node: writer.id, term });
    else this.#report({ type: 'through-follower', node: writer.id, leader, term });
  }

  #findLeaderOf(node: TrackedNode): TrackedNode | undefined {
    return this.#health.findNode(node.state?.leader);
  }

  #isUnreachable(leader: TrackedNode | undefined, now: number): boolean {
    if (leader === undefined || leader.hasStalledWrites) return true;
    return !leader.isAlive && now >= this.#unreachableAt(leader);
  }

  #unreachableAt(node: TrackedNode): number {
    const silenceMs = node.timeout.unreachableAfterMs(this.#backoffFactor(node));
    return (node.lastMessageAt ?? -Infinity) + silenceMs;
  }

  /**
   * Returns when the writer counts as stalled. A newly chosen follower has less time, so that all followers are tried
   * soon.
   */
  #stallsAt(writer: TrackedNode): number {
    const { writesWaitingSince } = writer.requests;
    const isNewForwarder = writer !== this.#leader && writesWaitingSince === this.#writerSince;
    const timeoutMs = isNewForwarder
      ? this.#config.forwarderStallMs * this.#backoffFactor(this.#findLeaderOf(writer))
      : WRITE_STALL_MS * this.#backoffFactor(writer);
    return writesWaitingSince + writer.timeout.slackMs + timeoutMs;
  }

  #backoffFactor(node: TrackedNode | undefined): number {
    return node === undefined ? 1 : (this.#backoffs.get(node)?.factor ?? 1);
  }

  #adjustBackoff(newWriter: TrackedNode, now: number): void {
    const leader = this.#findLeaderOf(newWriter);
    if (leader === undefined) return;
    const backoff = this.#backoffs.get(leader) ?? { factor: 1, until: now, bypassedAt: -Infinity };
    this.#backoffs.set(leader, backoff);
    if (leader !== newWriter) {
      backoff.bypassedAt = now;
    } else if (now < backoff.bypassedAt + FALSE_ALARM_WINDOW_MS) {
      backoff.factor = Math.min(2 * backoff.factor, BACKOFF_FACTOR_MAX);
      backoff.until = now + BACKOFF_DURATION_MS;
      backoff.bypassedAt = -Infinity;
    } else if (now >= backoff.until) {
      backoff.factor = 1;
    }
  }
}

/**
 * Prefers a candidate without stalled writes, and then a candidate without stalled reads, which hint at a bad
 * connection.
 */
function chooseWriter(candidates: readonly TrackedNode[]): TrackedNode | null {
  const answering = candidates.filter((node) => !node.hasStalledWrites);
  return answering.find((node) => !node.hasStalledReads) ?? answering[0] ?? candidates[0] ?? null;
}

function termOf(node: TrackedNode): number {
  return node.state?.term ?? 0;
}
