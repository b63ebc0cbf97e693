/**
 * Loads the function in a student's file. It runs in a context of its own, without Node's API and with a time limit.
 * That turns accidents into clear messages. It is no defence against an attack (see the documentation of `node:vm`).
 */
import { transformSync, type TransformFailure } from 'esbuild';
import { fileURLToPath } from 'node:url';
import { format, inspect, types } from 'node:util';
import { createContext, Script } from 'node:vm';
import { printable } from '#core/text/safe-text.js';
import { EXERCISES, type Ask, type ExerciseName } from '#simulator/exercises/catalogue.js';
import { readTextFile } from '#runtime/text/encoding.js';

const CALL_MS_MAX = 3_000;
const PRINTS_MAX = 200;
const PRINT_LENGTH_MAX = 2_000;

/**
 * Buffers are removed, because the limit of the heap does not count their memory. Random numbers and the clock are
 * removed, so that a file always gets the same grade.
 */
const PRELUDE = new Script(`
  var module = { exports: {} };
  var require = (name) => { throw new Error('an exercise cannot import ' + name); };
  var process = { exit() { throw new Error('a rule must return its answer, and not call process.exit'); } };
  Math.random = Date = function () { throw new Error('a rule cannot use random numbers or the clock'); };
  Date.now = Date;
  for (const name of Object.getOwnPropertyNames(globalThis)) {
    if (/.Array$|ArrayBuffer|WebAssembly/.test(name)) delete globalThis[name];
  }
`);

/** Node can limit only the time of a script, so this one calls a function of ours. */
const WORK = new Script('work()');
const WORK_CONTEXT = createContext();

/** The student's code could not give an answer. The message is written for the student. */
export class ExerciseError extends Error {
  override readonly name = 'ExerciseError';
}

/** The path of the file that the student edits. */
export function exerciseFile(name: ExerciseName): string {
  const root = import.meta.url.endsWith('.ts') ? '../..' : '../../..';
  return fileURLToPath(new URL(`${root}/exercises/${name}.ts`, import.meta.url));
}

/**
 * Returns the file as JavaScript, without running it. Throws an ExerciseError if it is unreadable
 * or has a syntax error.
 */
export function compileExercise(file: string): string {
  try {
    return transformSync(readTextFile(file), {
      loader: 'ts',
      format: 'cjs',
      target: 'node20',
    }).code;
  } catch (error) {
    const [first] = (error as Partial<TransformFailure>).errors ?? [];
    if (!first?.location) throw new ExerciseError(`Cannot read ${file}: ${describe(error)}`);
    const { line, lineText } = first.location;
    throw new ExerciseError(
      `Syntax error in line ${line} of ${file}: ${first.text}\n${lineText.slice(0, 200)}`,
    );
  }
}

interface StudentRule {
  /** The argument for `EXERCISES[name].rules`. */
  readonly ask: Ask;
  /**
   * All calls of `ask` in `work` share one time limit. That is much faster, because Node starts a
   * thread for each limit.
   */
  readonly withTimeLimit: <Result>(work: () => Result) => Result;
}

/**
 * Runs the result of `compileExercise`. This function and the returned ones throw an ExerciseError for an exception, an
 * endless loop, or a result of the wrong type. Each call gets a copy of its arguments.
 */
export function loadExercise(name: ExerciseName, code: string): StudentRule {
  const { functionName } = EXERCISES[name];
  const globals = { console: createConsole(), argumentsAsJson: '' };
  const context = createContext(globals, { microtaskMode: 'afterEvaluate' });
  let subject = (): string => 'Your file';
  let hasTimeLimit = false;
  const withTimeLimit = <Result>(work: () => Result): Result => {
    if (hasTimeLimit) return work();
    hasTimeLimit = true;
    try {
      WORK_CONTEXT['work'] = work;
      return WORK.runInContext(WORK_CONTEXT, { timeout: CALL_MS_MAX }) as Result;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
      throw new ExerciseError(
        `${subject()} did not finish within ${CALL_MS_MAX / 1000} seconds. Look for an endless loop.`,
      );
    } finally {
      hasTimeLimit = false;
    }
  };
  const run = (script: Script | string): unknown =>
    withTimeLimit((): unknown => {
      try {
        return (typeof script === 'string' ? new Script(script) : script).runInContext(context);
      } catch (error) {
        throw new ExerciseError(`${subject()} threw ${describe(error)}`);
      }
    });
  PRELUDE.runInContext(context);
  if (run(`'use strict'; ${code}; typeof module.exports.${functionName}`) !== 'function') {
    throw new ExerciseError(`Your file must contain "export function ${functionName}".`);
  }
  const call = new Script(`module.exports.${functionName}(...JSON.parse(argumentsAsJson))`);
  const ask: Ask = (allowed, ...args) => {
    globals.argumentsAsJson = JSON.stringify(args);
    subject = () => describeCall(name, args);
    const result = run(call);
    const answer = allowed.find((each) => each === result);
    if (answer !== undefined) return answer;
    const hint = result === undefined ? ' Is a "return" missing?' : '';
    throw new ExerciseError(
      `${subject()} returned ${describe(result)}, but it must return ${allowed.map(String).join(' or ')}.${hint}`,
    );
  };
  return { ask, withTimeLimit };
}

/** Writes a call of the student's function as code, such as `isMajority(2, 4)`. */
export function describeCall(name: ExerciseName, args: readonly unknown[]): string {
  // A list of objects gets one line for each object.
  const list = args.map((each) =>
    describe(each).replace(/(?<=\[|\},) (?=\{)|(?<=\}) (?=\])/g, '\n'),
  );
  return `${EXERCISES[name].functionName}(${list.join(', ')})`;
}

function describe(value: unknown): string {
  if (types.isPromise(value)) return 'a promise';
  const text = types.isNativeError(value)
    ? `${value.name}: ${value.message}`
    : inspect(value, { breakLength: Infinity, compact: true, customInspect: false });
  return text.slice(0, 500);
}

function createConsole(): Partial<Console> {
  let count = 0;
  const log = (...values: unknown[]): void => {
    count += 1;
    if (count <= PRINTS_MAX)
      console.log(printable(format(...values).slice(0, PRINT_LENGTH_MAX), '\n\t'));
    else if (count === PRINTS_MAX + 1) console.log('(Further output is left out.)');
  };
  return { log, info: log, debug: log, warn: log, error: log, table: log, dir: log };
}
