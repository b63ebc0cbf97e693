/**
 * After the faults, each duty happens once more, on the same processes: an answer for each client, an event for each
 * living watch, an expiry, a compaction, and a snapshot on each node. A phase that a fault has left stuck shows here.
 * Clients would notice it only after hours.
 */
import { check, checkEqual } from '#core/invariants/checks.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { EncodedRequest, Settlement } from '#library/session/session-types.js';
import type { ClientProcess } from '../clients/client-process.js';
import { PropertyBroken } from '../invariants/index.js';
import type { Process } from '../process.js';
import type { Replica } from '../state-machines.js';
import type { World } from '../world.js';
import { DELIVERED_WITHIN_MS, mustDeliver } from './delivery.js';
import { forEachMember, mustReach, timeForSnapshots } from './goals.js';

const PROPERTY = 'still working';
/** This leaves time for an election, and is far below the timeout of the calls. */
const DONE_WITHIN_MS = 10_000;
const CALL_TIMEOUT_MS = 60_000;

const KEY = 'still-working';
/** The memory that the writes of this phase need, with their history and their stored answers. */
const ROOM_BYTES = 12_000;
/** No client uses this id. */
const LEASE = 2 ** 50;
/** To reach a limit of the leader, a client makes at most this many writes at once. */
const WRITES_MAX = 20;
const LONG_KEY = 'k'.repeat(32 * 1024);
/** The leader compacts when the history is this much longer than its limit (docs/decisions.md#history). */
const HISTORY_SLACK = 1.25;

type Failure = Exclude<Settlement, { outcome: 'ok' }>;
/** Makes these calls from one client, and runs until all have succeeded. */
type Call = (...requests: readonly EncodedRequest[]) => void;

export function mustStillWork(world: World): void {
  world.trace.say(world.now, 'world', 'each duty must happen once more');
  const servers = new Set<Process>([...world.soundMembers, ...world.proxies]);
  // A reader knows only one node, which may have been removed.
  const clients = world.sessionClients.filter(({ endpoints }) =>
    endpoints.some((one) => servers.has(one)),
  );
  const call: Call = (...requests) => mustAnswer(world, clients.slice(0, 1), requests);
  const indexAtStart = world.invariants.committedLog.lastIndex;

  mustAnswer(world, clients, [
    encodeRequest('DeleteRange', { key: KEY }),
    encodeRequest('Range', { key: KEY }),
    encodeRequest('Range', { key: KEY }, true),
  ]);

  if (hasRoomForKeys(world)) {
    const termsLed = world.invariants.elections.terms;
    writeExpiringKeys(world, call);
    mustNotifyWatches(world, call);
    mustCompact(world, call);
    mustExpire(world, termsLed);
  }

  mustTakeSnapshots(world, call, indexAtStart);
  mustDeliver(world, DELIVERED_WITHIN_MS);
}

/** The sessions of the idle clients alone may fill a small quota, so deleting keys would not help. */
function hasRoomForKeys({ soundMembers }: World): boolean {
  const store = soundMembers[0]?.replica?.store;
  return store !== undefined && store.quota - store.memory > ROOM_BYTES;
}

/** Each client makes all these calls at once, and each call must succeed. */
function mustAnswer(
  world: World,
  clients: readonly ClientProcess[],
  requests: readonly EncodedRequest[],
): void {
  let [failure] = makeCalls(world, clients, requests);
  // The sessions of a flood stay until they expire.
  if (failure?.code === 'too-many-sessions' && world.flooder !== null) {
    world.run(world.now + 2 * world.plan.sessionTimeoutMs);
    [failure] = makeCalls(world, clients, requests);
  }

  if (failure === undefined) return;
  throw new PropertyBroken(
    PROPERTY,
    `a call fails without a fault: ${failure.code}, ${failure.message}`,
  );
}

/** Runs until all calls have ended. Returns those that have failed. */
function makeCalls(
  world: World,
  clients: readonly ClientProcess[],
  requests: readonly EncodedRequest[],
): Failure[] {
  const failures: Failure[] = [];
  const goals = clients.map((client) => {
    let open = requests.length;
    const onSettled = (result: Settlement): void => {
      open -= 1;
      if (result.outcome !== 'ok') failures.push(result);
    };
    for (const request of requests) client.probe(request, CALL_TIMEOUT_MS, onSettled);
    return { name: client.name, check: () => checkEqual('no call waits for its timeout', open, 0) };
  });

  mustReach(world, PROPERTY, DONE_WITHIN_MS, goals);
  return failures;
}

function writeExpiringKeys({ plan }: World, call: Call): void {
  call(encodeRequest('LeaseGrant', { ID: LEASE, TTL: 1 }));
  // Only these worlds give their nodes a wall clock.
  if (plan.hasEpochs === true)
    call(encodeRequest('Modify', { key: `${KEY}/ttl`, value: 'x', ttlMs: 200 }));
}

/** `termsLed`: the number of leaders until the key was written. The wall clock of a later one may be hours behind. */
function mustExpire(world: World, termsLed: number): void {
  const goals = forEachMember(world, ({ store }) => {
    checkEqual('a lease expires', store.leaseCount, 0);
  });
  const key = {
    name: 'the cluster',
    check() {
      if (world.invariants.elections.terms > termsLed) return;
      checkEqual('a key expires', world.reference.pairsBelow(KEY, 0).length, 0);
    },
  };
  mustReach(world, PROPERTY, DONE_WITHIN_MS, [...goals, key]);
}

/** A watch may filter out puts or deletions, so each gets both. */
function mustNotifyWatches(world: World, call: Call): void {
  const keys = [...new Set(world.watchedKeys)];
  call(...keys.map((key) => encodeRequest('Put', { key, value: 'x' })));
  call(...keys.map((key) => encodeRequest('DeleteRange', { key })));
  mustDeliver(world, DELIVERED_WITHIN_MS);
}

/** The leader must compact by itself if a few writes reach its limit. Otherwise a client asks for it. */
function mustCompact(world: World, call: Call): void {
  const { plan, reference } = world;
  const before = reference.compactedRevision;
  const dueAtRevision = before + Math.floor(HISTORY_SLACK * plan.historyRevisions) + 1;
  const missing = Math.max(0, dueAtRevision - reference.revision);
  const put = encodeRequest('Put', { key: KEY, value: 'x' });

  if (missing <= WRITES_MAX) {
    call(...Array.from({ length: missing }, () => put));
  } else {
    call(put);
    call(encodeRequest('Compact', { revision: reference.revision }));
  }

  const goals = forEachMember(world, ({ store }) => {
    check('the history is compacted', store.compactedRevision > before);
  });
  mustReach(world, PROPERTY, DONE_WITHIN_MS, goals);
}

/** Keep-alives may prevent the snapshot of a quiet cluster. So the log grows until a snapshot is due. */
function mustTakeSnapshots(world: World, call: Call, afterIndex: number): void {
  const replicas = world.soundMembers.flatMap(({ replica }) => replica ?? []);
  const hasNewSnapshot = ({ raft }: Replica): boolean => (raft.snapshot?.index ?? 0) > afterIndex;

  const { rounds, requests } = planFiller(world, replicas);
  for (let round = 0; round < rounds && !replicas.some(hasNewSnapshot); round++) call(...requests);

  const goals = forEachMember(world, (replica) => {
    check('each node writes another snapshot', hasNewSnapshot(replica));
  });
  mustReach(world, PROPERTY, DONE_WITHIN_MS + timeForSnapshots(world), goals);
}

/**
 * Plans deletions of a missing key, which leave the state as it is. They reach the limit for the entries of the log or
 * that for its bytes, whichever takes fewer rounds. Both limits grow with the state.
 */
function planFiller({ plan }: World, replicas: readonly Replica[]) {
  const keyCounts = replicas.map(({ store }) => store.keyCount);
  const byEntries = {
    rounds: Math.max(plan.snapshotEntries, ...keyCounts) / WRITES_MAX,
    requests: Array.from({ length: WRITES_MAX }, () => encodeRequest('DeleteRange', { key: 'k' })),
  };

  const sizes = replicas.flatMap(({ raft, store }) => [raft.snapshot?.size ?? 0, 2 * store.memory]);
  const byBytes = {
    rounds: Math.max(plan.snapshotBytes, ...sizes) / LONG_KEY.length,
    requests: [encodeRequest('DeleteRange', { key: LONG_KEY })],
  };
  return byEntries.rounds <= byBytes.rounds ? byEntries : byBytes;
}
