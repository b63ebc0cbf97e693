/** Prints the results that several commands share, so that a write or a missing key looks the same in all of them. */
import type { Change, Pair, Written } from '../../index.js';
import type { Invocation } from '../invocation.js';
import { ExitCode } from '../exit-code.js';
import { bytesJson } from '../../library/results.js';

/**
 * Reports a key that does not exist. Scripts must be able to tell it from an empty value, so it has its own exit code,
 * and only the JSON formats write to standard output.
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

/** Reports a write, as in `OK rev 12 (2.1 ms)`. Only a terminal shows the time, and only JSON has `extraFields`. */
export function reportWritten(
  invocation: Invocation,
  label: string,
  written: Written,
  startedMs: number,
  extraFields: Readonly<Record<string, unknown>> = {},
): void {
  const { print } = invocation;
  // `pairsOmitted` is set if the write succeeded, but the pairs that it read are no longer available.
  const { revision, requestId, pairsOmitted } = written;
  switch (print.format) {
    case 'raw':
      return;
    case 'json':
    case 'ndjson':
      print.json({
        ok: true,
        revision,
        requestId,
        ...extraFields,
        ...(pairsOmitted && { pairsOmitted }),
      });
      return;
    case 'table': {
      const took = `(${(invocation.cli.now() - startedMs).toFixed(1)} ms)`;
      const time = print.isInteractive ? ` ${print.colors.dim(took)}` : '';
      print.line(`${print.colors.green(label)} rev ${revision}${time}`);
    }
  }
}

/** Returns the JSON form of a pair. Bytes that are not UTF-8 appear in base64, as `key64` or `value64`. */
export function pairJson(pair: Pair): Record<string, unknown> {
  return {
    ...bytesJson('key', pair.key),
    ...bytesJson('value', pair.value),
    createRevision: pair.createRevision,
    modRevision: pair.modRevision,
    version: pair.version,
    ...(pair.lease === 0 ? {} : { lease: pair.lease }),
  };
}

export function changeJson(change: Change): Record<string, unknown> {
  if (change.kind === 'put') return { event: 'put', ...pairJson(change.pair) };
  const { key, revision } = change;
  return { event: 'delete', revision, ...bytesJson('key', key) };
}
