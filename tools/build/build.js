// Writes dist/ with esbuild, when setup.js asks for it. It only removes the types; `npm run typecheck` checks them.
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import process from 'node:process';
import { buildDashboard } from '../../dashboard/build.js';
import {
  BUNDLED_PROTOS,
  COMMAND_OPTIONS,
  COMMONJS_OPTIONS,
  LARGE_PACKAGES,
  LAUNCHERS,
  PARTS,
  PROGRAM_OPTIONS,
} from '../package/bundle.js';
import { Output } from './output.js';
import { filesIn, sources } from './sources.js';

/** The main file of each service is a bundle. A node has 700 modules, so a bundle starts in half the time. */
const SERVICES = [
  ...['leader', 'follower', 'proxy'].map((name) => `services/${name}/main.ts`),
  ...['leader', 'follower'].map((name) => `services/node/process/faults/${name}/main.ts`),
];
/** These only start the bundle of the command. Each is one file, which loads faster than several. */
const STARTERS = ['tools/command/main.ts', 'services/client/main.ts'];

/** The launchers look for these programs beside themselves, as in the package. */
const LAUNCHED = ['tools/command', 'services/client', 'services/follower', 'services/proxy'];

/** Brings dist/ up to date. `withTypes` adds the library's types, which need TypeScript. */
export async function buildAll({ withTypes }) {
  // esbuild is a Go program. It runs only for seconds, so it need not collect garbage before it has
  // used this much memory.
  Object.assign(process.env, { GOGC: 'off', GOMEMLIMIT: '400MiB' });
  const output = new Output();

  await output.compile(
    sources().filter((file) => !SERVICES.includes(file) && !STARTERS.includes(file)),
    { format: 'esm', platform: 'node', target: 'node20', logLevel: 'warning' },
  );
  // Node resolves `#core/...` from the nearest package.json, so this one leads to the built files.
  const { version, type, imports } = JSON.parse(readFileSync('package.json', 'utf8'));
  output.write('dist/package.json', JSON.stringify({ version, type, imports }));

  const programs = { ...PROGRAM_OPTIONS, outdir: 'dist', outbase: '.', external: LARGE_PACKAGES };
  await output.bundle({
    ...programs,
    entryPoints: [...SERVICES, ...PARTS],
    // As in the package, so that the code finds the .proto files and the dashboard from there.
    chunkNames: 'lib/bin/shared-[hash]',
  });
  await output.bundle({ ...COMMAND_OPTIONS, outdir: 'dist/lib/bin', external: LARGE_PACKAGES });
  await output.bundle({ ...programs, entryPoints: STARTERS, splitting: false });
  for (const [from, to] of BUNDLED_PROTOS) {
    for (const file of filesIn(from))
      output.write(file.replace(from, `dist/${to}`), readFileSync(file));
  }

  // For projects that link to this clone. CommonJS serves both `import` and `require`.
  await output.bundle({ ...COMMONJS_OPTIONS, outdir: 'dist/lib/api' });
  for (const [from, to] of LAUNCHERS) output.write(`dist/${to}`, readFileSync(from));
  for (const folder of LAUNCHED)
    output.write(`dist/lib/bin/${basename(folder)}.mjs`, `import '../../${folder}/main.js';\n`);
  if (withTypes) await output.step('types', () => writeTypes(output));

  await buildDashboard(output);
  output.finish();
}

async function writeTypes(output) {
  const { bundleDeclarations } = await import('../package/declarations.js');
  return {
    inputs: sources(),
    outputs: bundleDeclarations().map(({ name, text }) =>
      output.write(`dist/lib/api/${name}.d.cts`, text),
    ),
  };
}
