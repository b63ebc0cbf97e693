/** Writes files for `docker run --env-file`, which knows no quotes and no escapes: a value is the rest of its line. */
import { quoteKey, type Layer } from '#library/settings/layers.js';
import { PreconditionFailed } from '../exit-code.js';

/** With its line feed. Docker reads the lines with Go's `bufio.Scanner`. */
const LINE_BYTES_MAX = 64 * 1024;

/** The names must be those of variables. Throws a PreconditionFailed for a value that Docker would not read back. */
export function formatDocker(variables: Layer): string {
  const lines = Array.from(variables, ([name, { key, value }]) => {
    const line = `${name}=${value}\n`;
    const refuse = (problem: string): never => {
      throw new PreconditionFailed(
        `${quoteKey(key)} ${problem}, which a file for docker run can't hold; use relevo run in the container`,
      );
    };
    if (/\n|\r$/.test(value)) refuse('has a line break');
    if (Buffer.byteLength(line) > LINE_BYTES_MAX) refuse('needs a line of more than 64 KiB');
    return line;
  });
  return lines.join('');
}
