/**
 * Grades the result of `compileExercise`: on many inputs, and in simulated clusters.
 * Code that cannot answer causes an ExerciseError.
 */
import type { Answer, Ask, ExerciseName } from '#simulator/exercises/catalogue.js';
import { TRIALS, type Mistake } from '#simulator/exercises/inputs/index.js';
import { judge, type CounterExample } from '#simulator/exercises/judge.js';
import { describeCall, ExerciseError, loadExercise } from './loader.js';

/** These trials take a few milliseconds, so that a busy host stays far below the time limit. */
const TRIALS_PER_BATCH = 100;

/** The rule passes if both are null. */
export interface Grade {
  readonly mistake: Mistake | null;
  readonly counterExample: CounterExample | null;
}

export function grade(name: ExerciseName, code: string): Grade {
  return {
    mistake: findMistake(name, code),
    counterExample: judge(name, () => requireSameAnswers(name, loadExercise(name, code).ask)),
  };
}

/** Returns the smallest of the tried inputs that gets a harmful answer, or null. */
export function findMistake(name: ExerciseName, code: string): Mistake | null {
  const rule = loadExercise(name, code);
  const answers = new Map<string, Answer>();
  const ask = requireSameAnswers(name, rule.ask, answers);
  const trials = TRIALS[name]();
  // The first trials come again, to find a rule that remembers earlier calls.
  const waiting = [...trials, ...trials.slice(0, TRIALS_PER_BATCH)];
  while (waiting.length > 0) {
    const batch = waiting.splice(0, TRIALS_PER_BATCH);
    const failed = rule.withTimeLimit(() => {
      for (const trial of batch) {
        const mistake = trial(ask);
        if (mistake !== null) return { trial, mistake };
      }
      return null;
    });
    if (failed === null) continue;
    // If earlier calls caused the mistake, its input would only confuse. A fresh copy then answers
    // differently, and this throws.
    failed.trial(requireSameAnswers(name, loadExercise(name, code).ask, answers));
    return failed.mistake;
  }
  return null;
}

/** A rule that says both yes and no to the same question could pass by luck. Only taking turns may need state. */
function requireSameAnswers(
  name: ExerciseName,
  ask: Ask,
  answers = new Map<string, Answer>(),
): Ask {
  if (name === 'round-robin') return ask;
  return (allowed, ...args) => {
    const call = JSON.stringify(args);
    const answer = ask(allowed, ...args);
    if ((answers.get(call) ?? answer) !== answer) {
      throw new ExerciseError(
        `${describeCall(name, args)} returned both true and false. Use only the arguments: all nodes share a variable outside your function.`,
      );
    }
    answers.set(call, answer);
    return answer;
  };
}
