/** The process in which a student's code runs (check.ts starts it). It sends one `Judgement` to its parent. */
import process from 'node:process';
import type { ExerciseName } from '#simulator/exercises/catalogue.js';
import type { Judgement } from './check.js';
import { grade } from './grade.js';
import { compileExercise, ExerciseError } from './loader.js';

function judgeFile(name: ExerciseName, file: string): Judgement {
  try {
    return grade(name, compileExercise(file));
  } catch (error) {
    if (!(error instanceof ExerciseError)) throw error;
    return { error: error.message };
  }
}

const [name, file = ''] = process.argv.slice(2);
process.send?.(judgeFile(name as ExerciseName, file));
