/**
 * Looks up the text of a setting in its sources, in order of precedence: flags, the environment, and .env. It remembers
 * where each text came from, so that an error can name the place to correct. `SettingsReader` parses the texts.
 */
import { withoutSecrets } from '#core/text/safe-text.js';
import { DOT_ENV, misspeltVariables, readDotEnv, type DotEnvStrictness } from './dot-env.js';
import { adviceForFlag, etcdVariableWarnings } from '../etcd-flags.js';
import { isServiceLink, variableNames, prefixedName, type Environment } from './names.js';
import { nearest } from '../../text/nearest.js';
import type { Problem } from '../problem.js';
import type { SettingTable } from '../setting.js';

/** The text of a setting, and its source as messages name it: `--port`, `environment` or `.env`. */
export interface GivenValue {
  readonly text: string;
  readonly from: string;
  readonly place: 'flag' | 'environment' | typeof DOT_ENV | 'saved';
}

export interface Sources {
  /** Returns the value from the first source that has this setting, if any. An empty text counts as not given. */
  given(name: string): GivenValue | undefined;
  /** Unknown flags, unknown names in .env, and an unreadable .env. */
  readonly problems: readonly Problem[];
  /** Sentences about ignored variables. Calls of `given` can add to them. */
  readonly warnings: ReadonlySet<string>;
}

const HELP_FLAGS: ReadonlySet<string> = new Set(['--help', '-h']);

export function asksForHelp(argv: readonly string[]): boolean {
  return argv.some((argument) => HELP_FLAGS.has(argument));
}

/**
 * Reads the flags of `table` from `argv`, which excludes the program's name, and `.env`
 * from `directory`. It does not throw.
 */
export function openSources(
  table: SettingTable,
  argv: readonly string[],
  environment: Environment,
  directory: string,
  strictness: DotEnvStrictness = 'ours',
): Sources {
  const problems: Problem[] = [];
  const flags = readFlags(table, argv, problems);
  const warnings = new Set([
    ...etcdVariableWarnings(environment),
    ...misspeltVariables(environment),
  ]);
  const dotEnvValues = readDotEnv(directory, strictness, problems, warnings);
  const given = (settingName: string): GivenValue | undefined => {
    if (flags.has(settingName)) return flags.get(settingName);
    for (const variable of findVariables(environment, 'environment', settingName)) {
      if (!isServiceLink(variable.name, variable.text)) return variable;
      warnings.add(
        `${variable.name}=${JSON.stringify(variable.text)} in the environment is ignored, because a container platform set it for a ` +
          `service with that name; to choose a value, set ${prefixedName(settingName)} yourself`,
      );
    }
    return findVariables(dotEnvValues, DOT_ENV, settingName)[0];
  };
  return { given, problems, warnings };
}

/** Returns the variables of `source` that give the setting a value, in order of precedence. */
function findVariables(variables: Environment, source: GivenValue['place'], settingName: string) {
  return variableNames(settingName).flatMap((name) => {
    const text = variables[name]?.trim() ?? '';
    const from = name === settingName ? source : `${name}, ${source}`;
    return text === '' ? [] : [{ name, text, from, place: source }];
  });
}

/**
 * Reads `--name value` and `--name=value`. A boolean flag, whose parser turns the text `true` into
 * true, needs no value.
 */
function readFlags(
  table: SettingTable,
  argv: readonly string[],
  problems: Problem[],
): ReadonlyMap<string, GivenValue> {
  const settings = new Map(Object.values(table).map((each) => [each.flag, each]));
  const flags = new Map<string, GivenValue>();
  const args = argv.filter((argument) => !HELP_FLAGS.has(argument));
  let isAfterSecret = false;
  for (let index = 0; index < args.length; index += 1) {
    const argument = args[index] ?? '';
    const next = args[index + 1];
    const equalsIndex = argument.indexOf('=');
    const flag = equalsIndex < 0 ? argument : argument.slice(0, equalsIndex);
    const setting = settings.get(flag);
    if (setting === undefined) {
      // A stray argument may be the rest of a secret, as in `--backend-user root secret`, so it is not shown.
      const redacted = isAfterSecret && !flag.startsWith('--') ? '...' : withoutSecrets(argument);
      problems.push(explainUnknownFlag(redacted.replace(/[=\s].*/s, ''), [...settings.keys()]));
      // The value of an unknown flag is skipped, so that it does not cause a second error.
      if (equalsIndex < 0 && flag.startsWith('-') && next?.startsWith('-') === false) index += 1;
      continue;
    }
    isAfterSecret = setting.parser.isSecret === true;
    let text = '';
    if (equalsIndex >= 0) text = argument.slice(equalsIndex + 1);
    else if (next !== undefined && !next.startsWith('--')) {
      text = next;
      index += 1;
    } else if (setting.parser.parse('true') === true) text = 'true';
    if (text === '') {
      problems.push({
        name: flag,
        given: '',
        expected: `this flag needs a value; ${setting.parser.expected}`,
      });
    } else {
      flags.set(setting.name, { text, from: flag, place: 'flag' });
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
  const suggestion = samePrefix ?? nearest(flag, known);
  const hint = suggestion === null ? 'see --help' : `did you mean ${suggestion}? See --help`;
  return { name: flag, given: '', expected: `this program has no such flag; ${hint}` };
}
