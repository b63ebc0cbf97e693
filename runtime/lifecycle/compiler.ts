/** Makes V8 optimise functions earlier. Under a light load its warm-up takes minutes, in which requests take twice as long. */
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';

/**
 * These flags lower V8's thresholds to a quarter of their defaults. V8's flags change between releases, so only the major
 * releases of Node with which they were measured get them.
 */
const FLAGS_BY_RELEASE: Partial<Record<number, readonly string[]>> = {
  20: ['--interrupt-budget=16000'],
  // Only the cheap compiler starts earlier. A change of role discards optimised code, and an eager TurboFan then competes
  // with the failover for the processor.
  24: ['--invocation-count-for-maglev=100'],
};

/** Sets flags for the whole process, so a library must not call it. */
export function optimiseEarlier(): void {
  for (const flag of FLAGS_BY_RELEASE[parseInt(process.versions.node)] ?? [])
    setFlagsFromString(flag);
}
