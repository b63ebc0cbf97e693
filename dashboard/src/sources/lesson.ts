/**
 * Prepares a lesson in the worker. It runs the whole scenario once, at full speed, and notes where each step begins and
 * ends. The worker then replays the recorded script at the speed that the user chooses.
 */
import { rulesOf } from '../../../simulator/mutants/rules.js';
import type { Script } from '../../../simulator/playground/index.js';
import {
  parseScenario,
  PlaygroundStage,
  type StatementRecord,
} from '../../../simulator/scenarios/index.js';
import type { LessonPosition, LessonStep } from './messages.js';

const FNV_OFFSET_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

export interface RecordedLesson {
  readonly steps: readonly LessonStep[];
  readonly script: Script;
}

/** Throws an Error that explains what is wrong with the text. */
export function recordLesson(name: string, text: string, ruleOff: boolean): RecordedLesson {
  const stage = new PlaygroundStage({ resolve: rulesOf, sha256: fingerprint });
  /** The position at which each statement has ended. */
  const positions = new Map<StatementRecord, LessonPosition>();
  /** The number of actions before each step. */
  const actions: number[] = [];
  const observer = {
    stepBegins: () => actions.push(stage.playground.moment.actions),
    statementDone: (record: StatementRecord) => {
      const { atMs, actions } = stage.playground.moment;
      positions.set(record, { atMs, actions });
    },
  };
  const run = stage.run(parseScenario(name, text), { ruleOff, fast: true, observer });
  const actionCount = stage.playground.moment.actions;
  const steps = run.steps.map(({ id, beganMs, endedMs, passed, statements }, at) => ({
    id,
    passed,
    began: { atMs: beganMs, actions: actions[at] ?? actionCount },
    ended: { atMs: endedMs, actions: actions[at + 1] ?? actionCount },
    statements: statements
      .filter(({ verdict }) => verdict !== 'skipped')
      .map((statement) => ({
        text: statement.text,
        description: statement.description,
        held: statement.verdict === 'held',
        done: positions.get(statement) ?? {
          atMs: endedMs,
          actions: actions[at + 1] ?? actionCount,
        },
      })),
  }));
  return { steps, script: stage.playground.script };
}

/** Scenarios only compare hashes, so FNV-1a can replace SHA-256, which browsers offer only asynchronously. */
function fingerprint(text: string): string {
  let hash = FNV_OFFSET_BASIS;
  for (let at = 0; at < text.length; at += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(at), FNV_PRIME) >>> 0;
  }
  return hash.toString(16).padStart(8, '0');
}
