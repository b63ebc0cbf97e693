/**
 * Looks up the text of a setting in its sources, in order of precedence: flags, the environment, and .env. It remembers where
 * each text came from, so that an error can name the place to correct. `SettingsReader` parses the texts.
 */
import { withoutSecrets } from '../../../core/text/safe-text.js';
import { DOT_ENV, misspeltVariables, readDotEnv, type DotEnvOwner } from './dot-env.js';
import { adviceForFlag, ignoredEtcdVariables } from '../etcd-flags.js';
import { isServiceLink, variableNames, prefixedName, type Environment } from './names.js';
import { nearest } from '../../text/nearest.js';
import type { Problem } from '../problem.js';
import type { SettingTable } from '../setting.js';

/** The text of a setting, and its source as messages name it: `--port`, `environment` or `.env`. */
export interface GivenValue {
  readonly text: string;
  readonly from: string;
}

export interface Sources {
  /** Returns the value from the first source that has this setting, if any. An empty text counts as not given. */
  given(name: string): GivenValue | undefined;
  /** Unknown flags, unknown names in .env, and an unreadable .env. */
  readonly problems: readonly Problem[];
  /** Sentences about ignored environment variables. Calls of `given` can add to them. */
  readonly warnings: ReadonlySet<string>;
}

const HELP_FLAGS: ReadonlySet<string> = new Set(['--help', '-h']);

export function asksForHelp(argv: readonly string[]): boolean {
  return argv.some((argument) => HELP_FLAGS.has(argument));
}

/** Reads the flags of `table` from `argv`, which excludes the program's name, and `.env` from `directory`. It does not throw. */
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
  const given = (setting: string): GivenValue | undefined => {
    if (flags.has(setting)) return flags.get(setting);
    for (const found of findVariables(environment, 'environment', setting)) {
      if (!isServiceLink(found.name, found.text)) return found;
      warnings.add(
        `${found.name}=${JSON.stringify(found.text)} in the environment is ignored, because a container platform set it for a ` +
          `service with that name; to override it, set ${prefixedName(setting)} yourself`,
      );
    }
    return findVariables(file, DOT_ENV, setting)[0];
  };
  return { given, problems, warnings };
}

/** Returns the variables of `source` that give the setting a value, in order of precedence. */
function findVariables(variables: Environment, source: string, setting: string) {
  return variableNames(setting).flatMap((name) => {
    const text = variables[name]?.trim() ?? '';
    const from = name === setting ? source : `${name}, ${source}`;
    return text === '' ? [] : [{ name, text, from }];
  });
}

/** Reads `--name value` and `--name=value`. A boolean flag, whose parser turns the text `true` into true, needs no value. */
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
    const next = rest[at + 1];
    const equals = argument.indexOf('=');
    const flag = equals < 0 ? argument : argument.slice(0, equals);
    const found = settings.get(flag);
    if (found === undefined) {
      // A stray argument may be the rest of a secret, as in `--backend-user root secret`, so it is not shown.
      const redacted = isAfterSecret && !flag.startsWith('--') ? '...' : withoutSecrets(argument);
      problems.push(explainUnknownFlag(redacted.replace(/[=\s].*/s, ''), [...settings.keys()]));
      // The value of an unknown flag is skipped, so that it does not cause a second error.
      if (equals < 0 && flag.startsWith('-') && next?.startsWith('-') === false) at += 1;
      continue;
    }
    isAfterSecret = found.parser.isSecret === true;
    let text = '';
    if (equals >= 0) text = argument.slice(equals + 1);
    else if (next !== undefined && !next.startsWith('--')) {
      text = next;
      at += 1;
    } else if (found.parser.parse('true') === true) text = 'true';
    if (text === '') {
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
