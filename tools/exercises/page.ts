/**
 * Writes a counter-example as one HTML file: the single-file dashboard, which opens a lesson. The lesson is in the
 * file, because terminals break long links, and desktops drop the part of a file's URL after `#`.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';

const STANDALONE = fileURLToPath(new URL('../../../dashboard/standalone.js', import.meta.url));

/**
 * Returns the URL of the file. Its name depends on the lesson, so that the results of a class do
 * not replace each other.
 */
export function writePage(directory: string, name: string, lesson: string): string {
  const hash = createHash('sha256').update(lesson).digest('hex').slice(0, 8);
  const file = join(directory, `${name}-${hash}.html`);
  // This is the uncompressed form of dashboard/src/state/link.ts.
  const opener = `<script>if (!location.hash) history.replaceState(null, '', '#lesson=1.${Buffer.from(lesson).toString('base64url')}')</script>`;
  mkdirSync(directory, { recursive: true });
  writeFileSync(file, buildDashboard().replace('</head>', `${opener}</head>`));
  return pathToFileURL(file).href;
}

function buildDashboard(): string {
  const directory = mkdtempSync(join(tmpdir(), 'relevo-exercise-'));
  try {
    execFileSync(process.execPath, [STANDALONE, '--out', directory]);
    return readFileSync(join(directory, 'index.html'), 'utf8');
  } finally {
    rmSync(directory, { recursive: true });
  }
}
