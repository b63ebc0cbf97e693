/**
 * Loads the function in a student's file. It runs in a context of its own, without Node's API and with a time limit.
 * That turns accidents into clear messages. It is no defence against an attack (see the documentation of `node:vm`).
 */
import { transformSync, type TransformFailure } from 'esbuild';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { format, inspect, types } from 'node:util';
import { createContext, Script } from 'node:vm';
import { printable } from '../../core/text/safe-text.js';
import { EXERCISES, type Ask, type ExerciseName } from '../../simulator/exercises/catalogue.js';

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

/** The student's code could not give an answer. The message is written for the student. */
export class ExerciseError extends Error {
  override readonly name = 'ExerciseError';
}

/** The path of the file that the student edits. */
export function exerciseFile(name: ExerciseName): string {
  const root = import.meta.url.endsWith('.ts') ? '../..' : '../../..';
  return fileURLToPath(new URL(`${root}/exercises/${name}.ts`, import.meta.url));
}

/** Returns the file as JavaScript, without running it. Throws an ExerciseError if it is unreadable or has a syntax error. */
export function compileExercise(file: string): string {
  try {
    return transformSync(readFileSync(file, 'utf8'), {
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

/**
 * Runs the result of `compileExercise`, and returns the argument for `EXERCISES[name].rules`. Both this function and
 * the returned one throw an ExerciseError for an exception, an endless loop, or a result of the wrong type.
 */
export function loadExercise(name: ExerciseName, code: string): Ask {
  const { functionName } = EXERCISES[name];
  const globals = { console: createConsole(), argumentsAsJson: '' };
  const context = createContext(globals, { microtaskMode: 'afterEvaluate' });
  const run = (script: Script | string, subject: () => string): unknown => {
    try {
      return (typeof script === 'string' ? new Script(script) : script).runInContext(context, {
        timeout: CALL_MS_MAX,
      });
    } catch (error) {
      throw new ExerciseError(
        (error as NodeJS.ErrnoException | null)?.code === 'ERR_SCRIPT_EXECUTION_TIMEOUT'
          ? `${subject()} did not finish within ${CALL_MS_MAX / 1000} seconds. Look for an endless loop.`
          : `${subject()} threw ${describe(error)}`,
      );
    }
  };
  PRELUDE.runInContext(context);
  if (
    run(`'use strict'; ${code}; typeof module.exports.${functionName}`, () => 'Your file') !==
    'function'
  ) {
    throw new ExerciseError(`Your file must contain "export function ${functionName}".`);
  }
  const call = new Script(`module.exports.${functionName}(...JSON.parse(argumentsAsJson))`);
  return (allowed, ...args) => {
    globals.argumentsAsJson = JSON.stringify(args);
    const subject = (): string => describeCall(name, args);
    const result = run(call, subject);
    const answer = allowed.find((each) => each === result);
    if (answer !== undefined) return answer;
    const hint = result === undefined ? ' Is a "return" missing?' : '';
    throw new ExerciseError(
      `${subject()} returned ${describe(result)}, but it must return ${allowed.map(String).join(' or ')}.${hint}`,
    );
  };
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
