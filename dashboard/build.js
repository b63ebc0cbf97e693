// Builds the dashboard from dashboard/src into dist/site: a few files with a hash of their content in the name. The
// dashboard loads nothing from other hosts. The worker contains the production core and is a separate file.
import { build } from 'esbuild';
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const here = fileURLToPath(new URL('.', import.meta.url));
const OUT = 'dist/site';

const ESBUILD_OPTIONS = {
  bundle: true,
  // The hash in a file's name depends on the paths of its sources, and node_modules may be a link.
  preserveSymlinks: true,
  format: 'esm',
  platform: 'browser',
  target: ['es2022'],
  minify: true,
  legalComments: 'none',
  entryNames: '[name]-[hash]',
  outdir: OUT,
  metafile: true,
  logLevel: 'warning',
  jsx: 'automatic',
  jsxImportSource: 'preact',
};

/** testing/repository/bundles.test.ts limits the size of the result. */
export async function buildDashboard() {
  mkdirSync(OUT, { recursive: true });
  const worker = await bundle('src/sources/worker.ts');
  const style = await bundle('src/style.css');
  const main = await bundle('src/main.tsx', {
    WORKER_FILE: JSON.stringify(`/${worker}`),
    LESSONS_FILE: JSON.stringify(`/${await writeLessons()}`),
  });
  const html = readFileSync(join(here, 'index.html'), 'utf8')
    .replace('STYLE_FILE', style)
    .replace('SCRIPT_FILE', main);
  writeFileSync(join(OUT, 'index.html'), html);
}

/**
 * Writes all scenarios and their texts into one file. The compiled parser in dist/ reads them, so it is built first.
 */
async function writeLessons() {
  const { listScenarios, readScenario, parseLesson } = await import(
    new URL('../dist/tools/scenarios/files.js', import.meta.url).href
  );
  const lessons = listScenarios().map((name) => {
    const source = readScenario(name);
    const { scenario, texts } = parseLesson(source);
    const plain = Object.entries(texts).map(([language, { title, about, steps }]) => {
      return [language, { title, about, steps: Object.fromEntries(steps) }];
    });
    return { name, text: source.text, rule: scenario.rule, texts: Object.fromEntries(plain) };
  });
  return writeHashed('lessons', 'json', JSON.stringify(lessons));
}

/** Writes a file with a hash of its content in the name. */
function writeHashed(stem, extension, text) {
  const sum = createHash('sha256').update(text).digest('hex').slice(0, 8).toUpperCase();
  const name = `${stem}-${sum}.${extension}`;
  writeFileSync(join(OUT, name), text);
  return name;
}

/** Bundles one entry point, and returns the name of the output file. */
async function bundle(path, define = {}) {
  const { metafile } = await build({ ...ESBUILD_OPTIONS, entryPoints: [join(here, path)], define });
  const [output] = Object.keys(metafile.outputs);
  return basename(output);
}
