/** Lines of the command `relevo`, in order, with their exit codes and a part of their output. */
import type { Clients } from './backends.js';

const LINES: readonly (readonly [line: string, exit: number, output: RegExp])[] = [
  ['set cli/a one -o json', 0, /"revision"/],
  ['set cli/a two --ttl 600s -o json', 0, /"lease"/],
  ['get cli/a', 0, /^two/],
  ['ls cli/', 0, /cli\/a/],
  ['history cli/a', 0, /one.*two/s],
  ['lease list', 0, /600/],
  ['lock cli/lock -- echo held', 0, /held/],
  ['del cli/a', 0, /1/],
  ['get cli/a', 1, /^$/],
  ['member list', 0, /voter/],
  ['cluster', 0, /leader/],
];

export function commandCases({ relevo }: Clients): void {
  test.each(LINES)('%s ends with %i', async (line, exit, output) => {
    const finished = await relevo(line);
    expect(finished).toEqual({ ...finished, exit });
    expect(finished.stdout).toMatch(output);
  });
}
