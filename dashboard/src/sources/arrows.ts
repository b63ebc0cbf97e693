/** Chooses the messages of a run that one step of a lesson draws as arrows. */
import type { CallStatus, MessageInFlight } from '#simulator/playground/index.js';
import type { Picture, StepRecord } from '#simulator/scenarios/index.js';
import type { Arrow } from './messages.js';

/**
 * An arrow is the last message in its direction that is due in the step, among the kinds that the picture names. So a
 * client's first write hides the request that has opened its session.
 */
export function selectArrows(
  messages: readonly MessageInFlight[],
  calls: readonly CallStatus[],
  picture: Picture,
  { beganMs, endedMs }: StepRecord,
): readonly Arrow[] {
  const arrows = new Map<string, Arrow>();
  for (const message of messages) {
    const { kind, from, to, sentMs, dueMs } = message;
    const isNamed = picture.arrows.some((each) => each.kind === kind && (each.to ?? to) === to);
    if (!isNamed || dueMs <= beganMs || dueMs > endedMs) continue;
    // A follower checks once more after it has answered a read. Only its first check belongs to that read.
    if ((kind === 'read-check' || kind === 'read-checked') && arrows.has(`${from} ${to}`)) continue;
    const call = calls.findLast((each) => each.sentMs <= sentMs);
    if (kind === 'answer' && !carriesResult(message, call, messages)) continue;
    arrows.set(`${from} ${to}`, { ...message, call });
  }
  return [...arrows.values()];
}

/**
 * An answer is labelled with the result of its call. But a node also answers the client's other requests, such as the
 * one that opens a session. Only the last answer before the success of the call has its result.
 */
function carriesResult(
  answer: MessageInFlight,
  call: CallStatus | undefined,
  messages: readonly MessageInFlight[],
): boolean {
  if (call?.outcome !== 'ok') return false;
  const last = messages.findLast(
    ({ kind, from, to, dueMs }) =>
      kind === 'answer' && from === answer.from && to === answer.to && dueMs <= (call.doneMs ?? 0),
  );
  return last === answer;
}
