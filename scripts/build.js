// Compiles every TypeScript source to one JavaScript file of the same name in dist/. This only removes the types, which
// takes less than a second. `npm run verify` checks them. Then it bundles the programs, and the page.
import { build } from 'esbuild';
import { rmSync, writeFileSync } from 'node:fs';
import { buildDashboard } from '../dashboard/build.js';
import { sources, stampOfSources } from './sources.js';

rmSync('dist', { recursive: true, force: true });
await build({
  entryPoints: sources(),
  outdir: 'dist',
  outbase: '.',
  format: 'esm',
  platform: 'node',
  target: 'node20',
  sourcemap: true,
  logLevel: 'warning',
});
await import('./programs.js');
await buildDashboard();
writeFileSync('dist/.stamp', stampOfSources());
