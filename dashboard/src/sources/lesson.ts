/** Runs a scenario in the playground. Returns the time of each step, and the script that replays it. */
import {
  parseScenario,
  PlaygroundStage,
  type StatementRecord,
} from '../../../simulator/scenarios/index.js';
import type { Script } from '../../../simulator/playground/index.js';
import type { LessonStep, Place } from './messages.js';
import { resolveRules } from './rules.js';

export interface PerformedLesson {
  readonly steps: readonly LessonStep[];
  readonly script: Script;
}

/** Throws an Error that explains what is wrong with the text. */
export function performLesson(name: string, text: string, ruleOff: boolean): PerformedLesson {
  const stage = new PlaygroundStage({ resolve: resolveRules, sha256: fingerprint });
  /** When each statement was done. */
  const places = new Map<StatementRecord, Place>();
  /** The number of actions before each step. */
  const actions: number[] = [];
  const observer = {
    stepBegins: () => actions.push(stage.playground.moment.actions),
    statementDone: (record: StatementRecord) => {
      const { atMs, actions } = stage.playground.moment;
      places.set(record, { atMs, actions });
    },
  };
  const run = stage.run(parseScenario(name, text), { ruleOff, fast: true, observer });
  const all = stage.playground.moment.actions;
  const steps = run.steps.map(({ id, beganMs, endedMs, passed, statements }, at) => ({
    id,
    passed,
    began: { atMs: beganMs, actions: actions[at] ?? all },
    ended: { atMs: endedMs, actions: actions[at + 1] ?? all },
    statements: statements
      .filter(({ verdict }) => verdict !== 'skipped')
      .map((statement) => ({
        text: statement.text,
        description: statement.description,
        held: statement.verdict === 'held',
        done: places.get(statement) ?? { atMs: endedMs, actions: actions[at + 1] ?? all },
      })),
  }));
  return { steps, script: stage.playground.script };
}

/** A hash to compare texts (FNV-1a). It is not cryptographic. */
function fingerprint(text: string): string {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193) >>> 0;
  }
  return hash.toString(16).padStart(8, '0');
}
