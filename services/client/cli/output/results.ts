/** Prints the results that several commands share, so that a write or a missing key looks the same in all of them. */
import type { Change, Pair, Served, Written } from '#library/index.js';
import type { Invocation } from '../invocation.js';
import { ExitCode } from '../exit-code.js';
import { bytesJson } from '#library/utf8.js';
import { formatSource } from './source.js';

/**
 * Reports a key that does not exist. Scripts must be able to tell a missing key from an empty value, so a missing key
 * has its own exit code, and only the JSON formats write to standard output.
 */
export async function reportMissing(
  invocation: Invocation,
  argument: string,
  served?: Served,
): Promise<ExitCode> {
  const { print, settings } = invocation;
  if (print.isJson) {
    print.json({ found: false, [settings.keysAreBase64 ? 'key64' : 'key']: argument });
  } else {
    print.note(`no such key: ${argument}${served ? await formatSource(invocation, served) : ''}`);
  }
  return ExitCode.negative;
}

/**
 * Reports a write, as in `OK rev 12 (from leader ada, 2.1 ms)`. A pipe gets no brackets, and only JSON has
 * `extraFields`.
 */
export async function reportWritten(
  invocation: Invocation,
  label: string,
  written: Written,
  startedMs: number,
  extraFields: Readonly<Record<string, unknown>> = {},
): Promise<void> {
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
      const took = `${(invocation.cli.now() - startedMs).toFixed(1)} ms`;
      const source = await formatSource(invocation, written, took);
      print.line(`${print.colors.green(label)} rev ${revision}${print.colors.dim(source)}`);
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
    ...(pair.expiresAt && { expiresAt: pair.expiresAt.toISOString() }),
  };
}

export function changeJson(change: Change): Record<string, unknown> {
  if (change.kind === 'put') return { event: 'put', ...pairJson(change.pair) };
  const { key, revision } = change;
  return { event: 'delete', revision, ...bytesJson('key', key) };
}
