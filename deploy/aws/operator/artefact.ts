/** Builds the artefact locally, and uploads it for the hosts. */
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { Complaint } from './io.js';
import type { World } from './io.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

export interface Artefact {
  readonly file: string;
  readonly sha256: string;
  /** Its key in the bucket. */
  readonly key: string;
}

/** Builds it from the sources, or uses the file `given`. Its checksum must be in a file with the suffix `.sha256`. */
export async function artefact(world: World, given: string | undefined): Promise<Artefact> {
  const file = given ?? (await make(world));
  // The name is used in shell commands on the hosts.
  if (!/^[\w.-]+\.tgz$/.test(basename(file)))
    throw new Complaint(`${file}: invalid file name for an artefact`);
  const sum = readFileSync(`${file}.sha256`, 'utf8').split(' ')[0] ?? '';
  if (!/^[0-9a-f]{64}$/.test(sum))
    throw new Complaint(`${file}.sha256 contains no SHA-256 checksum`);
  const key = `artefacts/${basename(file, '.tgz')}-${sum.slice(0, 12)}.tgz`;
  return { file, sha256: sum, key };
}

async function make(world: World): Promise<string> {
  await world.program(process.execPath, [join(ROOT, 'scripts/setup.js')]);
  const out = await world.program(process.execPath, [join(ROOT, 'scripts/artefact.js')]);
  return out.split('\n')[0] ?? '';
}

export async function upload(world: World, bucket: string, { file, key }: Artefact): Promise<void> {
  await world.aws(['s3', 'cp', '--only-show-errors', file, `s3://${bucket}/${key}`]);
}
