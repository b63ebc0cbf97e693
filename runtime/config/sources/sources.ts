/**
 * The sources of settings, in order of precedence: flags, the environment, .env, and the cluster that `npm start` keeps
 * in the folder. If none has a value, the default applies.
 */
import { withoutSecrets } from '../../../core/text/safe-text.js';
import { DOT_ENV, misspeltVariables, readDotEnv, type DotEnvOwner } from './dot-env.js';
import type { Environment } from './environment.js';
import { adviceForFlag, ignoredEtcdVariables } from '../etcd-flags.js';
import { isServiceLink, variableNames, prefixedName } from './names.js';
import { nearest } from '../../text/nearest.js';
import type { Problem } from '../problem.js';
import type { SettingTable } from '../setting.js';

/** The text of a setting, and its source for people. */
export interface GivenValue {
  readonly text: string;
  readonly from: string;
}

export interface Sources {
  /** Undefined: no source has this setting. An empty text counts as not given. */
  given(name: string): GivenValue | undefined;
  /** Unknown flags, unknown names in .env, and an unreadable .env. */
  readonly problems: readonly Problem[];
  /** Ignored variables, as sentences: those of etcd, and some of the requested ones. */
  readonly warnings: ReadonlySet<string>;
}

const HELP_FLAGS: ReadonlySet<string> = new Set(['--help', '-h']);

export function asksForHelp(argv: readonly string[]): boolean {
  return argv.some((argument) => HELP_FLAGS.has(argument));
}

/** `argv` does not include the program's name. */
export function openSources(
  table: SettingTable,
  argv: readonly string[],
  environment: Environment,
  directory: string,
  dotEnv: DotEnvOwner = 'ours',
): Sources {
  const problems: Problem[] = [];
  const flags = readFlags(table, argv, problems);
  const file = readDotEnv(directory, dotEnv, problems);
  const warnings = new Set([
    ...ignoredEtcdVariables(environment),
    ...misspeltVariables(environment),
  ]);
  const given = (name: string): GivenValue | undefined =>
    flags.get(name) ?? fromEnvironment(environment, name, warnings) ?? fromDotEnv(file, name);
  return { given, problems, warnings };
}

function fromEnvironment(
  environment: Environment,
  setting: string,
  warnings: Set<string>,
): GivenValue | undefined {
  for (const name of variableNames(setting)) {
    const found = nonEmpty(environment[name], describeSource('environment', name, setting));
    if (found === undefined) continue;
    if (!isServiceLink(name, found.text)) return found;
    warnings.add(
      `${name}=${JSON.stringify(found.text)} in the environment is ignored, because a container platform set it for a ` +
        `service with that name; to override it, set ${prefixedName(setting)} yourself`,
    );
  }
  return undefined;
}

function fromDotEnv(file: Environment, setting: string): GivenValue | undefined {
  for (const name of variableNames(setting)) {
    const found = nonEmpty(file[name], describeSource(DOT_ENV, name, setting));
    if (found !== undefined) return found;
  }
  return undefined;
}

function describeSource(source: string, name: string, setting: string): string {
  return name === setting ? source : `${name}, ${source}`;
}

/** Reads `--name value` and `--name=value`. A boolean flag needs no value. */
function readFlags(
  table: SettingTable,
  argv: readonly string[],
  problems: Problem[],
): ReadonlyMap<string, GivenValue> {
  const settings = new Map(Object.values(table).map((each) => [each.flag, each]));
  const flags = new Map<string, GivenValue>();
  const rest = argv.filter((argument) => !HELP_FLAGS.has(argument));
  let isAfterSecret = false;
  for (let at = 0; at < rest.length; at += 1) {
    const argument = rest[at] ?? '';
    const equals = argument.indexOf('=');
    const flag = equals < 0 ? argument : argument.slice(0, equals);
    const found = settings.get(flag);
    if (found === undefined) {
      // It may be the rest of a secret: `--backend-user root secret`.
      const redacted = isAfterSecret && !flag.startsWith('--') ? '...' : withoutSecrets(argument);
      problems.push(explainUnknownFlag(redacted.replace(/[=\s].*/s, ''), [...settings.keys()]));
      const next = rest[at + 1];
      if (equals < 0 && flag.startsWith('-') && next?.startsWith('-') === false) at += 1;
      continue;
    }
    isAfterSecret = found.parser.isSecret === true;
    let text: string | undefined = argument.slice(equals + 1);
    if (equals < 0) {
      const next = rest[at + 1];
      const isAlone = next === undefined || next.startsWith('--');
      text = isAlone ? (found.parser.parse('true') === true ? 'true' : undefined) : next;
      if (!isAlone) at += 1;
    }
    if (text === undefined || text === '') {
      problems.push({
        name: flag,
        given: '',
        expected: `this flag needs a value; ${found.parser.expected}`,
      });
    } else {
      flags.set(found.name, { text, from: flag });
    }
  }
  return flags;
}

function explainUnknownFlag(flag: string, known: readonly string[]): Problem {
  if (!flag.startsWith('-')) {
    return {
      name: `"${flag}"`,
      given: '',
      expected: 'this is not a flag; write flags as --name value',
    };
  }
  const advice = adviceForFlag(flag);
  if (advice !== null) return { name: flag, given: '', expected: advice };
  const samePrefix = known.find((each) => each.startsWith(flag) || flag.startsWith(each));
  const near = samePrefix ?? nearest(flag, known);
  const hint = near === null ? 'see --help' : `did you mean ${near}? See --help`;
  return { name: flag, given: '', expected: `this program has no such flag; ${hint}` };
}

function nonEmpty(text: string | undefined, from: string): GivenValue | undefined {
  const trimmed = text?.trim() ?? '';
  return trimmed === '' ? undefined : { text: trimmed, from };
}
