/** A step does something to the lab, and asserts the result. */
import type { Lab } from '../lab.js';

export interface Step<World = Lab> {
  readonly name: string;
  /** What holds afterwards, in one line. */
  readonly shows: string;
  /** The short form for CI skips this step. */
  readonly isLong?: boolean;
  /** Returns the measurements, in one line. Rejects if an assertion fails. */
  run(world: World): Promise<string>;
}
