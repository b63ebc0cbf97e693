// Builds the dashboard from dashboard/src into dist/site: a few files with a hash of their content in the name. The
// dashboard loads nothing from other hosts. The worker contains the production core and is a separate file.
import { build } from 'esbuild';
import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const here = fileURLToPath(new URL('.', import.meta.url));
const OUT = 'dist/site';
const KEPT = 'testing/mutants/kept';
/** Size limit for all JavaScript of the dashboard, gzipped, in bytes. Most of it is the production core. */
const SCRIPT_BYTES_MAX = 310_000;

const COMMON = {
  bundle: true,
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

/** Throws if the JavaScript is larger than SCRIPT_BYTES_MAX. */
export async function buildDashboard() {
  mkdirSync(OUT, { recursive: true });
  const worker = await built('src/sources/worker.ts');
  const style = await built('src/style.css');
  const page = await built('src/main.tsx', {
    WORKER_FILE: JSON.stringify(`/${worker}`),
    LESSONS_FILE: JSON.stringify(`/${await lessonsFile()}`),
    BUGS_FILE: JSON.stringify(`/${bugsFile()}`),
  });
  const html = readFileSync(join(here, 'index.html'), 'utf8')
    .replace('STYLE_FILE', style)
    .replace('PAGE_FILE', page);
  writeFileSync(join(OUT, 'index.html'), html);
  checkBytes([worker, page]);
}

function checkBytes(scripts) {
  const bytes = scripts
    .map((name) => gzipSync(readFileSync(join(OUT, name)), { level: 9 }).length)
    .reduce((sum, each) => sum + each, 0);
  if (bytes <= SCRIPT_BYTES_MAX) return;
  throw new Error(
    `the dashboard's JavaScript takes ${bytes} bytes gzipped, more than the ${SCRIPT_BYTES_MAX} that are allowed: ` +
      'see what it contains (esbuild --analyze), or raise SCRIPT_BYTES_MAX in dashboard/build.js and say why',
  );
}

/** The scenarios and their texts from scenarios/. The compiled program in dist/ parses them. */
async function lessonsFile() {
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
  return named('lessons', 'json', JSON.stringify(lessons));
}

/** The list of mutants, from the first lines of their counter-examples. Each counter-example is a file of its own. */
function bugsFile() {
  const kept = readdirSync(KEPT).filter((file) => file.endsWith('.txt'));
  const bugs = kept.map((file) => {
    const text = readFileSync(join(KEPT, file), 'utf8');
    const [name, what, ...facts] = text.split('\n', 5);
    const [rule, source, foundBy] = facts.map((line) => line.slice(line.indexOf(': ') + 2));
    return { name, what, rule, source, foundBy, trace: `/${named(`trace-${name}`, 'txt', text)}` };
  });
  return named('bugs', 'json', JSON.stringify(bugs));
}

/** Writes a file with a hash of its content in the name. */
function named(stem, ending, text) {
  const sum = createHash('sha256').update(text).digest('hex').slice(0, 8).toUpperCase();
  const name = `${stem}-${sum}.${ending}`;
  writeFileSync(join(OUT, name), text);
  return name;
}

async function built(path, define = {}) {
  const { metafile } = await build({ ...COMMON, entryPoints: [join(here, path)], define });
  const [output] = Object.keys(metafile.outputs);
  return basename(output);
}
