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
    arrows.set(`${from} ${to}`, { ...message, call });
  }
  return [...arrows.values()];
}
