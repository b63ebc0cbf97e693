/**
 * `relevo cas` (compare and swap) writes a key only if a condition holds. Otherwise it says what the
 * key was at that moment.
 */
import type { Compare, Data, Pair, Written } from '#library/index.js';
import { formatBytes } from '../output/bytes.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { parseMoment, resolveMoment, type Moment } from '../moment.js';
import { parseSeconds } from '../option-values.js';
import { QUOTES_ADVICE, VALUES_HELP, type Command } from '../command.js';
import { pairJson, reportWritten } from '../output/results.js';
import { showsValues, type ValueOptions } from '../output/show-values.js';
import { formatSource } from '../output/source.js';

const USAGE =
  'expected cas KEY OLD NEW, or cas KEY NEW --absent (if the key does not exist), or cas KEY NEW --rev N ' +
  '(if the key has not changed since revision N)';

interface CasOptions extends ValueOptions {
  readonly absent?: boolean;
  readonly rev?: Moment;
  readonly ttl?: number;
}

export const cas: Command<[string, string[]], CasOptions> = {
  name: 'cas',
  usage: '<key> <values...>',
  summary: 'write NEW only if the value is OLD: cas KEY OLD NEW; exit code 1 if it is not',
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser
      .option('--absent', 'write only if the key does not exist: cas KEY NEW --absent')
      .option(
        '--rev <moment>',
        'write only if this is the revision of the last change, or the key is unchanged since this time: cas KEY NEW --rev N',
        parseMoment,
      )
      .option(
        '--ttl <time>',
        'delete the key after this time; by default, it keeps its time',
        parseSeconds,
      )
      .option('--show-values', 'after a mismatch, show the stored value also into a pipe')
      .addHelpText('after', VALUES_HELP);
  },
  async run(invocation, [keyArgument, values], options) {
    const key = invocation.key(keyArgument);
    const { compare, value } = await parseCondition(invocation, key, values, options);
    const client = await invocation.client();
    const startedMs = invocation.cli.now();
    const { written, succeeded } = await client.updates.modify(
      key,
      { value, expected: compare },
      { ...invocation.writeOptions(), ttl: options.ttl },
    );
    if (!succeeded) return reportMismatch(invocation, keyArgument, written, options);
    await reportWritten(invocation, 'OK', written, startedMs, { succeeded: true });
    return ExitCode.ok;
  },
};

/** Returns the condition and the new value. Throws a UsageError unless the arguments have a form of `USAGE`. */
async function parseCondition(
  invocation: Invocation,
  key: Data,
  values: readonly string[],
  { absent = false, rev: revision }: CasOptions,
): Promise<{ compare: Compare; value: Data }> {
  const omitsOldValue = absent || revision !== undefined;
  // The values are OLD NEW, or only NEW.
  const [oldArgument = '', newArgument = oldArgument] = values;
  if (values.length !== (omitsOldValue ? 1 : 2) || (absent && revision !== undefined)) {
    throw new UsageError(values.length > 1 ? `${USAGE}; ${QUOTES_ADVICE}` : USAGE);
  }
  if (!omitsOldValue && oldArgument === '-' && newArgument === '-') {
    throw new UsageError('only one of OLD and NEW can come from standard input');
  }
  const value = await invocation.value(newArgument);
  const result = 'equal';
  // As in etcd, a key that does not exist has version 0.
  if (absent) return { value, compare: { key, result, target: 'version', value: 0 } };
  if (revision !== undefined) {
    const number =
      typeof revision === 'number' ? revision : await readModRevisionAt(invocation, key, revision);
    return { value, compare: { key, result, target: 'modRevision', value: number } };
  }
  return {
    value,
    compare: { key, result, target: 'value', value: await invocation.value(oldArgument) },
  };
}

/** Returns the revision that the key had at this time, or 0 if it did not exist. */
async function readModRevisionAt(invocation: Invocation, key: Data, time: Date): Promise<number> {
  const options = { ...invocation.callOptions(), revision: await resolveMoment(invocation, time) };
  const client = await invocation.client();
  return (await client.get(key, options))?.modRevision ?? 0;
}

/** Prints the value that the comparison has seen, if that can still be read. */
async function reportMismatch(
  invocation: Invocation,
  name: string,
  result: Written,
  valueOptions: ValueOptions,
): Promise<ExitCode> {
  const { print } = invocation;
  const source = await formatSource(invocation, result);
  const client = await invocation.client();
  const options = { ...invocation.callOptions(), revision: result.revision };
  const pair = await client.get(invocation.key(name), options).catch(() => 'unknown' as const);
  const withValue = showsValues(
    valueOptions,
    print.isInteractive && invocation.cli.stderr.isTerminal,
  );
  if (print.isJson) {
    print.json({
      ok: false,
      succeeded: false,
      revision: result.revision,
      requestId: result.requestId,
      ...(pair === 'unknown' ? { pairsOmitted: true } : foundJson(pair, withValue)),
    });
  } else if (pair === 'unknown') {
    print.note(`not written: ${name} has another value, which could not be read${source}`);
  } else if (pair === null) {
    print.note(`not written: the key ${name} does not exist${source}`);
  } else {
    const { value, modRevision } = pair;
    const state = withValue
      ? `is ${formatBytes(value)}`
      : 'exists, and does not meet the condition';
    print.note(`not written: ${name} ${state} (rev ${modRevision})${source}`);
  }
  return ExitCode.negative;
}

function foundJson(pair: Pair | null, withValue: boolean): Readonly<Record<string, unknown>> {
  if (pair === null) return { found: false };
  const hidden = withValue ? {} : { value: undefined, value64: undefined };
  return { found: true, ...pairJson(pair), ...hidden };
}
