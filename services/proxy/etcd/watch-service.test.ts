import { Duplex } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { Metadata } from '@grpc/grpc-js';
import { emptyReply, Outcome } from '../../../core/call/frames.js';
import { WatchCreateRequest } from '../../../proto/generated/etcd/rpc.js';
import { OperationResult } from '../../../proto/generated/relevo/v1/kv.js';
import { WELCOME } from '../../../runtime/rpc/session/testing/loopback.js';
import { Calls } from '../../client/index.js';
import { OwnClient } from '../own-client.js';
import { UnaryAnswers } from '../unary-answers.js';
import { ClusterFacts } from './cluster-facts.js';
import { serveWatches } from './watch-service.js';
import { watchCodec } from './watch-codec.js';

test('what a client has not read no longer counts when its stream has ended', async () => {
  const value = { revision: 1, changes: [], partial: false, oldest: 0 };
  const payload = OperationResult.encode({ kind: { $case: 'watch', value } }).finish();
  const node: OwnClient = new OwnClient(
    () => WELCOME,
    (event) => {
      if (event.type !== 'client-requests') return;
      node.reply(
        event.connection,
        event.requests.map(({ id }) => ({ ...emptyReply(id, Outcome.ok), more: true, payload })),
      );
    },
  );
  const calls = new Calls(['node'], node, 30_000);
  const held = new UnaryAnswers();
  const stalled = new Duplex({
    objectMode: true,
    highWaterMark: 1,
    read: () => undefined,
    write: () => undefined,
  });
  const call = Object.assign(stalled, { metadata: new Metadata(), getPeer: () => '127.0.0.1:1' });
  serveWatches(
    calls,
    held,
    watchCodec(
      new ClusterFacts(
        () => ({ nodes: [] }),
        () => 'a',
      ),
    ),
  )(call as never);
  call.push({
    requestUnion: { $case: 'createRequest', value: WatchCreateRequest.decode(new Uint8Array()) },
  });
  while (held.bytes === 0) await turn();
  call.emit('cancelled');
  call.destroy();
  calls.abort();
  await turn();
  expect(held.bytes).toBe(0);
});

test('a burst of requests on one stream is handled in turns', async () => {
  const silent = new OwnClient(
    () => WELCOME,
    () => undefined,
  );
  const calls = new Calls(['node'], silent, 30_000);
  const stream = new Duplex({ objectMode: true, read: () => undefined, write: () => undefined });
  const call = Object.assign(stream, { metadata: new Metadata(), getPeer: () => '127.0.0.1:1' });
  const facts = new ClusterFacts(
    () => ({ nodes: [] }),
    () => 'a',
  );
  serveWatches(calls, new UnaryAnswers(), watchCodec(facts))(call as never);
  const value = WatchCreateRequest.decode(new Uint8Array());
  for (let count = 0; count < 1_000; count++) {
    call.push({ requestUnion: { $case: 'createRequest', value } });
  }
  let turns = 0;
  for (; call.readableLength > 0; turns++) await turn();
  call.emit('cancelled');
  calls.abort();
  expect(turns).toBeGreaterThan(10);
});
