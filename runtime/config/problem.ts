/** The error for invalid settings. It lists all of them at once, so that the user can correct them in one go. */
import { escapeControl } from '#core/text/safe-text.js';
import { prefixedName } from './sources/names.js';

/** A setting with an invalid value. */
export interface Problem {
  /** The setting's name in the environment, or an unknown flag. */
  readonly name: string;
  /** The value and its source, such as `"5x" (environment)`. It is empty if no value was given. */
  readonly given: string;
  /** Describes a valid value. */
  readonly expected: string;
}

/** Contains all wrong settings. A process that gets this error at its start prints `message` and exits with 2. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  readonly problems: readonly Problem[];

  constructor(problems: readonly Problem[]) {
    const count =
      problems.length === 1 ? '1 setting is wrong' : `${problems.length} settings are wrong`;
    super(
      [
        `${count}; the program did not start:`,
        ...problems.map(formatProblem),
        ...problems.filter(isFromEnvironment).slice(0, 1).map(prefixHint),
        'docs/settings.md describes every setting and its default.',
      ].join('\n'),
    );
    this.problems = problems;
  }
}

/**
 * Returns true for an environment variable without the prefix RELEVO_. Such a variable may be meant
 * for another program.
 */
function isFromEnvironment({ name, given }: Problem): boolean {
  return given.includes('(environment)') && prefixedName(name) !== name;
}

function prefixHint({ name }: Problem): string {
  return `If ${shorten(name)} in the environment is meant for another program, set ${prefixedName(name)}, which has priority.`;
}

function formatProblem(problem: Problem): string {
  const [name, given] = [shorten(problem.name), shorten(problem.given)];
  const { expected } = problem;
  const line = given === '' ? `${name}: ${expected}` : `${name} is ${given}: ${expected}`;
  return `  ${escapeControl(line)}`;
}

const TEXT_LENGTH_MAX = 200;

/** Removes the middle of a long text. The end must stay, because it names the source of the value. */
function shorten(text: string): string {
  if (text.length <= TEXT_LENGTH_MAX) return text;
  const half = TEXT_LENGTH_MAX / 2;
  return `${text.slice(0, half)} … ${text.slice(-half)}`;
}
