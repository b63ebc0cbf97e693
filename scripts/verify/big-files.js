// Keeps clones small: no recording, data directory or binary may get into the repository by accident.
import { statSync } from 'node:fs';
import { repositoryFiles } from '../../dist/testing/fault-injection/repository.js';

const BYTES_MAX = 512 * 1024;

/** Lists all files above the limit that git tracks or would add; null if there is none. */
export function bigFiles() {
  const big = repositoryFiles()
    .filter((file) => statSync(file).size > BYTES_MAX)
    .map((file) => `${file}: ${statSync(file).size} bytes; the maximum is ${BYTES_MAX}.`);
  return big.length === 0 ? null : big.join('\n');
}
