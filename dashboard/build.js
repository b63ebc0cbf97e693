// Builds the dashboard from dashboard/src into dist/site: a few files with a hash of their content in the name. The
// dashboard loads nothing from other hosts. The worker contains the production core and is a separate file.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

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
  logLevel: 'warning',
  jsx: 'automatic',
  jsxImportSource: 'preact',
};

/**
 * Writes to the `Output` of tools/build/output.js. testing/repository/bundles.test.ts limits the size of the result.
 */
export async function buildDashboard(output) {
  const worker = await bundle(output, 'src/sources/worker.ts');
  const style = await bundle(output, 'src/style.css');
  const main = await bundle(output, 'src/main.tsx', {
    WORKER_FILE: JSON.stringify(worker),
    LESSONS_FILE: JSON.stringify(await writeLessons(output)),
  });
  const html = readFileSync(join(here, 'index.html'), 'utf8')
    .replace('STYLE_FILE', style)
    .replace('SCRIPT_FILE', main);
  output.write(`${OUT}/index.html`, html);
}

/** Writes all scenarios and their texts into one file. */
async function writeLessons(output) {
  // As a bundle, the parser loads much faster. It finds the scenarios relative to this folder.
  const [parser] = await output.bundle({
    entryPoints: ['tools/scenarios/files.ts'],
    outfile: 'dist/tools/scenarios/files.bundle.js',
    bundle: true,
    preserveSymlinks: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
  });
  const { listScenarios, readScenario, parseLesson } = await import(pathToFileURL(parser).href);
  const lessons = listScenarios().map((name) => {
    const source = readScenario(name);
    const { scenario, texts } = parseLesson(source);
    const plain = Object.entries(texts).map(([language, { title, about, steps }]) => {
      return [language, { title, about, steps: Object.fromEntries(steps) }];
    });
    return { name, text: source.text, rule: scenario.rule, texts: Object.fromEntries(plain) };
  });
  return writeHashed(output, 'lessons', 'json', JSON.stringify(lessons));
}

/** Writes a file with a hash of its content in the name. */
function writeHashed(output, stem, extension, text) {
  const sum = createHash('sha256').update(text).digest('hex').slice(0, 8).toUpperCase();
  const name = `${stem}-${sum}.${extension}`;
  output.write(`${OUT}/${name}`, text);
  return name;
}

/** Bundles one entry point, and returns the name of the output file. */
async function bundle(output, path, define = {}) {
  const [file] = await output.bundle({
    ...ESBUILD_OPTIONS,
    entryPoints: [join(here, path)],
    define,
  });
  return basename(file);
}
