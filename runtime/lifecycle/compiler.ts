/** Makes V8 compile and optimise functions earlier. See docs/decisions.md#flags-and-private-fields. */
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';

const WITH_MAGLEV = [
  '--invocation-count-for-maglev=100',
  // By default, each new type that a function meets postpones it by 500 calls.
  '--minimum-invocations-after-ic-update=30',
  // The second optimiser gains less than Maglev, and takes its processor time from the requests.
  '--invocation-count-for-turbofan=60000',
];

/**
 * V8's thresholds suit a program with a few hot functions, but a request passes hundreds, each of them once. These
 * flags start the first optimiser after a quarter of the usual calls. They are listed for each release of Node that
 * was measured, because V8 prints an error for a flag that it lacks.
 */
const THRESHOLDS: Readonly<Record<number, readonly string[]>> = {
  20: ['--interrupt-budget=16000'],
  22: ['--invocation-count-for-turbofan=750', '--minimum-invocations-after-ic-update=100'],
  24: WITH_MAGLEV,
  26: WITH_MAGLEV,
};

/** The flags affect the whole process, so a library must not call this function. */
export function optimiseEarlier(): void {
  for (const flag of THRESHOLDS[parseInt(process.versions.node)] ?? []) setFlagsFromString(flag);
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
