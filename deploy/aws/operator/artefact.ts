/**
 * Builds and uploads the artefact for `deploy` and `upgrade`. The artefact is the archive of one release that `npm pack`
 * makes. Every host downloads it from the cluster's bucket, and verifies its checksum.
 */
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { OperatorError } from './io.js';
import type { OperatorIo } from './io.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const KEY_CHECKSUM_DIGITS = 12;

export interface Artefact {
  readonly file: string;
  readonly sha256: string;
  /** The key in the bucket. It contains the start of the checksum, so two builds of one version do not overwrite each other. */
  readonly key: string;
}

/** Builds the artefact, unless `existingFile` names one. Its checksum must be beside it, in a file with the suffix `.sha256`. */
export async function prepareArtefact(
  io: OperatorIo,
  existingFile: string | undefined,
): Promise<Artefact> {
  const file = existingFile ?? (await buildArtefact(io));
  // The name is used in shell commands on the hosts.
  if (!/^[\w.-]+\.tgz$/.test(basename(file)))
    throw new OperatorError(
      `${file}: invalid file name for an artefact; use only letters, digits, dots and dashes, and the suffix .tgz`,
    );
  const sum = readFileSync(`${file}.sha256`, 'utf8').split(' ')[0] ?? '';
  if (!/^[0-9a-f]{64}$/.test(sum))
    throw new OperatorError(
      `${file}.sha256 contains no SHA-256 checksum; npm pack writes this file`,
    );
  const key = `artefacts/${basename(file, '.tgz')}-${sum.slice(0, KEY_CHECKSUM_DIGITS)}.tgz`;
  return { file, sha256: sum, key };
}

async function buildArtefact(io: OperatorIo): Promise<string> {
  const flags = ['--no-ignore-scripts', '--no-json', '--pack-destination', ROOT];
  const out = await io.runProgram('npm', ['pack', ROOT, ...flags]);
  return join(ROOT, out.trim().split('\n').at(-1) ?? '');
}

export async function upload(
  io: OperatorIo,
  bucket: string,
  { file, key }: Artefact,
): Promise<void> {
  await io.aws(['s3', 'cp', '--only-show-errors', file, `s3://${bucket}/${key}`]);
}
