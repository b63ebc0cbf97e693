/** A client that is created before its cluster runs. */
import { withSteppedClock } from '#services/client/cli/testing/stepped-clock.js';
import { failure, Outcome, RequestKind, type ErrorCode } from '#core/envelope/frames.js';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { Relevo, type RelevoError, type Transport } from './index.js';

let node: MemoryNode;
let relevo: Relevo;
let dials: number;
let logins: number;
/** The answers to the next logins. After these, a login succeeds, because the node has no users. */
let loginFailures: [Outcome, ErrorCode][];

const transport: Transport = {
  dial: (endpoint, events) => {
    dials += 1;
    const link = node.dial(endpoint, {
      ...events,
      // The node id 0 means a proxy, whose answer `no-leader` is final.
      connected: (welcome) => events.connected({ ...welcome, nodeId: 0 }),
    });
    return {
      close: () => link.close(),
      send: (requests) => {
        link.send(requests.filter(({ kind }) => kind !== RequestKind.login));
        for (const { id } of requests.filter(({ kind }) => kind === RequestKind.login)) {
          logins += 1;
          const [outcome, code] = loginFailures.shift() ?? [Outcome.refused, 'auth-disabled'];
          setImmediate(() => events.replies([failure(id, outcome, code, code)]));
        }
      },
    };
  },
};

beforeEach(() => {
  node = new MemoryNode();
  [dials, logins, loginFailures] = [0, 0, []];
  relevo = new Relevo(
    ['memory'],
    { user: { name: 'ada', password: 'pw' }, timeoutMs: 2_000 },
    transport,
  );
});

/** Runs `work` with a simulated clock. Afterwards nothing may be left that delays `close`. */
const simulated = (work: () => Promise<void>) =>
  withSteppedClock(() => work().then(() => relevo.close(Infinity)));
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const resultOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error: unknown) => `${(error as RelevoError).code} ${(error as RelevoError).outcome}`,
  );

const FIRST_CALLS = [
  () => relevo.put('a', 1),
  () => relevo.watch('a').next(),
  () => relevo.lock('job', () => undefined),
  () => relevo.mirror('app/'),
];
const callEach = () => Promise.all(FIRST_CALLS.map((call) => resultOf(call())));

test('a client that is closed before its first call never dials', () =>
  simulated(async () => {
    await pause(100);
    await relevo.close(Infinity);
    expect(await callEach()).toEqual(FIRST_CALLS.map(() => 'closed not-done'));
    expect(dials).toBe(0);
  }));

test('50 first calls share one connection and one login, and close waits for them', () =>
  simulated(async () => {
    const sums = Promise.all(Array.from({ length: 50 }, () => relevo.increment('a')));
    const closed = relevo.close();
    expect(await resultOf(relevo.put('too', 'late'))).toBe('closed not-done');
    await closed;
    expect([new Set(await sums).size, dials, logins]).toEqual([50, 1, 1]);
  }));

test('a wrong password fails only the calls that waited, and none of them is sent', () =>
  simulated(async () => {
    loginFailures = [[Outcome.refused, 'login-failed']];
    expect(await callEach()).toEqual(FIRST_CALLS.map(() => 'login-failed refused'));
    expect(node.requests).toEqual([]);
    expect(await callEach()).toEqual(FIRST_CALLS.map(() => 'ok'));
  }));

test('each call waits for the cluster with its own timeout and signal', () =>
  simulated(async () => {
    node.down = true;
    const cancel = new AbortController();
    const results = Promise.all(
      [
        relevo.get('a', { signal: cancel.signal }),
        relevo.put('a', 1, { requestId: '7:1' }),
        relevo.get('a', { timeoutMs: 9_000 }),
        relevo.watch('a').next(),
      ].map(resultOf),
    );
    cancel.abort();
    await expect(relevo.get('a', { timeoutMs: 3_000 })).rejects.toThrow('connection refused');
    const laterWatch = resultOf(relevo.watch('a').next());
    node.down = false;
    expect(await results).toEqual([
      'cancelled not-done',
      'timeout unknown',
      'ok',
      'timeout not-done',
    ]);
    expect(await laterWatch).toBe('ok');
  }));

test('the login goes on after a call with a short timeout has given up', () =>
  simulated(async () => {
    node.down = true;
    expect(await resultOf(relevo.get('a', { timeoutMs: 10 }))).toBe('timeout not-done');
    node.down = false;
    await pause(1_000);
    expect(logins).toBe(1);
  }));

test('the login counts towards the timeout of a call', () =>
  simulated(async () => {
    node.down = node.mute = true;
    const put = resultOf(relevo.put('a', 1));
    await pause(1_000);
    node.down = false;
    expect(await Promise.race([put, pause(1_100)])).toBe('timeout unknown');
  }));

test('a watch and a lock outlive a login that finds no leader', () =>
  simulated(async () => {
    loginFailures = [[Outcome.notDone, 'no-leader']];
    expect(await callEach()).toEqual(['no-leader not-done', 'ok', 'ok', 'no-leader not-done']);
  }));

test('without a cluster, close ends a watch and a lock at once', () =>
  simulated(async () => {
    node.down = true;
    const ends = Promise.all([relevo.watch('a').next(), resultOf(relevo.lock('job'))]);
    await pause(100);
    expect(await Promise.race([resultOf(relevo.close(Infinity)), pause(100)])).toBe('ok');
    expect(await ends).toMatchObject([{ done: true }, 'closed not-done']);
  }));

test('without a cluster, close ends a call at its own deadline', () =>
  simulated(async () => {
    node.down = true;
    const put = resultOf(relevo.put('a', 1));
    await relevo.close(100);
    expect(await put).toBe('closed not-done');
  }));

test('the constructor refuses a misspelt option', () => {
  expect(() => new Relevo('2379', { usr: {} } as never)).toThrow('has no field usr');
});
