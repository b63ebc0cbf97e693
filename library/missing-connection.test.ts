/** No wait hides a wrong setup, and each timeout names a missing connection. */
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { withSteppedClock } from '#services/client/cli/testing/stepped-clock.js';
import { Relevo, type Transport } from './index.js';

const TIMEOUT_MS = 100;
const CAUSE = expect.stringContaining('There is no connection: connection refused') as string;

const CALLS = Object.entries<(relevo: Relevo) => Promise<unknown>>({
  get: (relevo) => relevo.get('a'),
  'a retried put': (relevo) => relevo.put('a', 1, { requestId: '7:1' }),
  lock: (relevo) => relevo.lock('job'),
  'lock with a timeout': (relevo) => relevo.lock('job', { timeoutMs: 50 }),
  tryLock: (relevo) => relevo.tryLock('job', { timeoutMs: 50 }),
  campaign: (relevo) => relevo.namespace('app/').election('job').campaign('me'),
  observe: (relevo) => relevo.election('job').observe().next(),
  watch: (relevo) => relevo.watch('a').next(),
  mirror: (relevo) => relevo.mirror('app/'),
  keepAlive: async (relevo) => {
    const error = await relevo.lease.keepAlive(1n, TIMEOUT_MS).ended;
    if (error !== null) throw error;
  },
  'a queued update': (relevo) =>
    Promise.all([relevo.update('a', () => 1), relevo.update('a', () => 2, { timeoutMs: 50 })]),
});

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
/** Resolves if the call still waits long after the client's timeout. */
const bounded = (call: Promise<unknown>) => Promise.race([call, pause(5 * TIMEOUT_MS)]);

describe.each([undefined, { name: 'ada', password: 'pw' }])('with the user %j', (user) => {
  test.each(CALLS)('%s fails with the cause if the client has never connected', (_name, call) =>
    withSteppedClock(async () => {
      const node = new MemoryNode();
      node.down = true;
      const relevo = new Relevo(['memory'], { user, timeoutMs: TIMEOUT_MS }, node);
      await expect(bounded(call(relevo))).rejects.toMatchObject({
        code: 'timeout',
        message: CAUSE,
      });
      await relevo.close(Infinity);
    }),
  );

  test.each(CALLS)('%s fails if the endpoint is undefined', (_name, call) =>
    withSteppedClock(async () => {
      for (const endpoints of [undefined, ['2379', undefined]]) {
        const relevo = new Relevo(endpoints, { user });
        await expect(call(relevo)).rejects.toThrow('an endpoint of this client is undefined');
        await relevo.close(Infinity);
      }
    }),
  );
});

test('connect refuses an undefined endpoint as a wrong argument', async () => {
  await expect(Relevo.connect(undefined as never)).rejects.toThrow(TypeError);
});

describe('after the first connection', () => {
  let node: MemoryNode;
  let relevo: Relevo;
  let beginOutage: () => void;

  const dial: Transport['dial'] = (endpoint, events) => {
    const link = node.dial(endpoint, events);
    beginOutage = () => {
      node.down = true;
      link.close();
      events.lost('connection refused', false);
    };
    return link;
  };
  const simulated = (work: () => Promise<void>) =>
    withSteppedClock(async () => {
      node = new MemoryNode();
      relevo = new Relevo(['memory'], { timeoutMs: TIMEOUT_MS }, { dial });
      await work().finally(() => relevo.close(1));
    });

  test('watches and locks wait through an outage', () =>
    simulated(async () => {
      const early = relevo.watch('a');
      await early.next();
      beginOutage();
      const waits = Promise.all([early.next(), relevo.watch('a').next(), relevo.lock('job')]);
      expect(await bounded(waits)).toBeUndefined();

      node.down = false;
      await relevo.put('a', 1, { timeoutMs: 9_000 });
      expect(await waits).toMatchObject([{ done: false }, { done: false }, {}]);
    }));

  test('writes that were sent name the missing connection', () =>
    simulated(async () => {
      await relevo.put('a', 1);
      const calls: Promise<unknown>[] = [];
      const update = relevo.update('a', () => {
        node.mute = true;
        calls.push(relevo.tryLock('job').catch((error: unknown) => error));
        setTimeout(beginOutage, 20);
        return 2;
      });
      await expect(update).rejects.toMatchObject({ outcome: 'unknown', message: CAUSE });
      expect(await calls[0]).toMatchObject({ outcome: 'not-done', message: CAUSE });
    }));

  test('a change of members names the missing connection', () =>
    simulated(async () => {
      await relevo.put('a', 1);
      node.mute = true;
      setTimeout(beginOutage, 20);
      const change = relevo.cluster.changeMember({ id: 2 } as never);
      await expect(change).rejects.toMatchObject({ outcome: 'unknown', message: CAUSE });
    }));

  test('a lost lock names the missing connection', () =>
    simulated(async () => {
      const { signal } = await relevo.lock('job', { ttl: 2 });
      beginOutage();
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      expect(signal.reason).toMatchObject({ message: CAUSE });
    }));
});
