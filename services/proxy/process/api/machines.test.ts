import { Admission } from '#core/admission/admission.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { encode } from '#core/protobuf/index.js';
import {
  LockRequest,
  RangeResponse,
  TxnResponse,
  UnlockRequest,
} from '#proto/generated/messages.js';
import { createMachineHandlers, WatchStreams } from './machines.js';
import { OpenCall } from './open-call.js';

function handlersFor(cluster: object, pool: ClientMemory) {
  const admission = new Admission(1_000_000, setImmediate);
  const config = { fragmentBytesMax: 1_000, progressEveryMs: 5_000 };
  return createMachineHandlers(cluster as never, admission, pool, new WatchStreams(), config);
}

test('the copies of large requests count while their calls wait, and a small Unlock still passes', async () => {
  const pool = new ClientMemory(10_000_000);
  const answers: (() => void)[] = [];
  const send = () => new Promise((resolve) => answers.push(() => resolve(new Uint8Array())));
  const handlers = handlersFor({ send }, pool);
  const unlock = (key: string): Promise<string> => {
    const call = new OpenCall({ address: 'a', connection: 'a:1' }, Infinity, []);
    return handlers.Unlock(encode(UnlockRequest, { key }), call).then(
      () => 'ok',
      (error: unknown) => (error as { code: string }).code,
    );
  };
  const large = 'k'.repeat(500_000);
  const results = Promise.all([large, large, large, 'small'].map(unlock));
  expect(pool.bytes).toBeGreaterThan(2 * 3 * large.length);
  for (const answer of answers) answer();
  expect(await results).toEqual(['ok', 'ok', 'overloaded', 'ok']);
  expect(pool.bytes).toBe(0);
});

test('a cancelled Lock removes its key although other clients have filled the memory', async () => {
  const pool = new ClientMemory(1_000_000);
  const call = new OpenCall({ address: 'a', connection: 'a:1' }, Infinity, []);
  const header = { revision: 5 };
  const sent: string[] = [];
  const cluster = {
    hasExtensions: true,
    send: ({ name }: { name: string }) => {
      sent.push(name);
      return Promise.resolve(
        name === 'Txn'
          ? encode(TxnResponse, { header, succeeded: true })
          : encode(RangeResponse, { header, kvs: [{ key: 'lock/1' }, { key: 'lock/2' }] }),
      );
    },
    watch: () => {
      pool.open({ address: 'b' }, 'calls').resize(pool.bytesMax);
      setImmediate(() => call.end());
      return { cancel: () => undefined };
    },
  };
  const handlers = handlersFor(cluster, pool);
  const locked = handlers.Lock(encode(LockRequest, { name: 'lock', lease: 1 }), call);
  await expect(locked).rejects.toMatchObject({ outcome: 'not-done' });
  expect(sent).toEqual(['Txn', 'Range', 'Txn']);
});
