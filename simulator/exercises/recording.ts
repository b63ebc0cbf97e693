/**
 * Records the answers of a student's function, and replays them. The simulation is deterministic,
 * so the answers are enough to repeat a run. A link to a counter-example therefore contains only data,
 * and the dashboard runs no foreign code.
 */
import type { WorldRules } from '../cluster/index.js';
import { worldRules, type Mutation } from '../mutants/catalogue/mutation.js';
import {
  EXERCISES,
  isExerciseName,
  type Answer,
  type Ask,
  type ExerciseName,
} from './catalogue.js';

const PREFIX = 'exercise:';

type Tables = Record<string, Record<string, (...args: unknown[]) => unknown>>;

class NotRecorded extends Error {}

export class Recording {
  /** The answers by the JSON of the arguments. A function with state may give different ones. */
  readonly #answers = new Map<string, Answer[]>();

  add(args: readonly unknown[], answer: Answer): void {
    const key = JSON.stringify(args);
    const answers = this.#answers.get(key) ?? [];
    answers.push(answer);
    this.#answers.set(key, answers);
  }

  /**
   * Returns a name for `Start.rulesOff`. The replay repeats the last answer, so equal answers at the end are left out.
   */
  encode(name: ExerciseName): string {
    const rows = [...this.#answers].map(([key, answers]) => {
      const lastChange = answers.findLastIndex((answer) => answer !== answers.at(-1));
      return [key, answers.slice(0, lastChange + 2)];
    });
    return PREFIX + JSON.stringify([name, rows]);
  }
}

/**
 * Adds production's other rules to a student's. The ignored properties only repeat a rule of production, so they would
 * give the answer away. A student's rule fails if it does harm, and not if it differs.
 */
export function exerciseRules(replaced: Mutation): WorldRules {
  const ignoredProperties = ['commit of the own term', 'elected by a majority', 'one vote a term'];
  return { ...worldRules(replaced), ignoredProperties };
}

export const isRecording = (text: string): boolean => text.startsWith(PREFIX);

/**
 * Returns rules for one run. If the viewer changes the scenario, production's rule decides the cases that were not
 * recorded. Throws a RangeError if `text` is not a result of `Recording.encode`.
 */
export function replayRules(text: string): WorldRules {
  const { name, answers } = decode(text);
  const ask: Ask = (allowed, ...args) => {
    const left = answers.get(JSON.stringify(args)) ?? [];
    const recorded = left.length > 1 ? left.shift() : left[0];
    const answer = allowed.find((each) => each === recorded);
    if (answer === undefined) throw new NotRecorded();
    return answer;
  };
  const replaced: Mutation = EXERCISES[name].rules(ask);
  for (const [tableName, table] of Object.entries(replaced as Tables)) {
    const [production] = Object.values(worldRules({ [tableName]: {} }) as Tables);
    for (const [ruleName, rule] of Object.entries(table)) {
      table[ruleName] = (...args) => {
        try {
          return rule(...args);
        } catch (error) {
          if (!(error instanceof NotRecorded)) throw error;
          return production?.[ruleName]?.(...args);
        }
      };
    }
  }
  return exerciseRules(replaced);
}

function decode(text: string): { name: ExerciseName; answers: Map<unknown, unknown[]> } {
  try {
    const [name, rows] = JSON.parse(text.slice(PREFIX.length)) as [string, [unknown, unknown[]][]];
    const answers = new Map(rows);
    if (isExerciseName(name) && [...answers.values()].every(Array.isArray))
      return { name, answers };
  } catch {
    // Every kind of damage gets the message below.
  }
  throw new RangeError('the recording of this exercise is damaged: check the exercise again');
}
