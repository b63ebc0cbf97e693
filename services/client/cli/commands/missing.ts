import type { Invocation } from '../invocation.js';
import { ExitCode } from '../exit-code.js';

/**
 * A missing key is not the same as an empty value (R57). So it has its own exit code, and only the JSON formats write
 * to standard output.
 */
export function reportMissing(invocation: Invocation, argument: string): ExitCode {
  const { print, settings } = invocation;
  if (print.isJson) {
    print.json({ found: false, [settings.keysAreBase64 ? 'key64' : 'key']: argument });
  } else {
    print.note(`no such key: ${argument}`);
  }
  return ExitCode.negative;
}
