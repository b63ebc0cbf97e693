/**
 * Builds the simulator with edits. A new build runs several times more slowly until V8 has optimised it, so the edits
 * share one: an edited function begins with a copy of its body that has the bug, behind a switch.
 *
 * So a call while the modules load never has the bug, and a bug must not change a variable of a module.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { compileFunction } from 'node:vm';
import { build } from 'esbuild';
import ts from 'typescript';
import type { Edit } from './edit.js';
import type { violationOf } from './worlds.js';

/** Runs one seed in the course of the edit. Returns the report of the violation, or null. */
export interface Mutant {
  readonly withBug: (seed: number) => Promise<string | null>;
  readonly withoutBug: (seed: number) => Promise<string | null>;
}

/** The edited code reads this under the name `mutation`. */
interface Switch {
  active: string | null;
}

interface Insertion {
  readonly at: number;
  readonly text: string;
}

/**
 * Returns a function that gives the mutant of each of these edits. Their names must differ, and their runs must not
 * overlap. Throws if a file does not have the right text exactly once.
 */
export async function buildMutants(
  edits: readonly Edit[],
): Promise<(edit: Edit) => Promise<Mutant>> {
  const insertions = new Map(edits.map((edit) => [edit, switchedCopy(edit)]));
  const sources = new Map<string, string>();
  for (const file of new Set(edits.map((edit) => edit.file))) {
    const ofFile = edits.flatMap((edit) => (edit.file === file && insertions.get(edit)) || []);
    sources.set(file, insertAll(readFileSync(file, 'utf8'), ofFile));
  }
  const mutation: Switch = { active: null };
  const shared = await buildSimulator(sources, mutation);

  return async (edit) => {
    // A constant or a signature has no body for a switch.
    const edited =
      insertions.get(edit) === null
        ? await buildSimulator(new Map([[edit.file, splitAt(edit).join(edit.wrong)]]), mutation)
        : shared;
    return {
      withBug: (seed) => {
        mutation.active = edit.name;
        return edited(seed, edit.course);
      },
      withoutBug: (seed) => {
        mutation.active = null;
        return shared(seed, edit.course);
      },
    };
  };
}

/** Returns the texts before and after the right one. */
function splitAt({ name, file, right }: Edit): [string, string] {
  const parts = readFileSync(file, 'utf8').split(right);
  if (parts.length === 2) return parts as [string, string];
  throw new Error(`${file} has "${right}" ${parts.length - 1} times. Adapt the edit "${name}".`);
}

/** Returns the text to insert at the start of the innermost function that has the edit, or null if there is none. */
function switchedCopy(edit: Edit): Insertion | null {
  const [before, after] = splitAt(edit);
  const source = before + edit.right + after;
  const file = ts.createSourceFile(edit.file, source, ts.ScriptTarget.Latest);
  const body = bodyAround(file, before.length, source.length - after.length);
  if (body === undefined) return null;

  const at = body.getStart(file);
  const copy = before.slice(at) + edit.wrong + source.slice(source.length - after.length, body.end);
  const isActive = `mutation.active === ${JSON.stringify(edit.name)}`;
  return ts.isBlock(body)
    ? { at: at + 1, text: `if (${isActive}) { ${copy} return; }` }
    : { at, text: `${isActive} ? (${copy}) : ` };
}

function bodyAround(file: ts.SourceFile, start: number, end: number): ts.Node | undefined {
  const isAround = (node: ts.Node): boolean => node.getStart(file) <= start && end <= node.end;
  const search = (node: ts.Node): ts.Node | undefined => {
    if (!isAround(node)) return undefined;
    const body = ts.isFunctionLike(node) && 'body' in node ? node.body : undefined;
    return node.forEachChild(search) ?? (body !== undefined && isAround(body) ? body : undefined);
  };
  return file.forEachChild(search);
}

function insertAll(source: string, insertions: readonly Insertion[]): string {
  return insertions
    .toSorted((a, b) => b.at - a.at)
    .reduce((whole, { at, text }) => whole.slice(0, at) + text + whole.slice(at), source);
}

/** `sources` replaces these files. */
async function buildSimulator(
  sources: ReadonlyMap<string, string>,
  mutation: Switch,
): Promise<typeof violationOf> {
  const byPath = new Map([...sources].map(([file, contents]) => [resolve(file), contents]));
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
          bundler.onLoad({ filter: /[.]ts$/ }, ({ path }) => {
            const contents = byPath.get(path);
            return contents === undefined ? undefined : { contents, loader: 'ts' };
          });
        },
      },
    ],
  });

  const module = { exports: {} as { violationOf: typeof violationOf } };
  const load = compileFunction(outputFiles[0]?.text ?? '', ['module', 'require', 'mutation']);
  Reflect.apply(load, undefined, [module, createRequire(import.meta.url), mutation]);
  return module.exports.violationOf;
}
