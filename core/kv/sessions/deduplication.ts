/** Executes each write once. If a session sends a write again, it gets the first answer, or an unknown outcome. */
import { alarmProblem } from '../alarms.js';
import { memoryOfDetails, packed, unpacked, type Answer } from './stored-answer.js';
import type { Write } from '../commands/command.js';
import { denialOf, writeDefinition, type WriteResult } from '../operations/index.js';
import { putAtOnce } from '../operations/put.js';
import * as refusal from '../refusal.js';
import { PROXY_OWNER, type Session } from './session-table.js';
import { spaceOf, type State } from '../state.js';
import type { Put, Refused } from '../types.js';
import type { Steps } from '../work.js';

type Outcome = WriteResult | Refused;

/** Executes any write. Before its last step, nothing is visible: there are only versions of the next revision. */
export function* applyWrite(state: State, write: Write, index: number): Steps<Outcome> {
  const { session: id, sequence, lowestAwaited, operation, user, sum = 0 } = write;
  const { sessions } = state;
  const refused = denialOf(operation, user, state);
  if (refused !== null) return withoutRight(state, write, refused);
  const definition = writeDefinition(operation);
  const entry = { session: id, index, user };
  const alarm = alarmProblem(state.alarms, operation);
  if (id === 0) return alarm ?? (yield* definition.execute(operation, state, entry));
  const session = sessions.get(id);
  if (session === undefined) return refusal.sessionEnded();
  const lowest = Math.max(session.lowestAwaited, lowestAwaited);
  const details = definition.detailsMax?.(operation) ?? 0;
  const objection = objectionTo(state, session, sequence, lowest, details);
  let outcome: Outcome;
  let answer: Answer | null = null;
  if (objection === null) {
    outcome = alarm ?? (yield* definition.execute(operation, state, entry));
    answer = outcome.kind === 'refused' ? outcome.code : packed(definition.remember(outcome));
  } else outcome = objection === 'answered' ? answerAgain(state, write) : objection;
  sessions.toChange(id);
  sessions.recordActivity(session, index, lowestAwaited);
  if (answer !== null) sessions.remember(session, sequence, { sum, answer });
  return outcome;
}

/** The same for the most frequent write, a single put, in one step. */
export function applyPut(state: State, write: Write, put: Put, index: number): Outcome {
  const { sessions } = state;
  const { sequence, sum = 0 } = write;
  const refused = denialOf(put, write.user, state);
  if (refused !== null) return withoutRight(state, write, refused);
  if (write.session === 0) return alarmProblem(state.alarms, put) ?? putAtOnce(put, state);
  const session = sessions.toChange(write.session);
  if (session === undefined) return refusal.sessionEnded();
  sessions.recordActivity(session, index, write.lowestAwaited);
  const objection = objectionTo(state, session, sequence, session.lowestAwaited, 0);
  if (objection === 'answered') return answerAgain(state, write);
  if (objection !== null) return objection;
  const outcome = alarmProblem(state.alarms, put) ?? putAtOnce(put, state);
  const answer = outcome.kind === 'refused' ? outcome.code : outcome.revision;
  sessions.remember(session, sequence, { sum, answer });
  return outcome;
}

/**
 * The answer to a write that its user may not do now. An earlier attempt may have had the right. Nothing changes, so that a caller
 * without rights can't disturb a session.
 */
export function withoutRight(state: State, write: Write, refused: Refused): Outcome {
  if (write.session === 0) return refused;
  const session = state.sessions.get(write.session);
  if (session === undefined) return refusal.sessionEnded();
  const { owner, lowestAwaited } = session;
  const mayHaveHappened = refusal.answerWithheld(write.sequence);
  if (write.sequence < lowestAwaited) return mayHaveHappened;
  const first = answerAgain(state, write);
  if (first.kind === 'refused') return refused;
  // A user chooses its numbers, and can give a forbidden request the checksum of a permitted one. A proxy never uses a number
  // twice, and a session without an owner is from the time when everything was permitted.
  return owner === undefined || owner === PROXY_OWNER ? first : mayHaveHappened;
}

/** Returns why the session's write must not be executed, or null. The session keeps no answers below `lowest`. */
function objectionTo(
  state: State,
  session: Session,
  sequence: number,
  lowest: number,
  details: number,
): Refused | 'answered' | null {
  const { rules, sessions } = state;
  if (rules.refusesConfirmedWrites(sequence, lowest)) {
    return refusal.answerForgotten(sequence, lowest);
  }
  if (rules.recognisesDuplicates(session.answers, sequence)) return 'answered';
  const bytes = memoryOfDetails(details);
  if (sessions.isFarFromLimits(session, bytes)) return null;
  if (sessions.hasRoom(session, lowest, bytes, spaceOf(state))) return null;
  return refusal.sessionFull(session.answers.size);
}

/** The answer that the session has for this number and checksum. */
export function storedAnswer(
  { sessions }: State,
  { session, sequence, sum = 0 }: Write,
): Answer | undefined {
  const stored = session === 0 ? undefined : sessions.get(session)?.answers.get(sequence);
  return stored?.sum === sum ? stored.answer : undefined;
}

function answerAgain(state: State, write: Write): Outcome {
  const { sequence, operation } = write;
  const answer = storedAnswer(state, write);
  if (typeof answer === 'string') return refusal.refusedBefore(answer);
  const result =
    answer === undefined ? null : writeDefinition(operation).recall(operation, unpacked(answer));
  return result ?? refusal.otherOperation(sequence);
}
