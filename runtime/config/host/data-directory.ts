/**
 * Finds the data directory of this host's node for commands such as `relevo inspect`. It reads only DATA_DIR,
 * so these commands also work while another setting is wrong.
 */
import { resolve } from 'node:path';
import type { Environment } from '../sources/names.js';
import { NODE_SETTINGS } from '../settings/index.js';
import { openSources } from '../sources/sources.js';

/** Returns DATA_DIR from `environment` or from `.env` in `directory` as an absolute path, or null if it is not set. */
export function dataDirectorySetting(environment: Environment, directory: string): string | null {
  // `any` tolerates unknown names in .env.
  const sources = openSources(NODE_SETTINGS, [], environment, directory, 'any');
  const given = sources.given(NODE_SETTINGS.dataDirectory.name);
  return given === undefined ? null : resolve(directory, given.text);
}
