/**
 * Loads the built files of the dashboard for its server. They are few and small, so they are read once and kept in
 * memory. A request therefore never reaches the file system.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CompressibleBody } from './compressible-body.js';

export interface StaticFile {
  readonly type: string;
  readonly body: CompressibleBody;
  /** The value of the header cache-control. */
  readonly caching: string;
}

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.json': 'application/json',
  '.txt': 'text/plain; charset=utf-8',
  '.webmanifest': 'application/manifest+json',
};

/** Returns the files by URL path, with index.html also at `/`. Returns null if the directory has no built dashboard. */
export function readStaticFiles(directory: string): ReadonlyMap<string, StaticFile> | null {
  let names: readonly string[];
  try {
    names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  } catch {
    return null;
  }
  const files = new Map<string, StaticFile>();
  for (const name of names) {
    const type = CONTENT_TYPES[extname(name)];
    if (type === undefined) continue;
    const path = `/${name.replaceAll('\\', '/')}`;
    const body = new CompressibleBody(readFileSync(join(directory, name)));
    // A name with a hash changes with the contents, so a browser may keep the file forever.
    const caching = /-[A-Z0-9]{8}\./.test(name) ? 'max-age=31536000, immutable' : 'no-store';
    files.set(path, { type, body, caching });
  }
  const index = files.get('/index.html');
  if (index === undefined) return null;
  files.set('/', index);
  return files;
}

/** Loads the files from where they are installed: dist/site after a build, and site/ in the release artefact. */
export function readBuiltDashboard(): ReadonlyMap<string, StaticFile> | null {
  return readStaticFiles(fileURLToPath(new URL('../../site', import.meta.url)));
}
