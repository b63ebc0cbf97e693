// `npm run build`: writes dist/ with esbuild. It only removes the types; `npm run typecheck` checks them.
import { build } from 'esbuild';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { buildDashboard } from '../../dashboard/build.js';
import { BUNDLED_PROTOS, PROGRAM_OPTIONS } from '../package/bundle.js';
import { BUILD, sources } from './sources.js';

// A source that changes during the build must cause another one.
const stamp = BUILD.stamp();
rmSync('dist', { recursive: true, force: true });

// One file for each source.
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

// Node resolves `#core/...` from the nearest package.json, so this one leads to the built files.
const { version, type, imports } = JSON.parse(readFileSync('package.json', 'utf8'));
writeFileSync('dist/package.json', JSON.stringify({ version, type, imports }));

// The main file of each service is a bundle. A node has 700 modules, so a bundle starts in half the time.
await build({
  ...PROGRAM_OPTIONS,
  entryPoints: [
    'tools/command/main.ts',
    ...['leader', 'follower', 'proxy', 'client'].map((name) => `services/${name}/main.ts`),
    ...['leader', 'follower'].map((name) => `services/node/process/faults/${name}/main.ts`),
  ],
  outdir: 'dist',
  outbase: '.',
  // As in the package, so that the code finds the .proto files and the dashboard from there.
  chunkNames: 'lib/bin/shared-[hash]',
  write: true,
  metafile: false,
});
for (const [from, to] of BUNDLED_PROTOS) cpSync(from, `dist/${to}`, { recursive: true });

await buildDashboard();
writeFileSync(BUILD.stampFile, stamp);
