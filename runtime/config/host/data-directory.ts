/** The data directory of the node on this host, for commands that read it. */
import { resolve } from 'node:path';
import type { Environment } from '../sources/environment.js';
import { NODE_SETTINGS } from '../settings/index.js';
import { openSources } from '../sources/sources.js';

/** DATA_DIR from `environment`, or from `.env` in `directory`, as an absolute path; null: it is not set. */
export function dataDirectorySetting(environment: Environment, directory: string): string | null {
  const sources = openSources(NODE_SETTINGS, [], environment, directory, 'any');
  const given = sources.given(NODE_SETTINGS.dataDirectory.name);
  return given === undefined ? null : resolve(directory, given.text);
}
