/** Makes V8 compile and optimise functions earlier. See docs/decisions.md#flags-and-private-fields. */
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';

/**
 * Lowers V8's threshold for optimising to a quarter. Only Node 20 gains from that, because it lacks the quick optimiser
 * (Maglev). Node 24 gains a fifth on a slow host, but loses as much on a quick one. The flag affects the whole process,
 * so a library must not call this function.
 */
export function optimiseEarlier(): void {
  if (parseInt(process.versions.node) === 20) setFlagsFromString('--interrupt-budget=16000');
}

/**
 * Compiles all functions of the modules that `load` imports first, and keeps their bytecode.
 * V8 otherwise compiles a function at its first call, so a new leader would compile its code while requests wait.
 * The flags affect the whole process.
 */
export async function importCompiled<Module>(load: () => Promise<Module>): Promise<Module> {
  if (parseInt(process.versions.node) !== 24) return load();
  setFlagsFromString('--no-lazy');
  const loaded = await load();
  setFlagsFromString('--lazy');
  setFlagsFromString('--no-flush-bytecode');
  return loaded;
}
