/** How the parts of the client work together: closing, locks in namespaces, and calls that take several writes. */
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { Relevo, type RelevoError } from './index.js';

let node: MemoryNode;
let relevo: Relevo;

beforeEach(async () => {
  node = new MemoryNode();
  relevo = await Relevo.over(node, ['memory']);
  await relevo.put('opens', 'the session');
});

afterEach(() => relevo.close(0));

/** Runs a call, and cancels it when the node has applied its write with this number (from 1), but not answered. */
async function loseAnswer(
  number: number,
  call: (signal: AbortSignal) => Promise<unknown>,
): Promise<RelevoError> {
  const controller = new AbortController();
  const before = node.requests.length;
  Object.defineProperty(node, 'mute', {
    get: () => {
      if (node.requests.length !== before + number) return false;
      setImmediate(() => controller.abort());
      return true;
    },
  });
  return (await call(controller.signal).catch((error: unknown) => error)) as RelevoError;
}

test.each<[string, () => AsyncIterator<unknown>]>([
  ['a watch', () => relevo.namespace('app/').watch('a')],
  ['an observer', () => relevo.election('a').observe()],
])('close ends %s without an error, but a later one throws', async (_, open) => {
  const stream = open();
  await stream.next();
  const [last] = await Promise.all([stream.next(), relevo.close()]);
  expect(last.done).toBe(true);
  await expect(open().next()).rejects.toMatchObject({ code: 'closed' });
});

test('concurrent calls of next get the changes of a watch in order', async () => {
  const watch = relevo.watch('a');
  await watch.next();
  const waiting = [watch.next(), watch.next()];
  const puts = [await relevo.put('a', '1'), await relevo.put('a', '2')];
  const messages = await Promise.all(waiting);
  expect(messages.map(({ value }) => value?.revision)).toEqual(puts.map((put) => put.revision));
});

test('isOwner guards a transaction in any namespace', async () => {
  const views = [relevo, relevo.namespace('a/'), relevo.namespace('ñ/').namespace('b/')];
  for (const view of views) {
    const lock = await view.lock('job');
    const check = (): Promise<boolean[]> =>
      Promise.all(
        views.map(async (each) => (await each.txn({ compares: [lock.isOwner] })).succeeded),
      );
    expect(await check()).toEqual([true, true, true]);
    await lock.release();
    expect(await check()).toEqual([false, false, false]);
  }
});

test('a cancelled lock does not advise a retry with a request id', async () => {
  const error = await loseAnswer(1, (signal) => relevo.lock('job', { signal }));
  expect([error.outcome, error.message]).toEqual([
    'not-done',
    '"job" was not won: the call was cancelled',
  ]);
});

describe('a put with a ttl', () => {
  test('refuses 0, and treats undefined as no ttl', async () => {
    await expect(relevo.put('a', '1', { ttl: 0 })).rejects.toThrow('seconds above 0');
    await relevo.put('a', '1', { ttl: undefined });
    expect(await relevo.get('a')).toMatchObject({ version: 1, lease: 0 });
  });
});

test('a call with several steps uses its buffer as it was when the call began', async () => {
  const buffer = Buffer.from('opens');
  const calls = Promise.all([
    relevo.history(buffer),
    relevo.put(buffer.subarray(0, 2), buffer, { ttl: 30 }),
    relevo.election('job').campaign(buffer),
  ]);
  buffer.fill('x');
  const [{ changes }] = await calls;
  expect(changes).toHaveLength(1);
  expect((await relevo.get('op'))?.text).toBe('opens');
  expect((await relevo.election('job').leader())?.text).toBe('opens');
});

test('history accepts a timeout that is not a whole number', async () => {
  const { changes } = await relevo.history('opens', { timeoutMs: 30_000.5 });
  expect(changes).toHaveLength(1);
});
