/** Executes each write once. If a session sends a write again, it gets the first answer. */
import {
  branchesOf,
  Execution,
  putProblem,
  perform,
  putKey,
  checkSteps,
  stepsOf,
  type Contents,
} from './execution.js';
import { Auth } from './auth.js';
import { LEASES_MAX, LEASES_OF_HOLDER_MAX } from './lease-table.js';
import { memoryOfAnswerTo, rebuildAnswer, withoutData, type Answer } from './cached-answer.js';
import * as refusal from './refusal.js';
import type { StateRules } from './rules.js';
import type { Session, SessionTable, Space } from './session-table.js';
import type {
  Applied,
  AuthChange,
  Command,
  Compact,
  Grant,
  Operation,
  Put,
  Refused,
  Revoke,
  WriteOperation,
} from './types.js';
import { problemOf } from './validation.js';
import { finish, type Steps } from './work.js';

export type Write = Extract<Command, { kind: 'write' }>;

/** The parts of the state that writes use. */
export interface WrittenState extends Contents {
  readonly rules: StateRules;
  readonly sessions: SessionTable;
  /** Writes that add data are refused while the state takes so much memory, in bytes. */
  quota: number;
  auth: Auth;
  /** See `epoch.ts`; null: it has not begun. */
  epoch: number | null;
}

/** A fast path for the most frequent write: a single put, in one step. */
export function applyPut(state: WrittenState, write: Write, put: Put, index: number): Applied {
  const refused = denialOf(state, write);
  if (refused !== null) return denied(state, write, refused);
  if (write.session === 0) return executePut(state, put, null, write);
  const session = state.sessions.toChange(write.session);
  if (session === undefined) return refusal.sessionEnded();
  state.sessions.recordActivity(session, index, write.lowestAwaited);
  const objection = objectionTo(state, session, write, session.lowestAwaited);
  if (objection === null) return executePut(state, put, session, write);
  return objection === 'answered' ? finish(answerAgain(state, session, write)) : objection;
}

/** Why the user who sent the write may not do it, or null. */
export function denialOf(state: WrittenState, { user, operation }: Write): Refused | null {
  const { auth } = state;
  if (!auth.enabled) return null;
  return auth.problemOf(user, operation) ?? attachProblem(state, operation, user);
}

/** How many keys of a lease are checked when another one is attached to it. */
const ATTACHED_CHECKED_MAX = 100;

/**
 * A user who attaches a key to a lease must be allowed to write the other keys of that lease. Otherwise the new key could
 * prevent the owner from revoking the lease.
 */
function attachProblem(
  { auth, leases }: Pick<WrittenState, 'auth' | 'leases'>,
  operation: WriteOperation,
  user: string | undefined,
): Refused | null {
  if (operation.kind === 'txn') {
    for (const each of [...operation.success, ...operation.failure]) {
      const problem = attachProblem({ auth, leases }, each, user);
      if (problem !== null) return problem;
    }
  }
  if (operation.kind !== 'put' || operation.lease <= 0) return null;
  let left = ATTACHED_CHECKED_MAX;
  for (const key of leases.keysOf(operation.lease)) {
    if (left-- === 0) break;
    if (!auth.mayWriteKey(user, key)) return refusal.mayNotAttach(operation.lease);
  }
  return null;
}

/**
 * The answer to a write that its user may not do. If it was carried out before, it is not refused, but the data that it has
 * read is left out. It changes nothing: whoever has no rights must not disturb a session.
 */
function denied({ sessions }: WrittenState, write: Write, refused: Refused): Applied {
  const { session: id, sequence, operation, sum = 0 } = write;
  if (id === 0) return refused;
  const session = sessions.get(id);
  if (session === undefined) return refusal.sessionEnded();
  const stored = session.answers.get(sequence);
  if (stored?.sum !== sum || typeof stored.answer === 'string') return refused;
  return withoutData(operation, stored.answer);
}

/** Executes the put, and stores the answer if there is a session. */
function executePut(
  state: WrittenState,
  put: Put,
  session: Session | null,
  { sequence, sum = 0 }: Write,
): Applied {
  const { keyspace, sessions } = state;
  const problem = put.key === '' ? problemOf(put) : putProblem(put, state);
  const refused = problem ?? quotaProblem(state);
  if (refused !== null) {
    if (session !== null) sessions.remember(session, sequence, { sum, answer: refused.code });
    return refused;
  }
  const revision = keyspace.revision + 1;
  const previous = putKey(put, state, revision);
  keyspace.changed(revision);
  if (session !== null) sessions.remember(session, sequence, { sum, answer: revision });
  return { kind: 'put', revision, previous: put.prevKv ? (previous ?? null) : null };
}

/** Executes any write. Before its last step, nothing is visible: there are only versions of the next revision. */
export function* applyWrite(state: WrittenState, write: Write, index: number): Steps<Applied> {
  const { session: id, sequence, lowestAwaited, operation, sum = 0 } = write;
  const { sessions } = state;
  const refused = denialOf(state, write);
  if (refused !== null) return denied(state, write, refused);
  const entry = { session: id, index, user: write.user };
  if (id === 0) return (yield* execute(state, operation, entry))[0];
  const session = sessions.get(id);
  if (session === undefined) return refusal.sessionEnded();
  const lowest = Math.max(session.lowestAwaited, lowestAwaited);
  const objection = objectionTo(state, session, write, lowest);
  let applied: Applied;
  let answer: Answer | null = null;
  if (objection === null) [applied, answer] = yield* execute(state, operation, entry);
  else if (objection !== 'answered') applied = objection;
  else applied = yield* answerAgain(state, session, write);
  sessions.toChange(id);
  sessions.recordActivity(session, index, lowestAwaited);
  if (answer !== null) sessions.remember(session, sequence, { sum, answer });
  return applied;
}

/** Returns why the session's write must not be executed, or null. The session has all answers below `lowest`. */
function objectionTo(
  state: WrittenState,
  session: Session,
  { sequence, operation }: Write,
  lowest: number,
): Refused | 'answered' | null {
  const { rules, sessions } = state;
  if (rules.refusesConfirmedWrites(sequence, lowest)) {
    return refusal.alreadyAnswered(sequence, lowest);
  }
  if (rules.recognisesDuplicates(session.answers, sequence)) return 'answered';
  const bytes = memoryOfAnswerTo(operation);
  if (sessions.isFarFromLimits(session, bytes)) return null;
  if (sessions.hasRoom(session, lowest, bytes, spaceOf(state))) return null;
  return refusal.sessionFull(session.answers.size);
}

function* answerAgain(
  { keyspace }: WrittenState,
  session: Session,
  { sequence, operation, sum = 0 }: Write,
): Steps<Applied> {
  const stored = session.answers.get(sequence);
  if (stored?.sum !== sum) return refusal.otherOperation(sequence);
  const { answer } = stored;
  if (typeof answer === 'string') return refusal.refusedBefore(answer);
  return (yield* rebuildAnswer(operation, answer, keyspace)) ?? refusal.otherOperation(sequence);
}

/** All replicas compute the same, because it depends only on the state. */
export function memoryOf({ keyspace, leases, sessions, auth }: WrittenState): number {
  return keyspace.memory + leases.memory + sessions.memory + auth.memory;
}

export function spaceOf(state: WrittenState): Space {
  return { memory: memoryOf(state), quota: state.quota };
}

function quotaProblem(state: WrittenState): Refused | null {
  return state.rules.hasSpace(memoryOf(state), state.quota) ? null : refusal.noSpace(state.quota);
}

function addsData(operation: Operation): boolean {
  switch (operation.kind) {
    case 'put':
      return true;
    case 'range':
    case 'delete':
      return false;
    case 'txn':
      return operation.success.some(addsData) || operation.failure.some(addsData);
  }
}

/** The log entry of a write, and its session. */
interface Entry {
  readonly session: number;
  readonly index: number;
  readonly user: string | undefined;
}

/** Executes the operation. Returns the result, and the part of it that the session stores. */
function* execute(
  state: WrittenState,
  operation: WriteOperation,
  entry: Entry,
): Steps<readonly [Applied, Answer]> {
  if (operation.kind === 'grant') return grant(state, operation, entry);
  if (operation.kind === 'revoke') return yield* revoke(state, operation, entry.user);
  if (operation.kind === 'compact') return compact(state, operation);
  if (operation.kind === 'auth') return changeAuth(state, operation);
  const { keyspace } = state;
  const problem = problemOf(operation) ?? (addsData(operation) ? quotaProblem(state) : null);
  if (problem !== null) return [problem, problem.code];
  const branches = yield* branchesOf(operation, keyspace);
  const refused = checkSteps(stepsOf(operation, branches).steps, state);
  if (refused !== null) return [refused, refused.code];
  const execution = new Execution(state);
  const result = yield* perform(operation, branches[Symbol.iterator](), execution);
  execution.end();
  const { revision, counts, readsTooMuch } = execution;
  // Copies have no spare capacity, so they take the memory that is counted for them.
  const details = { revision, counts: counts.slice(), branches: branches.slice() };
  const answer = operation.kind === 'range' ? revision : details;
  return [readsTooMuch ? { ...result, readGone: true } : result, answer];
}

function grant(
  state: WrittenState,
  { lease: asked, ttl }: Grant,
  { session, index, user }: Entry,
): readonly [Applied, Answer] {
  const { leases, keyspace } = state;
  const refused =
    (leases.get(asked) === undefined ? null : refusal.leaseExists(asked)) ??
    (leases.size < LEASES_MAX ? null : refusal.tooManyLeases(LEASES_MAX)) ??
    (leases.countOf({ session, user }) < LEASES_OF_HOLDER_MAX
      ? null
      : refusal.tooManyLeasesOfHolder(LEASES_OF_HOLDER_MAX)) ??
    quotaProblem(state);
  if (refused !== null) return [refused, refused.code];
  const lease = asked === 0 ? leases.freeId((state.epoch ?? 0) + index) : asked;
  leases.add({ lease, ttl, granted: index, session, user });
  return [{ kind: 'grant', revision: keyspace.revision, lease, ttl }, lease];
}

function compact({ keyspace }: WrittenState, { revision }: Compact): readonly [Applied, Answer] {
  const { revision: newest, compacted } = keyspace;
  const refused =
    revision <= compacted
      ? refusal.compactedAway(revision, compacted)
      : revision > newest
        ? refusal.inFuture(revision, newest)
        : null;
  if (refused !== null) return [refused, refused.code];
  keyspace.compact(revision);
  return [{ kind: 'compact', revision: newest }, newest];
}

function changeAuth(state: WrittenState, change: AuthChange): readonly [Applied, Answer] {
  const isLarger = change.change.startsWith('add') || change.change.startsWith('grant');
  const changed = (isLarger ? quotaProblem(state) : null) ?? state.auth.changed(change);
  if (!(changed instanceof Auth)) return [changed, changed.code];
  state.auth = changed;
  const { revision } = state.keyspace;
  return [{ kind: 'auth', revision }, revision];
}

function* revoke(
  state: WrittenState,
  { lease }: Pick<Revoke, 'lease'>,
  user: string | undefined,
): Steps<readonly [Applied, Answer]> {
  if (state.leases.get(lease) === undefined) {
    const refused = refusal.noLease(lease);
    return [refused, refused.code];
  }
  const { counter } = state.keyspace;
  for (const key of state.leases.keysOf(lease)) {
    if (counter.left <= 0) yield;
    counter.total++;
    if (state.auth.mayWriteKey(user, key)) continue;
    const refused = refusal.mayNotEndLease(lease);
    return [refused, refused.code];
  }
  const revision = yield* endLease(state, lease);
  return [{ kind: 'revoke', revision }, revision];
}

/** Deletes the keys of the lease in one revision, and then the lease. Returns the revision of the state after it. */
export function* endLease(contents: Contents, lease: number): Steps<number> {
  const execution = new Execution(contents);
  yield* execution.deleteKeys(contents.leases.keysOf(lease));
  execution.end();
  contents.leases.end(lease);
  return execution.revision;
}
