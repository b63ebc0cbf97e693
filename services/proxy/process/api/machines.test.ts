import { Admission } from '#core/admission/admission.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { encode } from '#core/protobuf/index.js';
import { LockRequest, RangeResponse, TxnResponse } from '#proto/generated/messages.js';
import { createMachineHandlers, WatchStreams } from './machines.js';
import { OpenCall } from './open-call.js';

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
  const config = { fragmentBytesMax: 1_000, progressEveryMs: 5_000 };
  const handlers = createMachineHandlers(
    cluster as never,
    new Admission(1_000, setImmediate),
    pool,
    new WatchStreams(),
    config,
  );
  const locked = handlers.Lock(encode(LockRequest, { name: 'lock', lease: 1 }), call);
  await expect(locked).rejects.toMatchObject({ outcome: 'not-done' });
  expect(sent).toEqual(['Txn', 'Range', 'Txn']);
});
