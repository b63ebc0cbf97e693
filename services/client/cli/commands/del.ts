/** `relevo del` deletes one key, or all keys with a prefix in one revision. */
import { endOfPrefix } from '#library/index.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, nullIf, UsageError } from '../exit-code.js';
import type { Command } from '../command.js';
import { reportWritten, reportMissing } from '../output/results.js';
import { formatBytes, keyAfter } from '../output/bytes.js';
import { formatKeyCount } from '../undo/preview.js';
import { formatUndo } from '../undo/undo-command.js';
import type { Scope } from '../undo/scope.js';

const PREVIEW_LINES_MAX = 10;
/** The part of the quota that the deletion of one key takes (docs/decisions.md#history). */
const BYTES_PER_DELETION = 40;

export const del: Command<[string?], { prefix?: string; yes?: true }> = {
  name: 'del',
  usage: '[key]',
  summary: 'delete a key, or all keys with a prefix; exit code 1 if there were none',
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser
      .option('--prefix <prefix>', 'delete all keys that start with this text')
      .option('-y, --yes', 'do not ask before deleting a prefix at a terminal');
  },
  async run(invocation, [key], { prefix, yes }) {
    const { selector, name } = parseSelector(invocation, key, prefix);
    const client = await invocation.client();
    // A retry must reach the cluster to get its answer, even if the keys are gone.
    const isRetry = invocation.settings.requestId !== null;
    const mayAsk = !yes && !isRetry && invocation.cli.ask !== undefined;
    if (mayAsk && 'prefix' in selector) {
      // A user may have the right to delete keys, but not to read them.
      const count = await previewPrefix(invocation, selector.prefix).catch(
        nullIf('permission-denied'),
      );
      if (count === 0) return reportMissing(invocation, name);
      await warnIfIrreversible(invocation, count ?? 0);
      const keys = count === null ? 'all keys with this prefix' : formatKeyCount(count);
      if (!(await invocation.confirm(`Delete ${keys}?`))) return ExitCode.negative;
    }
    const startedMs = invocation.cli.now();
    const result = await client.delete(selector, invocation.writeOptions());
    if (result.deleted === 0) return reportMissing(invocation, name, result);
    const undo =
      'prefix' in selector
        ? formatUndo(invocation, ['--rev', result.revision], selector)
        : undefined;
    await reportWritten(invocation, `deleted ${result.deleted}`, result, startedMs, {
      deleted: result.deleted,
      undo,
    });
    if (undo !== undefined && invocation.print.format === 'table')
      invocation.print.note(`To undo: ${undo}`);
    return ExitCode.ok;
  },
};

/** A store that is at its quota after a deletion compacts at once, because it would otherwise refuse all writes. */
async function warnIfIrreversible(invocation: Invocation, count: number): Promise<void> {
  const cluster = await invocation.status().catch(() => null);
  const state = cluster?.nodes.find((node) => node.connected && node.state?.dataLimitBytes)?.state;
  if (state === undefined || cluster?.overEtcd) return;
  if (state.dataBytes + count * BYTES_PER_DELETION < state.dataLimitBytes) return;
  invocation.print.note(
    'The store is too full to keep these keys for an undo. Save them with export first.',
  );
}

/** Lists the keys, grouped up to their next `/`, so that `config` reveals `config-old/`. Returns the number of keys. */
async function previewPrefix(invocation: Invocation, prefix: Uint8Array): Promise<number> {
  const client = await invocation.client();
  const options = { ...invocation.callOptions(), keysOnly: true, limit: 1 };
  let listed = 0;
  for (let key = prefix, lines = 0; ; lines++) {
    const { pairs, count } = await client.range({ key, end: endOfPrefix(prefix) }, options);
    const first = pairs[0]?.key;
    if (first === undefined || lines === PREVIEW_LINES_MAX) {
      if (count > 0) invocation.print.note(`  and ${count} more`);
      return listed + count;
    }
    // The group is empty if the key has no `/` after the prefix.
    const group = first.subarray(0, first.indexOf('/', prefix.length) + 1);
    const size = group.length === 0 ? 1 : (await client.range({ prefix: group }, options)).count;
    invocation.print.note(
      size > 1 ? `  ${formatBytes(group)} (${size} keys)` : `  ${formatBytes(first)}`,
    );
    listed += size;
    key = size > 1 ? endOfPrefix(group) : keyAfter(first);
  }
}

/** Returns the keys to delete, and their name for messages. Exactly one of `key` and `prefix` must be given. */
function parseSelector(
  invocation: Invocation,
  key: string | undefined,
  prefix: string | undefined,
): { selector: Scope; name: string } {
  if (prefix !== undefined && key === undefined) {
    // An empty prefix would delete all keys. In a script, this may be just a variable that was not set.
    if (invocation.key(prefix).length === 0)
      throw new UsageError('an empty --prefix would delete all keys; give a prefix');
    return { selector: { prefix: invocation.key(prefix) }, name: prefix };
  }
  if (key !== undefined && prefix === undefined)
    return { selector: { key: invocation.key(key) }, name: key };
  throw new UsageError('expected either a key or --prefix PREFIX');
}
