/**
 * Finds and reads the `.env` file. It reports malformed lines and unknown names, which would otherwise leave a default
 * in effect unnoticed.
 */
import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ownerProblem } from '../../lifecycle/file-owner.js';
import { adviceForVariable } from '../etcd-flags.js';
import { belongsToApplication, COMMON_NAMES } from './application-env.js';
import { HTTP_PROXY_VARIABLE, variableNames, PREFIX, type Environment } from './names.js';
import { nearest } from '../../text/nearest.js';
import { decodeText, REPLACED } from '../../text/encoding.js';
import { readEnvStatements, type EnvStatement } from '../../text/env-statements.js';
import type { Problem } from '../problem.js';
import { CLIENT_SETTINGS, NODE_SETTINGS, PROXY_SETTINGS } from '../settings/index.js';
import { MIB } from '../settings/units.js';

export const DOT_ENV = '.env';

/**
 * Says how strictly a file is checked. A node or a proxy uses `ours`: every line must be a Relevo setting,
 * unless the file belongs to an application. A client uses `any`: only the client's names are checked.
 */
export type DotEnvStrictness = 'ours' | 'any';

/** All names are valid in every file, because one file may serve a node, a proxy and a client. */
const ALL_NAMES = [NODE_SETTINGS, PROXY_SETTINGS, CLIENT_SETTINGS]
  .flatMap(listNames)
  .flatMap(variableNames);
const BARE_NAMES = ALL_NAMES.map((name) => name.replace(PREFIX, ''));
const CLIENT_NAMES = listNames(CLIENT_SETTINGS);
const FILE_BYTES_MAX = MIB;
/** Only a list, such as NODES, has a use for several lines. Elsewhere, a quote may have been left open. */
const LINE_BREAK_IN_ITEM = /[^,\s][^\S\n]*\n\s*[^,\s]/;

/**
 * Returns the directory in which the user typed the command. npm changes to the package's directory, and sets INIT_CWD.
 */
export function invocationDirectory(environment: Environment, workingDirectory: string): string {
  const { INIT_CWD: userDirectory, npm_package_json: packageJson } = environment;
  // Programs started by npm may start others in another directory. INIT_CWD does not apply to those.
  const isNpmScript = packageJson !== undefined && dirname(packageJson) === workingDirectory;
  return isNpmScript && userDirectory !== undefined && userDirectory !== ''
    ? userDirectory
    : workingDirectory;
}

/**
 * Returns the directory in which `.env` is read and relative paths start. This is the user's directory,
 * unless it has no `.env` and the directory of the npm script has one.
 */
export function settingsDirectory(environment: Environment, workingDirectory: string): string {
  const userDirectory = invocationDirectory(environment, workingDirectory);
  if (existsSync(join(userDirectory, DOT_ENV))) return userDirectory;
  return existsSync(join(workingDirectory, DOT_ENV)) ? workingDirectory : userDirectory;
}

/** Returns the settings in the file; empty if there is no file. Adds to `problems` and to `warnings`. */
export function readDotEnv(
  directory: string,
  strictness: DotEnvStrictness,
  problems: Problem[],
  warnings: Set<string>,
): Environment {
  const file = join(directory, DOT_ENV);
  const statements = [...readEnvStatements(readText(file, problems))];
  const values = Object.fromEntries(
    statements.flatMap(({ name, value }) => (value === null ? [] : [[name, value] as const])),
  );
  const isShared = belongsToApplication(values, directory, isForeign);
  const isIgnored = (name: string): boolean => isShared && COMMON_NAMES.includes(name);
  for (const name of Object.keys(values)) {
    const expected = strictness === 'ours' ? checkSettingName(name) : checkClientName(name);
    if (expected === null) continue;
    // Docker Compose reads the same file, and may need these.
    if (!isShared && HTTP_PROXY_VARIABLE.test(name))
      warnings.add(`${name} in ${DOT_ENV} is ignored: for S3, set it in the environment`);
    else if (!isShared || isMisspeltWithPrefix(name))
      problems.push({ name, given: `in ${file}`, expected });
    else if (!isForeign(name)) warnings.add(`${name} in ${DOT_ENV} is ignored: ${expected}`);
  }
  const ignored = Object.keys(values).filter(isIgnored);
  if (ignored.length > 0) {
    warnings.add(
      `${DOT_ENV} belongs to an application, so Relevo ignores its ${ignored.join(', ')}; ` +
        `to set one of these for Relevo, add the prefix ${PREFIX}`,
    );
  }
  const isForRelevo = (name: string): boolean =>
    strictness === 'any'
      ? CLIENT_NAMES.flatMap(variableNames).includes(name)
      : !isShared || (ALL_NAMES.includes(name) && !isIgnored(name));
  for (const statement of statements) {
    if (isForRelevo(statement.name)) problems.push(...checkStatement(statement, file));
  }
  // Another encoding does no harm in a comment, or in a value of an application.
  for (const [name, value] of Object.entries(values)) {
    if (isForRelevo(name) && value.includes(REPLACED))
      problems.push({
        name,
        given: `in ${file}`,
        expected: 'this is not UTF-8; save the file as UTF-8',
      });
  }
  return Object.fromEntries(Object.entries(values).filter(([name]) => !isIgnored(name)));
}

/** Returns an empty text if there is no file. It also does so, and adds to `problems`, if the file is unusable. */
function readText(file: string, problems: Problem[]): string {
  const refuse = (expected: string): string => {
    problems.push({ name: DOT_ENV, given: '', expected });
    return '';
  };
  let bytes: Buffer;
  try {
    bytes = readStart(file, FILE_BYTES_MAX + 1);
  } catch (error) {
    const { code = 'an error' } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return '';
    const remedy = ownerProblem(file, 'read') ?? 'make it a readable file, or remove it';
    return refuse(`cannot read ${file} (${code}); ${remedy}`);
  }
  if (bytes.length > FILE_BYTES_MAX)
    return refuse(
      `${file} is larger than ${FILE_BYTES_MAX / MIB} MiB, the limit for settings; shorten it, or work in another folder`,
    );
  const text = decodeText(bytes);
  // UTF-16 has a zero byte in each ASCII character, and UTF-8 has none.
  if (text.includes('\0') || (bytes.includes(0) && /\w{3}=/.test(bytes.toString('latin1'))))
    return refuse(
      `${file} mixes UTF-16 with another encoding (>> in PowerShell can cause this); write the file again in an editor`,
    );
  return text;
}

/** It does not ask for the file's size, because a password manager may supply `.env` as a named pipe. */
function readStart(file: string, bytesMax: number): Buffer {
  const bytes = Buffer.allocUnsafe(bytesMax);
  const descriptor = openSync(file, 'r');
  try {
    for (let length = 0; ;) {
      const read = readSync(descriptor, bytes, length, bytesMax - length, null);
      if (read === 0) return bytes.subarray(0, length);
      length += read;
    }
  } finally {
    closeSync(descriptor);
  }
}

/** Returns true for a name that resembles no setting of Relevo or etcd. */
function isForeign(name: string): boolean {
  if (ALL_NAMES.includes(name) || name.startsWith(PREFIX)) return false;
  return adviceForVariable(name) === null && nearest(name.toUpperCase(), ALL_NAMES) === null;
}

/** Matches RELEVO_TIMEOT and RELVO_TIMEOUT. An application may have a RELEVO_URL or a RELAY_TIMEOUT of its own. */
function isMisspeltWithPrefix(name: string): boolean {
  const end = name.indexOf('_') + 1;
  return (
    nearest(name.slice(0, end), [PREFIX]) !== null && nearest(name.slice(end), BARE_NAMES) !== null
  );
}

/** Returns null for the name of a setting. For any other name, it says what to do. */
export function checkSettingName(name: string): string | null {
  if (ALL_NAMES.includes(name)) return null;
  const advice = adviceForVariable(name);
  if (advice !== null) return advice;
  const closest = nearest(name.toUpperCase(), ALL_NAMES);
  const remedy =
    closest === null
      ? 'remove the line, or look up the name in docs/settings.md'
      : `did you mean ${closest}?`;
  return `no setting has this name; ${remedy}`;
}

function checkClientName(name: string): string | null {
  const isForRelevo = name.startsWith(PREFIX) || nearest(name, CLIENT_NAMES) !== null;
  return isForRelevo ? checkSettingName(name) : null;
}

/** A line may contain a secret, so a problem shows only the name of its setting. */
function checkStatement({ line, name, value, problem }: EnvStatement, file: string): Problem[] {
  const spansLines = LINE_BREAK_IN_ITEM.test(value ?? '');
  const expected =
    problem ?? (spansLines ? 'a value may have a line break only after a comma' : null);
  if (expected === null) return [];
  const given = ALL_NAMES.includes(name) ? `"${name} ..." (${file})` : `in ${file}`;
  return [{ name: `line ${line}`, given, expected }];
}

/**
 * Returns a warning for each `RELEVO_` variable that resembles a setting. It is not an error,
 * because a script may use it.
 */
export function misspeltVariables(environment: Environment): readonly string[] {
  return Object.keys(environment).flatMap((name) => {
    if (!name.startsWith(PREFIX) || /\W/.test(name) || ALL_NAMES.includes(name)) return [];
    const closest = nearest(name.slice(PREFIX.length), BARE_NAMES);
    return closest === null
      ? []
      : [`${name} in the environment is ignored; did you mean ${PREFIX}${closest}?`];
  });
}

function listNames(table: Readonly<Record<string, { readonly name: string }>>): readonly string[] {
  return Object.values(table).map(({ name }) => name);
}
