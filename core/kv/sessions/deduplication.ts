/**
 * Applies each write of a client at most once (Raft dissertation, section 6.3). After a failover, a client retries its
 * writes, so the log may contain a write twice. The session and the sequence number identify the duplicate. The
 * duplicate gets the stored answer, or a refusal that says that the write's outcome is unknown. `Store` passes every
 * write through this file.
 */
import { NO_SESSION } from '../../api/sessions.js';
import { checkAlarms } from '../alarms.js';
import { memoryOfAnswerWith, packAnswer, unpackAnswer, type Answer } from './stored-answer.js';
import { type Write } from '../commands/command.js';
import { checkPermission, writeDefinition, type WriteResult } from '../operations/index.js';
import { changeMember, recordChange, type MemberChange } from '../operations/change-member.js';
import { executeSinglePut } from '../operations/put.js';
import * as refusal from '../refusal.js';
import { PROXY_OWNER, type Session } from './session-table.js';
import { getMemoryUsage, type State } from '../state.js';
import type { Put, Refused } from '../types.js';
import type { Steps } from '../work.js';

type Outcome = WriteResult | Refused;

/** Applies the write of the log entry `index`, in slices. Reads see the write's changes only after the last slice. */
export function* applyWrite(state: State, write: Write, index: number): Steps<Outcome> {
  const { session: sessionId, sequence, lowestAwaited, operation, user, sum = 0 } = write;
  const { sessions } = state;
  const refused = checkPermission(operation, user, state);
  if (refused !== null) return answerForbiddenWrite(state, write, refused);
  const definition = writeDefinition(operation);
  const entry = { session: sessionId, index, user, timeMs: write.timeMs ?? 0 };
  const alarmRefusal = checkAlarms(state.alarms, operation);
  if (sessionId === NO_SESSION)
    return alarmRefusal ?? (yield* definition.execute(operation, state, entry));
  const session = sessions.get(sessionId);
  if (session === undefined) return refusal.sessionEnded();
  const lowestUnacknowledged = Math.max(session.lowestAwaited, lowestAwaited);
  const detailCount = definition.detailsMax?.(operation) ?? 0;
  const sequenceCheck = checkSequence(state, session, sequence, lowestUnacknowledged, detailCount);
  let outcome: Outcome;
  let answer: Answer | null = null;
  if (sequenceCheck === null) {
    outcome = alarmRefusal ?? (yield* definition.execute(operation, state, entry));
    answer = outcome.kind === 'refused' ? outcome.code : packAnswer(definition.remember(outcome));
  } else outcome = sequenceCheck === 'answered' ? answerDuplicate(state, write) : sequenceCheck;
  // This call lets open snapshots copy the session before it changes. A snapshot may have begun while `execute` paused.
  sessions.getForUpdate(sessionId);
  sessions.recordActivity(session, index, lowestAwaited);
  if (answer !== null) sessions.storeAnswer(session, sequence, { sum, answer });
  return outcome;
}

/** Does the same as `applyWrite` for a single put, without the cost of a generator. This is the most frequent write. */
export function applyPut(state: State, write: Write, put: Put, index: number): Outcome {
  const { sessions } = state;
  const { sequence, sum = 0 } = write;
  const refused = checkPermission(put, write.user, state);
  if (refused !== null) return answerForbiddenWrite(state, write, refused);
  if (write.session === NO_SESSION)
    return checkAlarms(state.alarms, put) ?? executeSinglePut(put, state);
  const session = sessions.getForUpdate(write.session);
  if (session === undefined) return refusal.sessionEnded();
  sessions.recordActivity(session, index, write.lowestAwaited);
  const sequenceCheck = checkSequence(state, session, sequence, session.lowestAwaited, 0);
  if (sequenceCheck === 'answered') return answerDuplicate(state, write);
  if (sequenceCheck !== null) return sequenceCheck;
  const outcome = checkAlarms(state.alarms, put) ?? executeSinglePut(put, state);
  const answer = outcome.kind === 'refused' ? outcome.code : outcome.revision;
  sessions.storeAnswer(session, sequence, { sum, answer });
  return outcome;
}

/**
 * Returns the answer to a write that must not be executed, such as a retry. Returns null for a new, permitted write.
 */
export function answerUnlessNew(state: State, write: Write): Outcome | null {
  const refused = checkPermission(write.operation, write.user, state);
  if (refused !== null) return answerForbiddenWrite(state, write, refused);
  if (write.session === NO_SESSION) return null;
  const session = state.sessions.get(write.session);
  if (session === undefined) return refusal.sessionEnded();
  const lowestUnacknowledged = Math.max(session.lowestAwaited, write.lowestAwaited);
  const sequenceCheck = checkSequence(state, session, write.sequence, lowestUnacknowledged, 0);
  return sequenceCheck === 'answered' ? answerDuplicate(state, write) : sequenceCheck;
}

/**
 * Applies the write in a membership entry. The leader has called `answerUnlessNew`. The right or the session may have
 * ended since then, but the write cannot be refused any more: Raft already uses the membership.
 */
export function applyMemberChange(
  state: State,
  write: Write,
  change: MemberChange,
  index: number,
): Outcome {
  const { sessions } = state;
  const { sequence, sum = 0 } = write;
  const result = recordChange(change, state);
  const session = sessions.getForUpdate(write.session);
  if (session === undefined) return result;
  sessions.recordActivity(session, index, write.lowestAwaited);
  if (sequence >= session.lowestAwaited && !session.answers.has(sequence))
    sessions.storeAnswer(session, sequence, { sum, answer: changeMember.remember(result) });
  return result;
}

/**
 * Answers a write that its user may not do now. An earlier attempt may have been permitted and applied, so a plain
 * refusal could be wrong. Nothing changes, so that a caller without rights can't disturb a session.
 */
export function answerForbiddenWrite(state: State, write: Write, refused: Refused): Outcome {
  if (write.session === NO_SESSION) return refused;
  const session = state.sessions.get(write.session);
  if (session === undefined) return refusal.sessionEnded();
  const { owner, lowestAwaited } = session;
  const unknownOutcome = refusal.answerWithheld(write.sequence);
  if (write.sequence < lowestAwaited) return unknownOutcome;
  const earlierOutcome = answerDuplicate(state, write);
  // No earlier attempt of this write has succeeded, so the refusal is correct.
  if (earlierOutcome.kind === 'refused') return refused;
  // A user could forge the sequence number and checksum of a permitted write, so a user does not get the stored answer.
  // A proxy never reuses a sequence number, and a session without an owner was opened while
  // authentication was disabled.
  return owner === undefined || owner === PROXY_OWNER ? earlierOutcome : unknownOutcome;
}

/**
 * Returns null if the write may be executed, 'answered' for a duplicate, or a refusal. `detailCount` is the number of
 * delete counts and compare results that the new answer may store.
 */
function checkSequence(
  state: State,
  session: Session,
  sequence: number,
  lowestUnacknowledged: number,
  detailCount: number,
): Refused | 'answered' | null {
  const { rules, sessions } = state;
  if (rules.refusesConfirmedWrites(sequence, lowestUnacknowledged)) {
    return refusal.answerForgotten(sequence, lowestUnacknowledged);
  }
  if (rules.recognisesDuplicates(session.answers, sequence)) return 'answered';
  const bytes = memoryOfAnswerWith(detailCount);
  if (sessions.isFarFromLimits(session, bytes)) return null;
  if (sessions.hasRoom(session, lowestUnacknowledged, bytes, getMemoryUsage(state))) return null;
  return refusal.sessionFull(session.answers.size);
}

/** Returns the answer that the session has for this sequence number, if the checksum of the request matches. */
export function findStoredAnswer(
  { sessions }: State,
  { session, sequence, sum = 0 }: Write,
): Answer | undefined {
  const stored = session === NO_SESSION ? undefined : sessions.get(session)?.answers.get(sequence);
  return stored?.sum === sum ? stored.answer : undefined;
}

/** Rebuilds the first outcome of a write. Returns a refusal if no stored answer matches the write. */
function answerDuplicate(state: State, write: Write): Outcome {
  const { sequence, operation } = write;
  const answer = findStoredAnswer(state, write);
  // A stored string is the code of a refusal.
  if (typeof answer === 'string') return refusal.refusedBefore(answer);
  const result =
    answer === undefined
      ? null
      : writeDefinition(operation).recall(operation, unpackAnswer(answer));
  return result ?? refusal.sequenceReused(sequence);
}
