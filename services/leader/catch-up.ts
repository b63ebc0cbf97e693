/**
 * Helps a follower or learner that is far behind to catch up with one snapshot, while clients write. The leader keeps
 * what that follower needs on its disk, and limits new writes to half of the follower's speed, so that the gap closes.
 *
 * The limit helps behind a link that is about as fast as the clients: without it, the gap there closes late or never.
 * It helps little if the follower's processor is slow, because it follows what the follower has received, not what it
 * has applied. In both cases the clients pay for it: they can lose more than half of their rate.
 *
 * The help has limits. A follower gets no help if it is silent, or if the kept log becomes too large. A follower that
 * receives less than half as fast as the clients write does not slow the clients down. A limit that only grew with the
 * lag would never close the gap.
 */
import type { NodeId, PeerProgress, Raft, SnapshotMeta } from '#core/raft/index.js';
import type { Storage } from '#core/storage/index.js';
import type { Ports } from '#services/replica/ports.js';
import { replicationLimits, type ReplicaConfig } from '#services/replica/replica-config.js';
import { check } from '#core/invariants/checks.js';

export interface CatchUpDependencies {
  readonly config: Pick<ReplicaConfig, 'electionTimeoutMsMax' | 'trailingBytes' | 'memory'>;
  readonly ports: Pick<Ports, 'spareDiskBytes'>;
  readonly raft: Pick<Raft, 'progress' | 'commitIndex' | 'firstIndex' | 'snapshot'>;
  readonly storage: Pick<Storage, 'logBytesBetween' | 'keepSnapshots'>;
}

/** The position of a follower at the last measurement. */
interface Sample {
  readonly matchIndex: number;
  readonly missingBytes: number;
}

/** Speeds are measured over this time. */
const INTERVAL_MS = 1_000;
/** Nothing is kept for a follower that was silent for this number of election timeouts. */
const SILENT_TIMEOUTS_MAX = 10;
/**
 * The kept log may be this many times as large as the snapshot and SNAPSHOT_BYTES together.
 * Beyond that, a newer snapshot is faster. This limit must exceed the log between two snapshots, because a transfer may
 * begin just before the next snapshot.
 */
const KEPT_LOG_FACTOR = 2;
/**
 * After this many intervals with a limit, one interval without a limit shows how much the clients want to write now.
 */
const LIMITED_INTERVALS_MAX = 9;

export class CatchUp {
  readonly #dependencies: CatchUpDependencies;
  readonly #samples = new Map<NodeId, Sample>();
  /**
   * The followers that catch up. A follower that has ever lacked more than can be in flight is `far`, and may limit
   * writes.
   */
  readonly #catchingUp = new Map<NodeId, 'near' | 'far'>();
  #lastMeasurement = { at: -Infinity, commitIndex: 0 };
  /** How fast the log grew in the last interval without a limit, in bytes per ms. */
  #demand = 0;
  #limitedIntervals = 0;
  #writeRateMax = Infinity;

  constructor(dependencies: CatchUpDependencies) {
    this.#dependencies = dependencies;
  }

  /** How fast the log may grow, in bytes per ms. It is Infinity if no follower needs a limit. */
  get writeRateMax(): number {
    return this.#writeRateMax;
  }

  /**
   * Protects the snapshots that are being sent, and measures the followers. A leader calls it several times a second.
   */
  poll(now: number): void {
    const { raft, storage } = this.#dependencies;
    for (const { node, sending } of raft.progress()) {
      if (sending !== null && !this.#catchingUp.has(node)) this.#catchingUp.set(node, 'near');
    }
    const peers = this.#findHelpedPeers(raft.snapshot, now);
    storage.keepSnapshots(peers.flatMap(({ sending }) => sending?.snapshot.index ?? []));
    if (now >= this.#lastMeasurement.at + INTERVAL_MS) this.#measure(now);
  }

  /**
   * The log must keep the entries after this index, although the newest `snapshot` covers them. The index may be
   * Infinity.
   */
  keepAfter(snapshot: SnapshotMeta, now: number): number {
    const indexes = this.#findHelpedPeers(snapshot, now).map(continuesAfter);
    return Math.min(...indexes.filter((index) => this.#canKeepLog(index, snapshot)));
  }

  #findHelpedPeers(snapshot: SnapshotMeta | null, now: number): PeerProgress[] {
    const { config, raft, ports } = this.#dependencies;
    const cutoff = now - SILENT_TIMEOUTS_MAX * config.electionTimeoutMsMax;
    return raft.progress().filter((peer) => {
      if (peer.gone || peer.lastContactAt <= cutoff) return false;
      if (peer.sending === null && !this.#catchingUp.has(peer.node)) return false;
      if (snapshot === null || continuesAfter(peer) >= snapshot.index) return true;
      // Old files must leave room for the next snapshot, and for the log until then.
      return (ports.spareDiskBytes?.() ?? Infinity) >= 2 * snapshot.size;
    });
  }

  #canKeepLog(after: number, snapshot: SnapshotMeta | null): boolean {
    if (snapshot === null) return true;
    const { config, raft, storage } = this.#dependencies;
    const bytesMax = KEPT_LOG_FACTOR * (snapshot.size + config.trailingBytes);
    return (
      after >= raft.firstIndex - 1 &&
      snapshot.index - after <= replicationLimits(config).keptEntries &&
      storage.logBytesBetween(after, snapshot.index) <= bytesMax
    );
  }

  #measure(now: number): void {
    const { raft, storage } = this.#dependencies;
    const elapsedMs = now - this.#lastMeasurement.at;
    const writtenBytes = storage.logBytesBetween(
      this.#lastMeasurement.commitIndex,
      raft.commitIndex,
    );
    for (const peer of raft.progress()) this.#classify(peer);
    const speeds = this.#findHelpedPeers(raft.snapshot, now).flatMap((peer) => {
      const before = this.#samples.get(peer.node);
      if (before === undefined || this.#catchingUp.get(peer.node) !== 'far') return [];
      if (!this.#canKeepLog(continuesAfter(peer), raft.snapshot)) return [];
      const receivedBytes = before.missingBytes + writtenBytes - this.#missingBytes(peer);
      return receivedBytes / elapsedMs;
    });
    this.#samples.clear();
    for (const peer of raft.progress()) {
      const { node, matchIndex } = peer;
      this.#samples.set(node, { matchIndex, missingBytes: this.#missingBytes(peer) });
    }
    this.#lastMeasurement = { at: now, commitIndex: raft.commitIndex };
    this.#limitWrites(writtenBytes / elapsedMs, speeds);
  }

  /**
   * A follower begins to catch up if it advances, but lacks entries that are a whole interval old. The help ends
   * when it has those entries, and all newer entries can be in flight.
   */
  #classify(peer: PeerProgress): void {
    const { node, matchIndex, sending } = peer;
    const isLate = sending !== null || matchIndex < this.#lastMeasurement.commitIndex;
    const isFar =
      this.#missingBytes(peer) > replicationLimits(this.#dependencies.config).inflightBytes;
    const hasAdvanced = matchIndex > (this.#samples.get(node)?.matchIndex ?? Infinity);
    const distance = this.#catchingUp.get(node);
    if (!isLate && !isFar) this.#catchingUp.delete(node);
    else if (distance !== undefined || (isLate && hasAdvanced))
      this.#catchingUp.set(node, isFar ? 'far' : (distance ?? 'near'));
  }

  /** The bytes of the snapshot and of the committed entries that the follower lacks. */
  #missingBytes(peer: PeerProgress): number {
    const { raft, storage } = this.#dependencies;
    const { sending } = peer;
    const snapshotBytes = sending === null ? 0 : sending.snapshot.size - sending.offset;
    return snapshotBytes + storage.logBytesBetween(continuesAfter(peer), raft.commitIndex);
  }

  /** Limits the next interval to half the speed of the slowest follower that reaches half the demand (bytes per ms). */
  #limitWrites(writeRate: number, followerSpeeds: readonly number[]): void {
    const wasLimited = this.#writeRateMax !== Infinity;
    if (!wasLimited) this.#demand = writeRate;
    this.#limitedIntervals = wasLimited ? this.#limitedIntervals + 1 : 0;
    const eligibleSpeeds = followerSpeeds.filter((speed) => speed >= this.#demand / 2);
    const limit = Math.min(...eligibleSpeeds) / 2;
    const applies = limit < this.#demand && this.#limitedIntervals < LIMITED_INTERVALS_MAX;
    this.#writeRateMax = applies ? limit : Infinity;
  }

  checkInvariants(): void {
    if (this.#writeRateMax < Infinity)
      check(
        'only a follower that is far behind limits writes',
        [...this.#catchingUp.values()].includes('far'),
      );
  }

  checkAtRest(): void {
    const { raft } = this.#dependencies;
    for (const { node, matchIndex } of raft.progress())
      if (this.#catchingUp.has(node))
        check('the help ends when a follower has caught up', matchIndex < raft.commitIndex);
  }
}

/** The follower needs the entries after this index, now or when it has installed its snapshot. */
function continuesAfter({ sending, matchIndex }: PeerProgress): number {
  return sending?.snapshot.index ?? matchIndex;
}
