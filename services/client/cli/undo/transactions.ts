/** Writes the edits of a plan. Each transaction compares its keys with the revisions that the user has seen. */
import { setTimeout as pause } from 'node:timers/promises';
import { WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import {
  hasCode,
  RelevoError,
  type RelevoClient,
  type Txn,
  type TxnResult,
} from '#library/index.js';
import type { WriteEvent } from '../../plans/journal.js';
import type { Invocation } from '../invocation.js';
import type { Edit } from './plan.js';

/**
 * Servers accept 128 operations by default. In front of etcd, the proxy needs three of these operations to retry
 * safely.
 */
export const BATCH_KEYS = 125;
/** Servers accept requests of 1,536 KiB by default. The rest is for the envelope. */
const BATCH_BYTES = 1_500 * 1024;
/** An upper bound for the encoding of one compare and one put, without their keys and value. */
const EDIT_OVERHEAD_BYTES = 64;
/** A few transactions keep the cluster busy. More would only delay the writes of other clients. */
const TRANSACTIONS_IN_FLIGHT = 4;
const NO_SPACE_RETRY_MS = 100;

/** The messages for the refusals after which a smaller batch may succeed, by error code. */
const SIZE_REFUSALS: Readonly<Record<string, string>> = {
  'too-large': 'the transaction is too large for this cluster; see --batch',
  'too-many-operations': 'the transaction has too many keys for this cluster; see --batch',
};

const OUTDATED = 'another client has written since the preview';
const KEY_TOO_LARGE =
  'the key and its value fit into no transaction of this cluster; write it with set, or delete it with del';

export type Batch = readonly Edit[];

export interface WriteResult {
  /** The number of keys whose write was acknowledged. */
  written: number;
  /** The revision of each acknowledged transaction, in ascending order. */
  readonly revisions: number[];
  readonly skipped: { readonly batch: Batch; readonly reason: string }[];
  /** The errors that stopped the work. */
  readonly errors: RelevoError[];
  /** Why the journal has stopped the work, if it has. */
  journalError?: WriteFailed;
}

export function splitIntoBatches(edits: readonly Edit[], keysMax: number): Batch[] {
  const batches: Edit[][] = [];
  let bytes = 0;
  for (const edit of edits) {
    // The key is in both the compare and the write.
    const size = EDIT_OVERHEAD_BYTES + 2 * edit.key.length + (edit.target?.value.length ?? 0);
    const last = batches.at(-1);
    const fits = last !== undefined && last.length < keysMax && bytes + size <= BATCH_BYTES;
    if (fits) last.push(edit);
    else batches.push([edit]);
    bytes = fits ? bytes + size : size;
  }
  return batches;
}

/**
 * A single batch is written completely or not at all. Several batches are not atomic anyway, so a batch that fails is
 * halved until only the keys at fault are skipped. Otherwise one busy key would hold back its neighbours for ever.
 * After Ctrl+C no further batch is sent, but those in flight may end, so that their outcome is known. A batch with
 * an `outdated` edit fails without being sent.
 */
export async function writeBatches(
  invocation: Invocation,
  batches: readonly Batch[],
  outdated: ReadonlySet<Edit>,
  record: (event: WriteEvent, batch: Batch) => void,
): Promise<WriteResult> {
  const client = await invocation.client();
  const result: WriteResult = { written: 0, revisions: [], skipped: [], errors: [] };
  const pending = [...batches].reverse();
  const progress = invocation.progress();
  const total = batches.reduce((keys, { length }) => keys + length, 0);
  const splitOrSkip = (batch: Batch, reason: string): void => {
    const half = Math.floor(batch.length / 2);
    if (batches.length === 1 || half === 0) result.skipped.push({ batch, reason });
    else pending.push(batch.slice(half), batch.slice(0, half));
  };
  const write = async (batch: Batch): Promise<void> => {
    if (batch.some((edit) => outdated.has(edit))) {
      splitOrSkip(batch, OUTDATED);
      return;
    }
    const edits = inWritingOrder(batch);
    try {
      record({ kind: 'sent' }, edits);
      const { succeeded, revision } = await writeRetryingIfFull(invocation, client, edits);
      record(succeeded ? { kind: 'written', revision } : { kind: 'refused' }, edits);
      if (succeeded) {
        result.written += batch.length;
        result.revisions.push(revision);
        progress.count('wrote', result.written, total);
      } else splitOrSkip(batch, OUTDATED);
    } catch (error) {
      if (error instanceof WriteFailed) {
        result.journalError = error;
        return;
      }
      if (!(error instanceof RelevoError)) throw error;
      if (error.outcome !== 'unknown') record({ kind: 'refused' }, edits);
      const reason =
        error.code === 'too-large' && batch.length === 1
          ? KEY_TOO_LARGE
          : SIZE_REFUSALS[error.code];
      if (reason === undefined || error.outcome === 'unknown') result.errors.push(error);
      else splitOrSkip(batch, reason);
    }
  };
  const mustStop = (): boolean =>
    invocation.signal.aborted || result.errors.length > 0 || result.journalError !== undefined;
  const writePending = async (): Promise<void> => {
    for (let batch = pending.pop(); batch && !mustStop(); batch = pending.pop()) await write(batch);
  };
  await Promise.all(Array.from({ length: TRANSACTIONS_IN_FLIGHT }, writePending));
  result.revisions.sort((a, b) => a - b);
  return result;
}

/** Deletions are reversed, so that the history tells them from the deletion of a range (../../plans/review.ts). */
const inWritingOrder = (batch: Batch): Batch => [
  ...batch.filter(({ target }) => target !== null),
  ...batch.filter(({ target }) => target === null).reverse(),
];

/**
 * Near the quota, the first batches fill the store until the leader compacts the old values. So this retries until the
 * timeout. etcd may apply a write that it answers with `no-space`, and makes no room by itself.
 */
async function writeRetryingIfFull(
  { cli, settings: { timeoutMs }, signal }: Invocation,
  client: RelevoClient,
  batch: Batch,
): Promise<TxnResult> {
  const deadline = cli.now() + timeoutMs;
  for (;;) {
    try {
      return await client.txn(toTxn(batch), { timeoutMs });
    } catch (error) {
      const isRefused = hasCode(error, 'no-space') && error.outcome !== 'unknown';
      if (!isRefused || signal.aborted || cli.now() >= deadline) throw error;
      await pause(NO_SPACE_RETRY_MS);
    }
  }
}

function toTxn(batch: Batch): Txn {
  return {
    compares: batch.map(({ key, current }) => ({
      key,
      target: 'modRevision',
      result: 'equal',
      value: current?.modRevision ?? 0,
    })),
    success: batch.map(({ key, target }) =>
      target === null ? { kind: 'delete', key } : { kind: 'put', key, value: target.value },
    ),
  };
}
