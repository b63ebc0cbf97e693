/**
 * Recognizes the `.env` of an application, in whose folder a developer starts Relevo. Its `PORT` or `LOG_LEVEL` is not
 * meant for Relevo, and its other names are not mistakes.
 */
import { join } from 'node:path';
import { readTextFile } from '../../text/encoding.js';

/**
 * The settings whose names are common in applications. There they count only with the prefix.
 * DATA_DIR and the TLS settings are not listed: if Relevo ignored them by mistake, it would start without its data,
 * or run with less protection.
 */
export const COMMON_NAMES: readonly string[] = [
  'HOST',
  'PORT',
  'HTTP_PORT',
  'PROXY_HOST',
  'PROXY_PORT',
  'LOG_LEVEL',
  'LOG_FORMAT',
  'CORS',
  'BACKEND',
  'HEARTBEAT',
  'MAX_MEMORY',
  'QUEUE_TIMEOUT',
  'REQUEST_TIMEOUT',
];

/**
 * A file that names a cluster belongs to a server. Any other belongs to the npm package in `directory`, which may be a
 * clone of Relevo. Without a package, it belongs to an application if it has a foreign name.
 */
export function belongsToApplication(
  values: Readonly<Record<string, string>>,
  directory: string,
  isForeign: (name: string) => boolean,
): boolean {
  if ('NODES' in values || /^etcds?:/i.test(values['BACKEND'] ?? '')) return false;
  return isAnotherPackage(directory) ?? Object.keys(values).some(isForeign);
}

/** Returns null if the directory is not an npm package. */
function isAnotherPackage(directory: string): boolean | null {
  try {
    const text = readTextFile(join(directory, 'package.json'));
    return (JSON.parse(text) as { readonly name?: unknown }).name !== 'relevo';
  } catch {
    return null;
  }
}
