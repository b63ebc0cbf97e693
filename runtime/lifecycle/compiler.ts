/** V8 optimises a function after it has run for a while. With few clients, that takes minutes, and requests take twice as long meanwhile. */
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';

/** How much bytecode a function runs between two checks of V8, in bytes: a quarter of the default. */
const INTERRUPT_BUDGET = 16_000;

/** For the whole process, so a library must not call it. Only for Node 20, with which it was measured: V8's flags change between releases. */
export function optimiseEarlier(): void {
  if (process.versions.node.startsWith('20.'))
    setFlagsFromString(`--interrupt-budget=${INTERRUPT_BUDGET}`);
}
