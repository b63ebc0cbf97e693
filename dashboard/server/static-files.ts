/** The built files of the page. They are few and small, and are read once. */
import { readdirSync, readFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export interface StaticFile {
  readonly type: string;
  readonly data: Buffer;
  /** The header cache-control. */
  readonly caching: string;
}

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.json': 'application/json',
  '.txt': 'text/plain; charset=utf-8',
  '.webmanifest': 'application/manifest+json',
};

/** The files by path; `/` is the first page. Null: the page was not built. */
export function staticFiles(folder: string): ReadonlyMap<string, StaticFile> | null {
  let names: readonly string[];
  try {
    names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  } catch {
    return null;
  }
  const files = new Map<string, StaticFile>();
  for (const name of names) {
    const type = TYPES[extname(name)];
    if (type === undefined) continue;
    const path = `/${name.replaceAll('\\', '/')}`;
    const data = readFileSync(join(folder, name));
    // A name with a hash changes with the contents, so a browser may keep the file forever.
    const caching = /-[A-Z0-9]{8}\./.test(name) ? 'max-age=31536000, immutable' : 'no-store';
    files.set(path, { type, data, caching });
  }
  const first = files.get('/index.html');
  if (first === undefined) return null;
  files.set('/', first);
  return files;
}

/** The build puts the files into dist/site, and the artefact into site/. Null: the page was not built. */
export function builtDashboard(): ReadonlyMap<string, StaticFile> | null {
  return staticFiles(fileURLToPath(new URL('../../site', import.meta.url)));
}
