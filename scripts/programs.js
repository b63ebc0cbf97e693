// Bundles the programs that clusters start, each into the place of its main file in dist/. Node needs about a
// millisecond to load a module, and a node has 700, so a bundle starts in half the time.
import { build } from 'esbuild';
import { cpSync } from 'node:fs';
import { BUNDLED_PROTOS, PROGRAM_OPTIONS } from './package/bundle.js';

const PROGRAMS = [
  'tools/command/main.ts',
  ...['leader', 'follower', 'proxy', 'client'].map((name) => `services/${name}/main.ts`),
  ...['leader', 'follower'].map((name) => `services/node/faults/${name}/main.ts`),
];

await build({
  ...PROGRAM_OPTIONS,
  entryPoints: PROGRAMS,
  outdir: 'dist',
  outbase: '.',
  // As in the package, so that the code finds the .proto files and the page from there.
  chunkNames: 'lib/bin/shared-[hash]',
  write: true,
  metafile: false,
});
for (const [from, to] of BUNDLED_PROTOS) cpSync(from, `dist/${to}`, { recursive: true });
