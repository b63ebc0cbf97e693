import { RelevoError } from '#library/index.js';
import type { Invocation } from '../invocation.js';
import { writeBatches, type Batch } from './transactions.js';

const BATCH: Batch = [{ key: Buffer.from('a'), current: null, target: null }];

function failingWith(error: RelevoError): Invocation {
  return {
    client: () => Promise.resolve({ txn: () => Promise.reject(error) }),
    cli: { now: () => 0 },
    progress: () => ({ count: () => undefined }),
    settings: { timeoutMs: 0 },
    signal: new AbortController().signal,
  } as unknown as Invocation;
}

test('a batch that is refused as too large is reported as not written', async () => {
  const error = new RelevoError('too-large', 'refused', 'too large');
  const outcome = await writeBatches(failingWith(error), [BATCH], new Set(), () => undefined);
  expect(outcome).toMatchObject({ skipped: [{ batch: BATCH }], errors: [] });
});

test('a batch that may have been written stops the work, whatever the error', async () => {
  const error = new RelevoError('too-large', 'unknown', 'too large');
  const outcome = await writeBatches(failingWith(error), [BATCH], new Set(), () => undefined);
  expect(outcome).toMatchObject({ skipped: [], errors: [error] });
});
