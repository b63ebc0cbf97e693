import process from 'node:process';

/** A person needs longer to decide on a second Ctrl+C. */
const DUPLICATE_WINDOW_MS = 500;

/**
 * Calls `listener` for each of these signals, but only once for one Ctrl+C. Where `sh` is bash, as on macOS and Fedora, a program under
 * `npm run` gets each twice: from the terminal, and from npm. The second would count as a demand to end at once.
 */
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
