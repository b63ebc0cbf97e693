/**
 * The state machine for all watches at one member of etcd. It divides them into groups that
 * share streams (watch-group.ts).
 */
import { failure, Outcome, type Reply, type Request } from '#core/envelope/frames.js';
import { checkEqual, checkSameMembers } from '#core/invariants/checks.js';
import { MemberWatch } from './member-watch.js';
import type { WatchPorts } from './ports.js';
import { WatchGroup } from './watch-group.js';

/** The client's address chooses the group, so that a flood of events for one address delays few others. */
const GROUPS_PER_LOGIN = 8;
/** etcd ends the whole stream if a request is too large. So a watch with a larger request has a group of its own. */
const SHARED_REQUEST_BYTES_MAX = 8 * 1024;
/**
 * A *round* tells the router the position of each idle watch. Otherwise the router might resume a watch at a compacted
 * revision.
 */
const ROUND_MS_MIN = 2_000;
/**
 * The number of watches that one tick handles, which limits the load on the proxy. With many watches, a round takes
 * longer.
 */
const ROUND_WATCHES_PER_TICK = 80;
/** When streams have waited this long for memory, slow clients lose their queues and their paused replays. */
const MEMORY_WAIT_MS_MAX = 3_000;
const CANCELLED = failure(0, Outcome.notDone, 'cancelled', 'the watch was cancelled');

interface GroupEntry {
  readonly group: WatchGroup;
  watchCount: number;
}

/** No port, and no callback of the pool, may call a method of this class synchronously. */
export class SharedWatches {
  readonly #ports: WatchPorts;
  /** By the id of the router's request. */
  readonly #watches = new Map<number, Readonly<{ watch: MemberWatch; group: WatchGroup }>>();
  readonly #groups = new Map<string, GroupEntry>();
  /** The ids of the watches that are left in this round. */
  #round: number[] = [];
  #nextRoundAt = -Infinity;
  #memoryAwaitedSince: number | null = null;

  constructor(ports: WatchPorts) {
    this.#ports = ports;
  }

  /** Starts or resumes a watch with the rights of `token`. Throws a `MalformedMessage`. */
  add(request: Request, token: string): void {
    const address = request.caller?.address ?? '';
    const isShared = request.payload.length <= SHARED_REQUEST_BYTES_MAX;
    const name = isShared ? `${chooseGroup(address)} ${token}` : `watch ${request.id}`;
    const entry = this.#groups.get(name) ?? this.#createGroup(name, token, address);
    const watch = new MemberWatch(request, this.#ports, entry.group.outbox);
    this.#groups.set(name, entry);
    entry.watchCount += 1;
    this.#watches.set(watch.id, { watch, group: entry.group });
    entry.group.serve(watch);
  }

  /** Allows more messages. A credit of 0 asks for the progress. An unknown id is ignored. */
  grant(id: number, credit: number): void {
    const entry = this.#watches.get(id);
    entry?.watch.grant(credit);
    entry?.group.serve(entry.watch);
  }

  /** The router keeps the call of a watch until it gets the result that this sends. An unknown id is ignored. */
  cancel(id: number): void {
    const entry = this.#watches.get(id);
    entry?.group.end(entry.watch, CANCELLED);
  }

  /** Gives each watch this result, and closes all streams. */
  endAll(result: Reply = CANCELLED): void {
    // Otherwise the memory of one stream would let a waiting stream open a call, perhaps at a lost member.
    for (const { group } of this.#groups.values()) group.stop();
    for (const { watch, group } of this.#watches.values()) group.end(watch, result);
  }

  /** Call it several times a second, with the newest revision of the member. */
  tick(revision: number, nowMs: number): void {
    for (const { group } of this.#groups.values()) group.tick(nowMs);
    if (this.#ports.hasOrderedProgress) this.#continueRound(revision, nowMs);
    // The waiting stream may be at another member.
    if (this.#ports.pool.hasWaiter('prefetched')) this.#memoryAwaitedSince ??= nowMs;
    else this.#memoryAwaitedSince = null;
    const isMemoryNeeded = nowMs - (this.#memoryAwaitedSince ?? nowMs) >= MEMORY_WAIT_MS_MAX;
    for (const { watch, group } of this.#watches.values())
      group.tickWatch(watch, nowMs, isMemoryNeeded);
  }

  checkInvariants(): void {
    const entries = [...this.#watches.values()];
    const known = [...this.#groups.values()].map(({ group }) => group);
    const used = entries.map(({ group }) => group);
    checkSameMembers('a group exists while it has watches', known, used);

    for (const { group, watchCount } of this.#groups.values()) {
      const watches = entries.filter((entry) => entry.group === group).map(({ watch }) => watch);
      checkEqual('a group counts its watches', watchCount, watches.length);
      group.checkInvariants(watches);
    }
  }

  get size(): number {
    return this.#watches.size;
  }

  #continueRound(revision: number, nowMs: number): void {
    if (this.#round.length === 0 && nowMs >= this.#nextRoundAt) {
      this.#round = [...this.#watches.keys()];
      this.#nextRoundAt = nowMs + ROUND_MS_MIN;
    }
    for (const id of this.#round.splice(-ROUND_WATCHES_PER_TICK)) {
      const watch = this.#watches.get(id)?.watch;
      if (watch !== undefined && watch.reportedRevision < revision) watch.grant(0);
    }
  }

  #createGroup(name: string, token: string, address: string): GroupEntry {
    const group = new WatchGroup(token, address, this.#ports, ({ id }) => {
      this.#watches.delete(id);
      if (--entry.watchCount === 0) this.#groups.delete(name);
    });
    const entry = { group, watchCount: 0 };
    return entry;
  }
}

/** Consecutive addresses mostly get different groups. */
function chooseGroup(address: string): number {
  let sum = 0;
  for (const character of address) sum += character.charCodeAt(0);
  return sum % GROUPS_PER_LOGIN;
}
