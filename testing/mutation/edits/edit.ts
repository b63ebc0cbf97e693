/**
 * Builds a mutant of the simulator, by replacing text in one source file. The product needs no switch, and the
 * sources stay as they are. But a lesson cannot use such a mutant: it needs a rule that `simulator/mutants` can swap.
 */
import { readFileSync } from 'node:fs';
import { compileFunction } from 'node:vm';
import { createRequire } from 'node:module';
import { build } from 'esbuild';
import { NODE_RULES } from '#services/node/replica.js';
import type { PlanOverrides } from '#simulator/cluster/index.js';
import type * as Worlds from './worlds.js';

export interface Edit {
  /** What goes wrong, in a few words. */
  readonly name: string;
  /** The project that had this bug, or the text that warns of it. */
  readonly source?: string;
  /** The path from the root of the repository. */
  readonly file: string;
  /** It must occur exactly once in the file. */
  readonly right: string;
  readonly wrong: string;
  /** Words that the simulator's report must contain: the broken rule. */
  readonly symptom: string;
  /** The faults and the load that trigger the bug in many seeds. Default: the worlds of `npm run simulate`. */
  readonly course?: Worlds.Course;
}

/**
 * For a mutant that tests a later checker: an invariant check or the judge of decisions would end the run first. The
 * simulator leaves both out if it gets a table of rules, so this course passes one of production.
 */
export function withoutInnerChecks(course: PlanOverrides): Worlds.Course {
  return { ...course, rules: { node: NODE_RULES } };
}

/** Returns the simulator with this bug. Throws if the file does not have the right text exactly once. */
export async function buildMutant(edit: Edit): Promise<typeof Worlds> {
  const contents = editedSource(edit);
  const { outputFiles } = await build({
    entryPoints: ['testing/mutation/edits/worlds.ts'],
    bundle: true,
    write: false,
    platform: 'node',
    format: 'cjs',
    packages: 'external',
    logLevel: 'error',
    plugins: [
      {
        name: 'edit',
        setup(bundler) {
          const filter = new RegExp(`${edit.file.replaceAll('/', '.')}$`);
          bundler.onLoad({ filter }, () => ({ contents, loader: 'ts' }));
        },
      },
    ],
  });

  const module = { exports: {} };
  const load = compileFunction(outputFiles[0]?.text ?? '', ['module', 'require']);
  Reflect.apply(load, undefined, [module, createRequire(import.meta.url)]);
  return module.exports as typeof Worlds;
}

function editedSource({ file, right, wrong }: Edit): string {
  const parts = readFileSync(file, 'utf8').split(right);
  if (parts.length === 2) return parts.join(wrong);
  throw new Error(`${file} has "${right}" ${parts.length - 1} times. Adapt the edit to the code.`);
}
