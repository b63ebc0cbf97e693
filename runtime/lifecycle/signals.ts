/**
 * Deduplicates signals for programs that stop cleanly on the first Ctrl+C, and at once on the second. Where `sh` is bash, as on
 * macOS and Fedora, a program under `npm run` receives each Ctrl+C twice: from the terminal, and from npm.
 */
import process from 'node:process';

/** A signal within this time after the previous one is a duplicate. A person needs longer to decide on a second Ctrl+C. */
const DUPLICATE_WINDOW_MS = 500;

/** Calls `listener` for each of these signals, except for duplicates. */
export function onSignals(
  names: readonly NodeJS.Signals[],
  listener: (name: NodeJS.Signals) => void,
): void {
  let lastAt = -Infinity;
  for (const name of names) {
    process.on(name, () => {
      if (performance.now() - lastAt < DUPLICATE_WINDOW_MS) return;
      lastAt = performance.now();
      listener(name);
    });
  }
}
