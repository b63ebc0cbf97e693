/** Whether the disk of this node hangs, and whether another node would be a better leader. A disk that hangs reports no error. */
import type { Raft } from '../../../../core/raft/index.js';

/** A leader whose writes have all been slow waits for this many times their mean. */
const SLOW_WRITES = 8;
const MEAN_WEIGHT = 1 / 4;

export class DiskStall {
  /** A write has been pending for too long. */
  isStalled = false;
  /** Another voter has a much faster disk. If all disks are slow, a new leader would be no better, and would hand over too. */
  isSlowest = false;
  readonly #limitMs: number;
  /** The oldest pending write; null if none is pending. */
  #request: number | null = null;
  /** When it was first seen to be the oldest, and for how long it was at the last check, ms. */
  #since = 0;
  #ageMs = 0;
  /** Of the last writes. It is 0 for those that took less than the time between two checks. */
  #meanMs = 0;
  /** Since when another voter has had more of the log on disk during this write; null: none has. */
  #overtakenAt: number | null = null;

  constructor(limitMs: number) {
    this.#limitMs = limitMs;
  }

  /** `request`: the number of the oldest pending write of the log or the vote. */
  check(request: number | null, raft: Raft, now: number): void {
    if (request !== this.#request) {
      if (this.#request !== null) {
        this.#meanMs += MEAN_WEIGHT * (Math.min(this.#ageMs, this.#limitMs) - this.#meanMs);
      }
      this.#request = request;
      this.#since = now;
      this.#overtakenAt = null;
    }
    this.#ageMs = now - this.#since;
    if (request !== null && isOvertaken(raft)) this.#overtakenAt ??= now;
    const usualMs = raft.role === 'leader' ? SLOW_WRITES * this.#meanMs : 0;
    this.isStalled = request !== null && this.#ageMs > Math.max(this.#limitMs, usualMs);
    this.isSlowest = this.isStalled && now - (this.#overtakenAt ?? now) >= this.#limitMs / 2;
  }
}

/** Whether this node leads, and another voter has more of the log on disk. */
function isOvertaken(raft: Raft): boolean {
  const { durableIndex, membership } = raft;
  return raft
    .progress()
    .some(({ node, matchIndex }) => matchIndex > durableIndex && membership.voters.includes(node));
}
