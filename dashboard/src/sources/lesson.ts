/**
 * Prepares a lesson in the worker. It runs the whole scenario once, at full speed, and notes where each step begins and
 * ends. The worker then replays the recorded script at the speed that the user chooses.
 */
import { rulesOf } from '#simulator/mutants/rules.js';
import type { Script } from '#simulator/playground/index.js';
import { parseScenario, PlaygroundStage } from '#simulator/scenarios/index.js';
import type { LessonStep } from './messages.js';

const FNV_OFFSET_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

export interface RecordedLesson {
  readonly steps: readonly LessonStep[];
  readonly script: Script;
  /** The times of the events in the feed. */
  readonly eventsMs: readonly number[];
}

/** With `ruleOff`, the nodes break the Raft rule that the lesson is about. Throws if the scenario text is invalid. */
export function recordLesson(name: string, text: string, ruleOff: boolean): RecordedLesson {
  const stage = new PlaygroundStage({ resolve: rulesOf, sha256: fingerprint });
  const actionsBeforeStep: number[] = [];
  const observer = {
    stepBegins: () => actionsBeforeStep.push(stage.playground.moment.actions),
  };
  const run = stage.run(parseScenario(name, text), { ruleOff, fast: true, observer });
  const actionCount = stage.playground.moment.actions;
  const steps = run.steps.map(({ id, beganMs, endedMs, passed, statements }, index) => ({
    id,
    passed,
    began: { atMs: beganMs, actions: actionsBeforeStep[index] ?? actionCount },
    ended: { atMs: endedMs, actions: actionsBeforeStep[index + 1] ?? actionCount },
    failure: statements
      .filter(({ verdict }) => verdict === 'failed')
      .map(({ text, description }) => `${text}: ${description}`)
      .join(' '),
  }));
  const eventsMs = stage.playground.feed().map(({ atMs }) => atMs);
  return { steps, script: stage.playground.script, eventsMs };
}

/** Scenarios only compare hashes, so FNV-1a can replace SHA-256, which browsers offer only asynchronously. */
function fingerprint(text: string): string {
  let hash = FNV_OFFSET_BASIS;
  for (let index = 0; index < text.length; index += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(index), FNV_PRIME) >>> 0;
  }
  return hash.toString(16).padStart(8, '0');
}
