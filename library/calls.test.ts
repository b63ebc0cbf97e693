/** A caller that reads a long answer message by message, over a link that the test plays. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { emptyReply, Outcome, RequestKind, type Request } from '#core/envelope/frames.js';
import { Calls, DEFAULT_CALL, type MessageReader } from './calls.js';
import { Relevo } from './relevo.js';
import { AgreeingServer } from './testing/library-methods.js';
import type { LinkEvents } from './transport.js';

const WELCOME = {
  protocol: 1,
  clusterId: 'c',
  name: 'p',
  nodeId: 0,
  requestsMax: 0,
  bytesMax: 0,
  sessionTimeoutMs: 60_000,
  release: '',
};

const readOf = (byte: number) => ({
  kind: RequestKind.read,
  method: 1,
  payload: Uint8Array.of(byte),
});

/** Asks, and gets two messages and the result at once. */
async function ask(onMessage: MessageReader, read: () => string): Promise<string> {
  let far: LinkEvents | undefined;
  const sent: Request[] = [];
  const dial = (_: string, events: LinkEvents) => {
    far = events;
    return { send: (requests: Request[]) => sent.push(...requests), close: () => undefined };
  };
  const calls = new Calls(['anywhere'], { dial }, 5_000);
  const settings = { ...DEFAULT_CALL, onMessage };
  const answer = calls.call(readOf(0), settings, read);
  await nextTurn();
  far?.connected(WELCOME);
  const reply = emptyReply(sent[0]?.id ?? 0, Outcome.ok);
  far?.replies([
    { ...reply, more: true, payload: new Uint8Array([1]) },
    { ...reply, more: true, number: 1, payload: new Uint8Array([2]) },
    { ...reply, number: 2 },
  ]);
  return answer.finally(() => calls.abort());
}

test('each message waits for the reader, and the result for all of them', async () => {
  const order: string[] = [];
  const slow: MessageReader = async ([number], isFirst) => {
    order.push(`begin ${number} ${isFirst}`);
    await new Promise((resolve) => setImmediate(resolve));
    order.push(`end ${number}`);
  };
  await expect(ask(slow, () => order.join())).resolves.toBe(
    'begin 1 true,end 1,begin 2 false,end 2',
  );
});

test('an error of the reader ends the call, and nothing more is read', async () => {
  let read = 0;
  const failing: MessageReader = () => {
    read += 1;
    throw new Error('the disk is full');
  };
  await expect(ask(failing, () => `${(read += 1)}`)).rejects.toThrow('the disk is full');
  await new Promise((resolve) => setImmediate(resolve));
  expect(read).toBe(1);
});

test('a result that cannot be converted rejects its call', async () => {
  const failing = (): string => {
    throw new Error('the response is malformed');
  };
  await expect(ask(() => undefined, failing)).rejects.toThrow('the response is malformed');
});

test('the calls of one turn leave together, in order, and before a later event', async () => {
  const batches: number[][] = [];
  const send = (requests: Request[]) =>
    batches.push(requests.map(({ payload }) => payload[0] ?? 0));
  const dial = (_: string, events: LinkEvents) => {
    void nextTurn().then(() => events.connected(WELCOME));
    return { send, close: () => undefined };
  };
  const calls = new Calls(['anywhere'], { dial }, 5_000);
  await calls.connect(undefined);
  const read = (number: number) =>
    calls.call(readOf(number), DEFAULT_CALL, () => 'answered').catch(() => 'ended');
  const answers = [read(1), read(2)];
  await nextTurn();
  answers.push(read(3));
  calls.abort();
  expect(batches).toEqual([[1, 2], [3]]);
  expect(await Promise.all(answers)).toEqual(['ended', 'ended', 'ended']);
});

test('an answer that arrives while the event loop is blocked is read before the timeout', async () => {
  const relevo = await Relevo.over(new AgreeingServer(), ['server']);
  await nextTurn();
  const answer = relevo.get('a', { timeoutMs: 10 });
  process.nextTick(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30));
  await expect(answer).resolves.toBeNull();
  await relevo.close();
});

test('a watch gets its messages before its result, and no event after it is cancelled', async () => {
  let far: LinkEvents | undefined;
  const sent: Request[] = [];
  const dial = (_: string, events: LinkEvents) => {
    far = events;
    return { send: (requests: Request[]) => sent.push(...requests), close: () => undefined };
  };
  const calls = new Calls(['anywhere'], { dial }, 5_000);
  const seen: string[] = [];
  calls.watch(Uint8Array.of(1), { minRevision: 0 }, ({ type }) => seen.push(`kept ${type}`));
  const cancelled = calls.watch(Uint8Array.of(2), { minRevision: 0 }, ({ type }) => {
    seen.push(`cancelled ${type}`);
    cancelled.cancel();
  });
  await nextTurn();
  far?.connected(WELCOME);
  const results = sent.map(({ id }) => emptyReply(id, Outcome.ok));
  far?.replies(results.flatMap((result) => [{ ...result, more: true }, result]));
  expect(seen).toEqual([]);
  await nextTurn();
  calls.abort();
  expect(seen).toEqual(['kept message', 'cancelled message', 'kept result']);
});

test('a client that wakes up with a lost connection leaves no link open', async () => {
  const links = new Set<LinkEvents>();
  const dial = (_: string, events: LinkEvents) => {
    links.add(events);
    return { send: () => undefined, close: () => void links.delete(events) };
  };
  const calls = new Calls(['one', 'other'], { dial }, 5_000);
  const connected = calls.connect(undefined);
  const [first] = links;
  first?.connected(WELCOME);
  await connected;

  const wallClock = jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 3_600_000);
  links.clear();
  first?.lost('connection reset', false);
  wallClock.mockRestore();

  calls.abort();
  expect(links.size).toBe(0);
});
