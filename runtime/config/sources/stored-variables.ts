/**
 * `relevo run` may give its program a stored setting with a name that a client reads too, such as TLS_DIR. That setting
 * belongs to the program. So `run` notes what it has replaced, and a client below `run` reads that instead.
 */
import { CLIENT_SETTINGS, CLUSTER_SETTINGS } from '../settings/index.js';
import { PREFIX, type Environment } from './names.js';

const NOTE = `${PREFIX}RUN_REPLACED`;

/** A stored name with the prefix needs `--allow`, so it is meant for Relevo. */
const SHARED_NAMES = [...Object.values(CLIENT_SETTINGS), CLUSTER_SETTINGS.nodes]
  .map(({ name }) => name)
  .filter((name) => !name.startsWith(PREFIX));

type Note = Readonly<
  Record<string, { readonly stored: string; readonly own?: string | undefined }>
>;

/** Returns `environment` with the stored variables, and with a note of those that no client may read. */
export function withStoredVariables(environment: Environment, stored: Environment): Environment {
  const own = withoutStoredVariables(environment);
  // Windows ignores the case of names.
  const replaced = Object.keys(stored)
    .filter((name) => SHARED_NAMES.includes(name.toUpperCase()))
    .map((name) => [name, { stored: stored[name], own: own[name] }] as const);
  if (replaced.length === 0) return { ...environment, ...stored };
  const note = JSON.stringify({ ...readNote(environment), ...Object.fromEntries(replaced) });
  return { ...environment, ...stored, [NOTE]: note };
}

/** A variable that the program has changed since then is its own again. */
export function withoutStoredVariables(environment: Environment): Environment {
  const restored = Object.entries(readNote(environment))
    .filter(([name, { stored }]) => environment[name] === stored)
    .map(([name, { own }]) => [name, own] as const);
  return restored.length === 0 ? environment : { ...environment, ...Object.fromEntries(restored) };
}

const readNote = (environment: Environment): Note => JSON.parse(environment[NOTE] || '{}') as Note;
