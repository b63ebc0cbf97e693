/** The `.env` file: finds it, reads it, and reports lines that have no effect. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parse } from 'dotenv';
import { ownerProblem } from '../../lifecycle/file-owner.js';
import type { Environment } from './environment.js';
import { adviceForVariable } from '../etcd-flags.js';
import { variableNames, PREFIX } from './names.js';
import { nearest } from '../../text/nearest.js';
import type { Problem } from '../problem.js';
import { CLIENT_SETTINGS, NODE_SETTINGS, PROXY_SETTINGS } from '../settings/index.js';

export const DOT_ENV = '.env';

/**
 * `ours`: the file of a node or proxy, in which every line must be a Relevo setting. `any`: the file in a client's
 * working directory, which may belong to another program. There, only names that are meant for the client are checked.
 */
export type DotEnvOwner = 'ours' | 'any';

/** All names are valid in every file, because one file may serve a node, a proxy and a client. */
const ALL_NAMES = [NODE_SETTINGS, PROXY_SETTINGS, CLIENT_SETTINGS]
  .flatMap(listNames)
  .flatMap(variableNames);
const CLIENT_NAMES = listNames(CLIENT_SETTINGS);
const PROTO_LINE = /^\s*(?:export\s+)?__proto__\s*(?:=|:\s)/m;

/** The folder where the user started the command. npm runs scripts in the package's folder, and sets INIT_CWD. */
export function invocationDirectory(environment: Environment, workingDirectory: string): string {
  const { INIT_CWD: userDirectory, npm_package_json: script } = environment;
  // Programs started by npm may start others in another folder. INIT_CWD does not apply to those.
  const isScript = script !== undefined && dirname(script) === workingDirectory;
  return isScript && userDirectory !== undefined && userDirectory !== ''
    ? userDirectory
    : workingDirectory;
}

/**
 * The folder of the `.env` file and of relative paths. This is the user's folder. It is the script's folder only if
 * that one has a `.env` and the user's folder has none.
 */
export function settingsDirectory(environment: Environment, workingDirectory: string): string {
  const userDirectory = invocationDirectory(environment, workingDirectory);
  if (existsSync(join(userDirectory, DOT_ENV))) return userDirectory;
  return existsSync(join(workingDirectory, DOT_ENV)) ? workingDirectory : userDirectory;
}

/** Returns the settings in the file; empty if there is no file. Adds the problems of the file to `problems`. */
export function readDotEnv(
  directory: string,
  owner: DotEnvOwner,
  problems: Problem[],
): Environment {
  const file = join(directory, DOT_ENV);
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    const { code = 'an error' } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT') problems.push(explainReadError(file, code));
    return {};
  }
  const values = parse(text);
  for (const name of Object.keys(values)) {
    const problem = owner === 'ours' ? checkName(name) : checkClientName(name);
    if (problem !== null) problems.push({ ...problem, given: `in ${file}` });
  }
  problems.push(...findInvalidLines(text, file, owner));
  if (owner === 'ours') {
    // The parsed object never has this name as a member.
    if (PROTO_LINE.test(text)) {
      const expected = 'no setting has this name; remove the line';
      problems.push({ name: '__proto__', given: `in ${file}`, expected });
    }
  }
  return values;
}

function checkName(name: string): Pick<Problem, 'name' | 'expected'> | null {
  if (ALL_NAMES.includes(name)) return null;
  const advice = adviceForVariable(name);
  if (advice !== null) return { name, expected: advice };
  const near = nearest(name.toUpperCase(), ALL_NAMES);
  const remedy =
    near === null ? 'remove the line; .env.example lists all settings' : `did you mean ${near}?`;
  return { name, expected: `no setting has this name; ${remedy}` };
}

function checkClientName(name: string): Pick<Problem, 'name' | 'expected'> | null {
  const isForRelevo = name.startsWith(PREFIX) || nearest(name, CLIENT_NAMES) !== null;
  return isForRelevo ? checkName(name) : null;
}

/**
 * Finds what the parser would drop: a line without `=`, such as `ELECTION_TIMEOUT 10s`, and the rest of a value after `#`. No value has
 * several lines. A line may contain a secret, so a problem shows only the name of its setting.
 */
function findInvalidLines(text: string, file: string, owner: DotEnvOwner): readonly Problem[] {
  return text.split(/\r?\n/).flatMap((line, at) => {
    const [, name = '', value] =
      /^\s*(?:export\s+)?([\w.-]+)\s*(?:(?:=|:\s)\s*(.*))?/.exec(line) ?? [];
    const isForRelevo = owner === 'ours' || CLIENT_NAMES.flatMap(variableNames).includes(name);
    if (!isForRelevo || /^\s*(?:#|$)/.test(line)) return [];
    if (value !== undefined && !/^(?!["'`])[^#]*[^#\s]#/.test(value)) return [];
    const given = ALL_NAMES.includes(name) ? `"${name} ..." (${file})` : `in ${file}`;
    const expected =
      value === undefined
        ? 'expected NAME=value'
        : '# begins a comment; put quotes around the value, or a space before the comment';
    return [{ name: `line ${at + 1}`, given, expected }];
  });
}

/** One sentence for each variable that is nearly the name of a setting. It is no error, because it may belong to a script. */
export function misspeltVariables(environment: Environment): readonly string[] {
  const known = ALL_NAMES.map((name) => name.replace(PREFIX, ''));
  return Object.keys(environment).flatMap((name) => {
    if (!name.startsWith(PREFIX) || /\W/.test(name) || ALL_NAMES.includes(name)) return [];
    const near = nearest(name.slice(PREFIX.length), known);
    return near === null
      ? []
      : [`${name} in the environment is ignored; did you mean ${PREFIX}${near}?`];
  });
}

function explainReadError(file: string, code: string): Problem {
  const remedy = ownerProblem(file, 'read') ?? 'make it a readable file, or remove it';
  return {
    name: DOT_ENV,
    given: '',
    expected: `cannot read ${file} (${code}); ${remedy}`,
  };
}

function listNames(table: Readonly<Record<string, { readonly name: string }>>): readonly string[] {
  return Object.values(table).map(({ name }) => name);
}
