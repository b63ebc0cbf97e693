/**
 * Prepares a cluster with the rules of a student. The launcher is part of the package, so it never loads such code. The
 * launcher only starts another program, which exists only in a clone of the repository.
 */
import { spawnSync } from 'node:child_process';
import { ClusterError } from './error.js';
import { programFile } from './programs.js';

export const EXERCISE_PROGRAM = 'tools/exercises/service';
/** The environment variable that passes an `ExerciseOrder` to that program, as JSON. */
export const ORDER_VARIABLE = 'EXERCISE_ORDER';

export interface ExerciseOrder {
  /** With `check`, the program only loads the files, and ends. */
  readonly role: 'leader' | 'follower' | 'proxy' | 'check';
  /** Names of exercises, `all`, or paths of files. */
  readonly exercises: readonly string[];
  /** Relative paths begin here. */
  readonly directory: string;
}

export function exerciseEnvironment(
  role: ExerciseOrder['role'],
  exercises: readonly string[],
): Record<string, string> {
  const order: ExerciseOrder = { role, exercises, directory: process.cwd() };
  return { [ORDER_VARIABLE]: JSON.stringify(order) };
}

/** Throws a ClusterError if a name is unknown, or a file cannot be loaded. */
export function checkExercises(exercises: readonly string[]): void {
  const { status, stderr } = spawnSync(process.execPath, [programFile(EXERCISE_PROGRAM)], {
    env: { ...process.env, ...exerciseEnvironment('check', exercises) },
    encoding: 'utf8',
  });
  if (status !== 0) throw new ClusterError('wrong-settings', stderr.trim());
}

export function exerciseWarning(exercises: readonly string[]): readonly string[] {
  const rule = '!'.repeat(72);
  return [
    rule,
    `EXERCISE: this cluster runs YOUR CODE for: ${exercises.join(', ')}`,
    'It may lose or damage data. Its files are deleted when you leave.',
    'exercises/README.md says what to try.',
    rule,
  ];
}
