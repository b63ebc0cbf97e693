import { Outcome, RequestKind, type Reply } from '#core/envelope/frames.js';
import { read, reply, write } from '../testing/bench.js';
import { RouterCalls } from './router-calls.js';

test('acknowledgements become credit, in one batch with the other requests of a call', () => {
  let batches = 0;
  const calls = new RouterCalls(() => (batches += 1));
  const id = calls.start(read(0), () => undefined);
  expect(calls.takeBatch()).toMatchObject([{ id, credit: 8 }]);
  for (let count = 0; count < 9; count++) calls.acknowledge(id);
  calls.askProgress(id);
  calls.abandon(id);
  calls.askProgress(id);
  const grants = [4, 4, 0].map((credit) => ({ id, kind: RequestKind.grant, credit }));
  expect(calls.takeBatch()).toMatchObject([...grants, { id, kind: RequestKind.cancel }]);
  expect(batches).toBe(2);
});

test('each call gets one result, and that of a write is unknown if the router stops', () => {
  const calls = new RouterCalls(() => undefined);
  const replies: Reply[] = [];
  for (const request of [read(0), read(0), write(0)])
    calls.start(request, (each) => void replies.push(each));
  calls.receive([reply(1), reply(2, { more: true })]);
  calls.close();
  expect(replies.slice(2)).toMatchObject([
    { id: 2, outcome: Outcome.notDone },
    { id: 3, outcome: Outcome.unknown },
  ]);
});
