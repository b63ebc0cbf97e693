/** The artefact that every instance starts, and modified copies of it. */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { must } from '../machine/commands.js';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));

export interface Artefact {
  readonly file: string;
  readonly sha256: string;
  /** Its key in the bucket. */
  readonly key: string;
  readonly bytes: Buffer;
}

/** Builds the artefact with `npm pack`. */
export async function makeArtefact(folder: string): Promise<Artefact> {
  const words = ['pack', '--no-ignore-scripts', '--pack-destination', folder];
  const output = await must('npm', words, { cwd: ROOT });
  return read(join(folder, output.split('\n').at(-1) ?? ''));
}

/** Builds another release with changed files. The keys of `edits` are paths within an installed release. */
export async function changedArtefact(
  { file }: Artefact,
  folder: string,
  edits: Readonly<Record<string, (text: string) => string>>,
): Promise<Artefact> {
  const work = join(folder, 'unpacked');
  mkdirSync(work, { recursive: true });
  await must('tar', ['-xzf', file, '-C', work]);
  for (const [path, edit] of Object.entries(edits)) {
    const target = join(work, 'package/dist/package', path);
    const before = readFileSync(target, 'utf8');
    const after = edit(before);
    if (after === before) throw new Error(`${path} is unchanged: the edit matches nothing in it`);
    writeFileSync(target, after);
  }
  const made = join(folder, basename(file));
  await must('tar', ['-czf', made, '-C', work, 'package']);
  const artefact = read(made);
  writeFileSync(`${made}.sha256`, `${artefact.sha256}  ${basename(made)}\n`);
  return artefact;
}

function read(file: string): Artefact {
  const bytes = readFileSync(file);
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  return { file, sha256, key: `artefacts/${basename(file)}`, bytes };
}
