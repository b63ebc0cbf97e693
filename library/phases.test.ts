/** A timeout, a signal and `close` hold for a whole call, across its logins and all its requests. */
import { methodWithNumber, type MethodName } from '#core/api/methods.js';
import { DESCRIBED_REVISIONS_MAX } from '#core/api/sizes.js';
import { emptyReply, failure, Outcome, type Reply, type Request } from '#core/envelope/frames.js';
import { encode } from '#core/protobuf/index.js';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { withSteppedClock } from '#services/client/cli/testing/stepped-clock.js';
import { Relevo, type CallOptions, type Transport } from './index.js';

/** How long the dial and each answer take. */
const DELAY_MS = 100;
const user = { name: 'ada', password: 'pw' };
const PAIR = { key: Buffer.from('a'), lease: 7, createRevision: 1, modRevision: 1 };

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Its answers make each call send a second request, if the call can need one. */
class SlowServer implements Transport {
  readonly sent: { readonly name: MethodName; readonly timeoutMs: number }[] = [];
  links = 0;
  /** The next requests get `login-expired`. */
  expiries = 0;

  readonly dial: Transport['dial'] = (_, events) => {
    const limits = { requestsMax: 0, bytesMax: 0, sessionTimeoutMs: 60_000 };
    const welcome = { ...limits, protocol: 1, clusterId: '', name: '', nodeId: 0, release: '' };
    this.links += 1;
    setTimeout(() => events.connected(welcome), DELAY_MS);
    return {
      send: (requests) => {
        const replies = requests.map((request) => this.#answer(request));
        setTimeout(() => events.replies(replies), DELAY_MS);
      },
      close: () => void (this.links -= 1),
    };
  };

  #answer({ id, method: number, timeoutMs }: Request): Reply {
    const method = methodWithNumber(number);
    if (method === undefined) return { ...emptyReply(id, Outcome.ok), session: 1 };
    const { name } = method;
    const isFirst = this.sent.every((request) => request.name !== name);
    this.sent.push({ name, timeoutMs });

    if (name !== 'Authenticate' && this.expiries-- > 0)
      return failure(id, Outcome.refused, 'login-expired', '');
    if (name === 'ChangeMember' && isFirst) return failure(id, Outcome.refused, 'no-space', '');

    // Each response takes the fields that it knows.
    const payload = encode(method.response, {
      header: { revision: 2 },
      token: `token ${this.sent.length}`,
      kvs: [PAIR],
      deleted: 1,
      succeeded: true,
      TTL: 60,
      more: name === 'ListLeases' && isFirst,
    });
    return { ...emptyReply(id, Outcome.ok), payload, pairsOmitted: name === 'DeleteRange' };
  }
}

let server: SlowServer;
beforeEach(() => void (server = new SlowServer()));

const connect = (options: CallOptions = {}) => Relevo.over(server, ['slow'], { user, ...options });

/** `AbortSignal.timeout` does not follow the stepped clock. */
function abortAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), ms);
  return controller.signal;
}

test.each([
  ['cancelled', () => ({ signal: abortAfter(1.5 * DELAY_MS) })],
  ['timeout', () => ({ timeoutMs: 1.5 * DELAY_MS })],
])('connect ends during its login with %s, and leaves no link', (code, options) =>
  withSteppedClock(async () => {
    await expect(connect(options())).rejects.toMatchObject({ code, outcome: 'not-done' });
    expect([server.sent.length, server.links]).toEqual([1, 0]);
  }),
);

test('a cancelled connect says that it has waited for a leader to log in', () =>
  withSteppedClock(async () => {
    const connecting = connect({ signal: abortAfter(1.5 * DELAY_MS) });
    await expect(connecting).rejects.toThrow('the login was cancelled before a leader');
  }));

test('a call that is cancelled does not fail the others that wait for the same new login', () =>
  withSteppedClock(async () => {
    const relevo = await connect();
    server.expiries = 2;
    const cancelled = relevo.get('a', { signal: abortAfter(1.5 * DELAY_MS) });
    const other = relevo.get('a');
    await expect(cancelled).rejects.toMatchObject({ code: 'cancelled' });
    await expect(other).resolves.not.toBeNull();
    await relevo.close();
  }));

describe('close, if the token of a call has expired', () => {
  test.each([
    ['before the refusal', 0],
    ['during the new login', 2.5 * DELAY_MS],
  ])('%s: waits for the call, and refuses a later one', (_, closeAfterMs) =>
    withSteppedClock(async () => {
      const relevo = await connect();
      server.expiries = 1;
      const put = relevo.put('a', 1);
      await pause(closeAfterMs);
      const closed = relevo.close();
      await expect(relevo.put('a', 2)).rejects.toMatchObject({ code: 'closed' });
      await expect(put).resolves.toMatchObject({ revision: 2 });
      await closed;
    }),
  );

  test('waits for a range in parts', () =>
    withSteppedClock(async () => {
      const relevo = await connect();
      server.expiries = 1;
      const range = relevo.range({ all: true }, { onPart: () => undefined });
      await Promise.all([expect(range).resolves.toBeDefined(), relevo.close()]);
    }));

  test('keeps its own timeout', () =>
    withSteppedClock(async () => {
      const relevo = await connect();
      server.expiries = 1;
      await Promise.all([
        expect(relevo.get('a')).rejects.toMatchObject({ code: 'closed', outcome: 'not-done' }),
        relevo.close(1.5 * DELAY_MS),
      ]);
    }));
});

const revisions = Array.from({ length: DESCRIBED_REVISIONS_MAX + 1 }, () => ({ revision: 1 }));
const CALLS: Record<string, (relevo: Relevo, options: CallOptions) => Promise<unknown>> = {
  put: (relevo, options) => relevo.put('a', 1, { ...options, ttl: 1, returnPrevious: true }),
  delete: (relevo, options) => relevo.delete('a', { ...options, returnPrevious: true }),
  timeToLive: (relevo, options) => relevo.namespace('a/').timeToLive('a', options),
  describeRevisions: (relevo, options) => relevo.describeRevisions(revisions, options),
  'lease.timeToLive': ({ lease }, options) => lease.timeToLive(7, { ...options, keys: true }),
  'lease.list': ({ lease }, options) => lease.list(options),
  'auth.enable': ({ auth }, options) => auth.enable('pw', options),
  'cluster.transfer': ({ cluster }, options) => cluster.transfer(2, options),
  'cluster.changeMember': ({ cluster }, options) =>
    cluster.changeMember({ action: 'remove', id: 2 }, options),
};

describe.each(Object.entries(CALLS))('%s, which needs several requests', (_, call) => {
  test('has one timeout for all of them, and close waits for the last one', () =>
    withSteppedClock(async () => {
      const relevo = await Relevo.over(server, ['slow']);
      await Promise.all([call(relevo, { timeoutMs: 5_000 }), relevo.close()]);
      expect(server.sent.length).toBeGreaterThan(1);
      expect(server.sent.at(-1)?.timeoutMs).toBeLessThanOrEqual(5_000 - DELAY_MS / 2);
    }));

  test('cannot begin after close', () =>
    withSteppedClock(async () => {
      const relevo = await Relevo.over(server, ['slow']);
      const closed = relevo.close();
      await expect(call(relevo, {})).rejects.toMatchObject({ code: 'closed' });
      await closed;
    }));
});

test('close releases a lock while a range with onPart is slow, and then lets the range finish', async () => {
  const node = new MemoryNode();
  let isHeldBack = false;
  let continueRange = (): void => undefined;
  const dial: Transport['dial'] = (endpoint, events) => {
    const link = node.dial(endpoint, events);
    const send = (requests: Request[]): void => {
      const names = requests.map(({ method }) => methodWithNumber(method)?.name);
      if (isHeldBack && names.includes('Range')) continueRange = () => link.send(requests);
      else link.send(requests);
      if (names.includes('LeaseRevoke')) setImmediate(() => setImmediate(continueRange));
    };
    return { ...link, send };
  };
  const relevo = await Relevo.over({ dial }, ['memory']);
  await relevo.lock('job');
  isHeldBack = true;
  const range = relevo.range({ all: true }, { onPart: () => undefined });
  // The range has seen the store without the key of the lock.
  await Promise.all([expect(range).resolves.toMatchObject({ count: 0 }), relevo.close()]);
});

test('close waits for a history, also if it ends the watch of that history', async () => {
  const node = new MemoryNode();
  let closed: Promise<void> | undefined;
  const dial: Transport['dial'] = (endpoint, events) => {
    const link = node.dial(endpoint, events);
    const send = (requests: Request[]): void => {
      link.send(requests);
      if (requests.some(({ method }) => methodWithNumber(method)?.name === 'Watch'))
        queueMicrotask(() => void (closed ??= relevo.close()));
    };
    return { ...link, send };
  };
  const relevo = await Relevo.over({ dial }, ['memory']);
  await relevo.put('a', 1);
  expect((await relevo.history('a')).changes).toHaveLength(1);
  await expect(closed).resolves.toBeUndefined();
});

test('close waits for a history whose watch must log in again', async () => {
  const node = new MemoryNode();
  let hasExpired = false;
  const dial: Transport['dial'] = (endpoint, events) => {
    const link = node.dial(endpoint, events);
    const send = (requests: Request[]): void => {
      const watch = requests.find(({ method }) => methodWithNumber(method)?.name === 'Watch');
      if (watch === undefined || hasExpired) link.send(requests);
      else
        setImmediate(() =>
          events.replies([failure(watch.id, Outcome.refused, 'login-expired', '')]),
        );
      hasExpired ||= watch !== undefined;
    };
    return { ...link, send };
  };
  const relevo = await Relevo.over({ dial }, ['memory'], { user });
  await relevo.put('a', 1);
  const [{ changes }] = await Promise.all([relevo.history('a'), relevo.close()]);
  expect([hasExpired, changes.length]).toEqual([true, 1]);
});

test('a history takes at most 30 s, also if its client has a longer timeout', () =>
  withSteppedClock(async () => {
    const relevo = await Relevo.over(server, ['slow'], { timeoutMs: 60_000 });
    await expect(relevo.history('a', { signal: abortAfter(10) })).rejects.toThrow('cancelled');
    expect(server.sent[0]?.timeoutMs).toBeLessThanOrEqual(30_000);
    await relevo.close();
  }));
