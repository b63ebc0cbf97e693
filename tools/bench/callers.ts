/**
 * The process that runs all callers of one system (CallerProcess starts it). Each system has its own process, so that
 * compiled code and garbage of one client library do not affect the other's results. It runs one task after the other.
 */
import process from 'node:process';
import { etcdClient, relevoClient } from './clients.js';
import { runLoop, type LoopOptions, type LoopResult, type Operation } from './loops.js';
import { keyCount, createOperation, type ClientKind, type Kind } from './operations.js';

export interface Task {
  readonly client: ClientKind;
  readonly endpoints: readonly string[];
  readonly valueBytes: number;
  readonly kind: Kind;
  /** With null, the task runs the operation once for each key, and measures nothing. */
  readonly loop: LoopOptions | null;
}

export type Done =
  | { readonly type: 'done'; readonly result: LoopResult | null }
  | { readonly type: 'failed'; readonly message: string };

const FILLERS = 100;
/** An open loop gets connections for this many calls at a time. */
const OPEN_CALLERS = 1_000;

process.on('message', (task: Task) => {
  work(task).then(
    (result) => process.send?.({ type: 'done', result } satisfies Done),
    (error: unknown) => process.send?.({ type: 'failed', message: String(error) } satisfies Done),
  );
});
process.on('disconnect', () => process.exit());

async function work(task: Task): Promise<LoopResult | null> {
  const { endpoints, valueBytes, kind, loop } = task;
  const keys = keyCount(valueBytes);
  const callers = loop === null ? FILLERS : 'callers' in loop ? loop.callers : OPEN_CALLERS;
  const client =
    task.client === 'relevo' ? await relevoClient(endpoints) : etcdClient(endpoints, callers);
  try {
    const operation = await createOperation(kind, client, valueBytes);
    return await (loop === null ? forEachKey(keys, operation) : runLoop(loop, operation));
  } finally {
    await client.close();
  }
}

async function forEachKey(keys: number, operation: Operation): Promise<null> {
  let next = 0;
  const filler = async (): Promise<void> => {
    while (next < keys) await operation(next++);
  };
  await Promise.all(Array.from({ length: FILLERS }, filler));
  return null;
}
