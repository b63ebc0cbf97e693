/** The process in which a student's code runs (check.ts starts it). It sends one `Judgement` to its parent. */
import process from 'node:process';
import type { Answer, Ask, ExerciseName } from '../../simulator/exercises/catalogue.js';
import { judge } from '../../simulator/exercises/judge.js';
import type { Judgement } from './check.js';
import { compileExercise, describeCall, ExerciseError, loadExercise } from './loader.js';

/** A rule that says both yes and no to the same question could pass by luck. Only taking turns may need state. */
function requireSameAnswers(name: ExerciseName, ask: Ask): Ask {
  if (name === 'round-robin') return ask;
  const answers = new Map<string, Answer>();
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

function judgeFile(name: ExerciseName, file: string): Judgement {
  try {
    const code = compileExercise(file);
    return { failure: judge(name, () => requireSameAnswers(name, loadExercise(name, code))) };
  } catch (error) {
    if (!(error instanceof ExerciseError)) throw error;
    return { error: error.message };
  }
}

const [name, file = ''] = process.argv.slice(2);
process.send?.(judgeFile(name as ExerciseName, file));
