/** Reads the outcome of one test from a report of Jest. */
import type { NamedTest } from './bug.js';

/** The parts of `jest --json` that are needed here. */
export interface Report {
  readonly testResults: readonly {
    /** The absolute path of the test file. */
    readonly name: string;
    readonly message: string;
    readonly assertionResults: readonly {
      readonly title: string;
      readonly status: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

export interface Outcome {
  /** `invalid`: the test did not run, or its failure says nothing about the bug. */
  readonly type: 'passed' | 'failed' | 'invalid';
  readonly message: string;
}

/** Signs of an edit that no longer fits the code around it, or of a machine that is too slow. */
const UNRELATED_FAILURE = /ReferenceError|SyntaxError|^TypeError|Exceeded timeout of/;

export function outcomeOf({ testResults }: Report, test: NamedTest): Outcome {
  const file = testResults.find(({ name }) => name.replaceAll('\\', '/').endsWith(`/${test.file}`));
  const results = file?.assertionResults.filter(({ title }) => title === test.name) ?? [];
  const [result] = results;
  if (result === undefined || results.length > 1) {
    const message = `${results.length} tests with this name ran\n${file?.message ?? ''}`;
    return { type: 'invalid', message };
  }
  if (result.status === 'passed') return { type: 'passed', message: '' };
  const message = result.failureMessages.join('\n');
  const isFailed = result.status === 'failed' && !UNRELATED_FAILURE.test(message);
  return { type: isFailed ? 'failed' : 'invalid', message };
}
