/** Runs the steps in order and times each. The first failure ends the run. */
import type { Rule } from './machine/firewall.js';
import type { Site } from './machine/site.js';

/** What a program of the lab does. */
export interface Course<World> {
  readonly usage: string;
  readonly steps: readonly Step<World>[];
  readonly ingress: readonly Rule[];
  /** Runs first, with the network of this machine. Returns what the machine lacks. */
  install?(): Promise<readonly string[]>;
  open(site: Site): Promise<World>;
}

/** A step does something to the hosts, and asserts the result. */
export interface Step<World> {
  readonly name: string;
  /** What holds afterwards, in one line. */
  readonly shows: string;
  /** `--short` skips this step. */
  readonly isLong?: boolean;
  readonly needsS3?: boolean;
  /** Returns the measurements, in one line. Rejects if an assertion fails. */
  run(world: World): Promise<string>;
}

/** Returns whether all steps have passed. */
export async function runCourse<World>(
  world: World,
  steps: readonly Step<World>[],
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
