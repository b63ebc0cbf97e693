/** Makes V8 optimise functions earlier. Under a light load its warm-up takes minutes, in which requests take twice as long. */
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';

/** V8 considers optimising a function each time it has run this many bytes of bytecode. This is a quarter of the default. */
const INTERRUPT_BUDGET = 16_000;

/**
 * Sets a flag for the whole process, so a library must not call it. It acts only on Node 20, because V8's flags change between
 * releases, and the effect was measured there.
 */
export function optimiseEarlier(): void {
  if (process.versions.node.startsWith('20.'))
    setFlagsFromString(`--interrupt-budget=${INTERRUPT_BUDGET}`);
}
