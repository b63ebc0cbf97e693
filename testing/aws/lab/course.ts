/** Runs the steps in order and times each. The first failure ends the run. */
import type { FiveHosts } from './five-hosts/five-hosts.js';

/** A step does something to the hosts, and asserts the result. */
export interface Step {
  readonly name: string;
  /** What holds afterwards, in one line. */
  readonly shows: string;
  /** The short form for CI skips this step. */
  readonly isLong?: boolean;
  /** Returns the measurements, in one line. Rejects if an assertion fails. */
  run(world: FiveHosts): Promise<string>;
}

/** Returns whether all steps have passed. */
export async function runCourse(
  world: FiveHosts,
  steps: readonly Step[],
  say: (line: string) => void,
): Promise<boolean> {
  for (const step of steps) {
    const begun = performance.now();
    const [isGood, said] = await step.run(world).then(
      (measurements) => [true, measurements] as const,
      (error: unknown) => [false, error instanceof Error ? error.message : String(error)] as const,
    );
    const seconds = ((performance.now() - begun) / 1000).toFixed(1).padStart(6);
    say(`${isGood ? 'ok  ' : 'FAIL'} ${seconds} s  ${step.name.padEnd(16)} ${said}`);
    if (!isGood) return false;
  }
  return true;
}
