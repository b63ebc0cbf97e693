/**
 * The checks of a whole node, for `Replica` (see `core/invariants/checks.ts`). Each module checks its own fields. This
 * file calls the modules, and has the rules that span several of them. The store and the storage are checked apart,
 * because their checks cost more.
 */
import { check, checkEqual } from '#core/invariants/checks.js';
import type { RaftView } from '#core/raft/index.js';
import type { Storage } from '#core/storage/index.js';
import type { Acknowledgements } from '#services/follower/acknowledgements.js';
import type { Applier } from './apply/applier.js';
import type { EventWork } from './apply/event-work.js';
import type { Snapshots } from './apply/snapshots.js';
import type { NodeHealth } from './health/node-health.js';
import type { StateCheck } from './health/state-check.js';
import type { Members } from './members.js';
import type { RaftDriver } from './raft-driver.js';
import type { Backlog } from './requests/backlog.js';
import type { NodeContext, RequestHandler } from './requests/request-handler.js';

export interface Modules {
  readonly raft: RaftView;
  readonly storage: Storage;
  readonly backlog: Backlog;
  readonly requests: RequestHandler;
  readonly driver: RaftDriver;
  readonly applier: Applier;
  readonly snapshots: Snapshots;
  readonly members: Members;
  readonly acknowledgements: Acknowledgements;
  readonly health: NodeHealth;
  readonly stateCheck: StateCheck;
  readonly work: EventWork;
}

/** `now` is the time of the last event, and `deadline` that of the next tick, in ms. */
export function checkModules(
  modules: Modules,
  context: NodeContext,
  now: number,
  deadline: number,
): void {
  const { backlog, requests, health, snapshots } = modules;
  const { store, completeness } = context;
  backlog.checkInvariants();
  requests.checkInvariants(context, now, backlog.listRequests());

  const readers = requests.reads.listOpenRanges().map(({ cursor }) => cursor);
  store.history.checkPins(readers, snapshots.cursorCount);
  if (store.areKeysDropped)
    check('a state without its keys counts as incomplete', completeness.reason !== null);

  if (health.failure === null) checkWorking(modules, now);
  else checkFailed(modules);
  if (deadline > now) checkSleep(modules, context, deadline);
}

export function checkModulesAtRest(modules: Modules): void {
  const { backlog, requests, driver, applier, snapshots, health, work } = modules;
  check('the backlog becomes empty', backlog.isEmpty);
  requests.checkAtRest(driver.leader);
  for (const part of [driver, applier, snapshots, health]) part.checkAtRest();
  work.withoutCounting(() => driver.leader?.checkAtRest());
}

/** A failure stops the modules in the middle of their work, so they agree with Raft only until then. */
function checkWorking(modules: Modules, now: number): void {
  const { raft, work } = modules;
  modules.driver.checkInvariants();
  modules.acknowledgements.checkInvariants();
  modules.applier.checkInvariants(raft);
  modules.snapshots.checkInvariants();
  modules.stateCheck.checkInvariants(raft.snapshot?.index);
  modules.members.checkInvariants(raft.lastIndex);
  work.withoutCounting(() => modules.driver.leader?.checkInvariants(now));
}

function checkFailed({ driver, requests }: Modules): void {
  check('a failed node has no duties', driver.leader === null);
  checkEqual('a failed node forwards nothing', requests.forwarding.size, 0);
  checkEqual('a failed node has no watches', requests.reads.watches.size, 0);
}

/** A lost wake-up is otherwise hard to see, because the next heartbeat wakes the node anyway. */
function checkSleep(modules: Modules, context: NodeContext, until: number): void {
  const { backlog, requests, health, raft, storage, snapshots, applier } = modules;
  const rule = 'a node wakes for the deadline of each module';
  check('a node does not sleep while it has a backlog', backlog.isEmpty);
  check(rule, until <= requests.deadline && until <= health.checkAt);
  if (health.failure !== null) return;

  check(rule, until <= raft.deadline() && until <= storage.deadline());
  for (const part of [context.leadership, snapshots, health.contact])
    check(rule, part === null || until <= part.deadline);

  check(
    'a node does not sleep while it can apply an entry',
    !applier.hasEntries || applier.entriesAllowed === 0,
  );
  requests.reads.checkNoneIsReady(context.store);
  context.leadership?.checkNoneIsReady(context);
}
