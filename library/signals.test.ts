import { Relevo, RelevoError } from './index.js';
import { RequestKind } from '#core/envelope/frames.js';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';

let node: MemoryNode;
let relevo: Relevo;

beforeEach(async () => {
  node = new MemoryNode();
  relevo = await Relevo.over(node, ['memory:1']);
  await relevo.put('there', 'before');
  node.requests.length = 0;
});
afterEach(() => relevo.close(0));

/** What it was rejected with, in short; throws if it was not. */
async function failureOf(call: Promise<unknown>): Promise<string> {
  const error = await call.then(
    () => null,
    (reason: unknown) => reason,
  );
  if (!(error instanceof RelevoError)) throw new Error(`not a failure: ${String(error)}`);
  const { code, outcome, requestId } = error;
  return [code, outcome, ...(requestId === undefined ? [] : [requestId])].join(' ');
}

// methods.test.ts shows for every method that it follows its signal.
describe('a signal that was aborted before the call', () => {
  test('nothing is sent, and it was not done', async () => {
    expect(await failureOf(relevo.put('there', 'after', { signal: AbortSignal.abort() }))).toBe(
      'cancelled not-done',
    );
    // What is sent later comes after anything that was sent before.
    expect((await relevo.get('there'))?.text).toBe('before');
    expect(node.requests.map(({ kind }) => kind)).toEqual([RequestKind.read]);
  });

  test('the repetition of a write of unknown outcome stays unknown, under its id', async () => {
    const options = { signal: AbortSignal.abort(), requestId: '7:9' };
    expect(await failureOf(relevo.put('k', 'v', options))).toBe('cancelled unknown 7:9');
    expect(node.requests).toEqual([]);
  });

  test('connect fails without dialling', async () => {
    const dialled: string[] = [];
    const watched = {
      dial: (...[endpoint, events]: Parameters<MemoryNode['dial']>) => {
        dialled.push(endpoint);
        return node.dial(endpoint, events);
      },
    };
    const connecting = Relevo.over(watched, ['memory:1'], { signal: AbortSignal.abort() });
    expect(await failureOf(connecting)).toBe('cancelled not-done');
    expect(dialled).toEqual([]);
  });
});

test('a put with something else than a signal is refused, and never sent', async () => {
  const signal = new AbortController() as unknown as AbortSignal;
  await expect(relevo.put('there', 'after', { signal })).rejects.toThrow(TypeError);
  expect((await relevo.get('there'))?.text).toBe('before');
  expect(node.requests.map(({ kind }) => kind)).toEqual([RequestKind.read]);
});

describe('a signal that is aborted after the call', () => {
  test('while the write waits in the client: not done, and it is never sent', async () => {
    const other = new MemoryNode();
    const client = await Relevo.over(other, ['memory:1']);
    const controller = new AbortController();
    // Its session is not open yet.
    const writing = client.put('k', 'v', { signal: controller.signal });
    controller.abort();
    expect(await failureOf(writing)).toBe('cancelled not-done');
    await client.close();
    expect(other.requests.filter(({ kind }) => kind === RequestKind.write)).toEqual([]);
    expect(other.revision).toBe(1);
  });

  test('while the write is in flight: unknown, with the request id for a retry', async () => {
    node.mute = true;
    const controller = new AbortController();
    const writing = relevo.put('k', 'v', { signal: controller.signal });
    controller.abort();
    const failure = await failureOf(writing);
    const requestId = node.lastRequestId;
    expect(failure).toBe(`cancelled unknown ${requestId}`);
    node.mute = false;
    await relevo.put('k', 'v', { requestId });
    expect(node.revision).toBe(3);
  });
});
