/** A client learns the nodes before its first call, and nobody notices. The test fires the timers. */
import { emptyReply, Outcome, type Welcome } from '#core/envelope/frames.js';
import { encode } from '#core/protobuf/index.js';
import { RangeResponse } from '#proto/generated/messages.js';
import { Relevo } from './relevo.js';
import type { LinkEvents, Transport } from './transport.js';
import type { ClientOptions } from './types.js';

const LIMITS = { protocol: 1, release: '', requestsMax: 0, bytesMax: 0, sessionTimeoutMs: 0 };
const PROXY: Welcome = { ...LIMITS, name: '', nodeId: 0, clusterId: 'c', origin: 7, nodes: 'ada' };
const payload = encode(RangeResponse, { header: { revision: 1 } });

class Network implements Transport {
  readonly dials: string[] = [];
  readonly links = new Set<LinkEvents>();
  readonly timers = new Map<() => void, number>();
  /** Nothing listens at any other address. */
  readonly servers = new Map<string, Welcome | 'silent'>([['ada', { ...PROXY, nodeId: 1 }]]);
  requests = 0;

  dial: Transport['dial'] = (address, events) => {
    const server = this.servers.get(address);
    this.dials.push(address);
    this.links.add(events);
    queueMicrotask(() => {
      if (server === undefined) events.lost('refused', !this.links.delete(events));
      else if (server !== 'silent') events.connected(server);
    });
    return {
      send: (requests) => {
        this.requests += requests.length;
        const replies = requests.map(({ id }) => ({ ...emptyReply(id, Outcome.ok), payload }));
        queueMicrotask(() => events.replies(replies));
      },
      close: () => void this.links.delete(events),
    };
  };

  startBackgroundTimer(ms: number, run: () => void): () => void {
    this.timers.set(run, ms);
    return () => void this.timers.delete(run);
  }

  /** Fires the only timer, and returns its time. */
  async fire(): Promise<number> {
    expect(this.timers.size).toBe(1);
    const [run, ms] = [...this.timers][0] ?? [];
    this.timers.clear();
    run?.();
    await Promise.resolve();
    return ms ?? 0;
  }
}

let network: Network;
let relevo: Relevo;

function create(options: ClientOptions = {}, endpoints = ['proxy']): void {
  network = new Network();
  relevo = new Relevo(endpoints, { timeoutMs: 300, ...options }, network);
}

afterEach(() => relevo.close(0));

test('the first call succeeds although the proxy has died before it', async () => {
  create();
  network.servers.set('proxy', PROXY);
  expect(await network.fire()).toBe(1_000);
  network.servers.delete('proxy');
  expect([await relevo.get('a', { timeoutMs: 60_000 }), relevo.peer?.nodeId]).toEqual([null, 1]);
});

test('the greeting sends no login, and leaves nothing open', async () => {
  create({ user: { name: 'ada', password: 'secret' } });
  network.servers.set('proxy', PROXY);
  await network.fire();
  const { dials, requests, links, timers } = network;
  expect([dials, requests, links.size, timers.size, relevo.peer]).toEqual([
    ['proxy'],
    0,
    0,
    0,
    null,
  ]);
});

test('it does not count as a connection, so a lock still times out', async () => {
  create();
  network.servers.set('proxy', PROXY);
  await network.fire();
  network.servers.clear();
  await expect(relevo.lock('a', () => Promise.resolve())).rejects.toHaveProperty('code', 'timeout');
});

test('it tries ever more slowly, until a proxy knows its cluster', async () => {
  create();
  network.servers.set('proxy', { ...PROXY, origin: 0 });
  const pausesMs = [await network.fire()];
  network.servers.delete('proxy');
  for (let attempt = 0; attempt < 4; attempt++) pausesMs.push(await network.fire());
  network.servers.set('proxy', PROXY);
  pausesMs.push(await network.fire());
  expect([pausesMs, network.timers.size]).toEqual([[1e3, 2e3, 4e3, 8e3, 15e3, 15e3], 0]);
});

test('it leaves a silent proxy after a second, and goes on to the next', async () => {
  create({}, ['silent', 'proxy']);
  network.servers.set('silent', 'silent').set('proxy', PROXY);
  await network.fire();
  expect([await network.fire(), network.links.size]).toEqual([1_000, 0]);
  await network.fire();
  expect([network.dials, network.timers.size]).toEqual([['silent', 'proxy'], 0]);
});

test.each([0, 1])('close ends it after %i attempts', async (attempts) => {
  create();
  network.servers.set('proxy', 'silent');
  if (attempts > 0) await network.fire();
  await relevo.close();
  expect([network.links.size, network.timers.size]).toEqual([0, 0]);
});

test('a client with proxyOnly needs no greeting', () => {
  create({ proxyOnly: true });
  expect(network.timers.size).toBe(0);
});
