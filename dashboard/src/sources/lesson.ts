/** Runs a scenario in the playground. Returns the time of each step, and the script that replays it. */
import {
  parseScenario,
  PlaygroundStage,
  perform,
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
  const observer = {
    statementDone: (record: StatementRecord) => {
      const { atMs, acts } = stage.playground.moment;
      places.set(record, { atMs, acts });
    },
  };
  const performance = perform(parseScenario(name, text), { ruleOff, fast: true, observer });
  /** The number of acts before each step. */
  const acts: number[] = [];
  let turn = performance.next();
  while (turn.done !== true) {
    if (turn.value.type === 'step') acts.push(stage.playground.moment.acts);
    turn = performance.next(stage.answer(turn.value));
  }
  const all = stage.playground.moment.acts;
  const steps = turn.value.steps.map(({ id, beganMs, endedMs, passed, statements }, at) => ({
    id,
    passed,
    began: { atMs: beganMs, acts: acts[at] ?? all },
    ended: { atMs: endedMs, acts: acts[at + 1] ?? all },
    statements: statements
      .filter(({ verdict }) => verdict !== 'skipped')
      .map((statement) => ({
        text: statement.text,
        description: statement.description,
        held: statement.verdict === 'held',
        done: places.get(statement) ?? { atMs: endedMs, acts: acts[at + 1] ?? all },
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
