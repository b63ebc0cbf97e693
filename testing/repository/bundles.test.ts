/**
 * The dashboard and the playground run in browsers, so their bundles must not use Node, and must be small.
 * The limits are here and not in the build, so that a student who adds code still gets a cluster from `npm start`.
 */
import { build } from 'esbuild';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { ROOT } from './tree.js';

/** Gzipped. The production state machines are most of both. `esbuild --analyze` shows what a bundle contains. */
const DASHBOARD_BYTES_MAX = 440 * 1024;
const PLAYGROUND_BYTES_MAX = 260 * 1024;

const gzippedBytes = (code: Uint8Array | string): number => gzipSync(code, { level: 9 }).length;

test("the dashboard's JavaScript has a bounded size", () => {
  const site = join(ROOT, 'dist/site');
  const scripts = readdirSync(site).filter((name) => name.endsWith('.js'));
  const sizes = scripts.map((name) => gzippedBytes(readFileSync(join(site, name))));
  expect(scripts).toHaveLength(2);
  expect(sizes.reduce((sum, each) => sum + each)).toBeLessThan(DASHBOARD_BYTES_MAX);
});

test('the playground is one bundle for browsers, without packages, of a bounded size', async () => {
  const { outputFiles, metafile } = await build({
    entryPoints: [join(ROOT, 'simulator/playground/index.ts')],
    bundle: true,
    minify: true,
    format: 'esm',
    platform: 'browser',
    target: 'es2022',
    write: false,
    metafile: true,
    logLevel: 'silent',
    absWorkingDir: ROOT,
  });
  const inputs = Object.keys(metafile.inputs);
  expect(
    inputs.filter((file) =>
      /node_modules|^node:|proto\/generated\/(?!messages|shapes)|wire/.test(file),
    ),
  ).toEqual([...inputs.filter((file) => file.includes('library/session/session-wire'))]);
  const imports = Object.values(metafile.outputs).flatMap((output) => output.imports);
  expect(imports).toEqual([]);
  const [bundle] = outputFiles;
  const bytes = gzippedBytes(bundle?.contents ?? '');
  expect(bytes).toBeGreaterThan(10_000);
  expect(bytes).toBeLessThan(PLAYGROUND_BYTES_MAX);
});
