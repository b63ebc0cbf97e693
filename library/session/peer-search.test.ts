/** A client finds the best connection among its proxies and their nodes. All times are simulated. */
import { RequestKind } from '#core/envelope/frames.js';
import { NODES, Servers, type Behaviour, type ServersConfig } from '../testing/servers.js';
import { ONCE } from './session-types.js';

const A_NODE = expect.stringMatching(/^(ada|bob|cy)$/) as string;

/** The client has made one write through its first endpoint. */
function connected(config: ServersConfig = {}, proxyOnly = false): Servers {
  const servers = new Servers(config, proxyOnly);
  expect(servers.write().result).toBe(config.endpoints?.[0] ?? 'proxy');
  return servers;
}

function atNode(proxy: Behaviour = 'dead'): { servers: Servers; node: string } {
  const servers = connected().set(proxy, 'proxy');
  const node = servers.write().result;
  expect(node).toEqual(A_NODE);
  return { servers, node };
}

describe.each([
  ['dead', 50],
  ['stopping', 100],
  ['no-leader', 300],
  ['silent', 1_200],
] as const)('a proxy that is %s', (behaviour, pauseMsMax) => {
  test(`delays a write by less than ${pauseMsMax} ms, which keeps its request id`, () => {
    const servers = connected().set(behaviour, 'proxy');
    const { result, tookMs } = servers.write();
    expect(result).toEqual(A_NODE);
    expect(tookMs).toBeLessThan(pauseMsMax);
    expect(servers.received.at(-1)?.request).toMatchObject({ session: 9, sequence: 2 });
  });

  test('loses an open watch to a node', () => {
    const servers = connected();
    servers.start({ kind: RequestKind.watch, streams: true });
    servers.pass(10);
    servers.set(behaviour, 'proxy').pass(2_000);
    expect(servers.usedNodes).toHaveLength(1);
  });

  test('gets no client back until it serves, and then within 5 s', () => {
    const { servers, node } = atNode(behaviour);
    for (let seconds = 0; seconds < 60; seconds++) {
      servers.pass(1_000);
      expect(servers.write().result).toBe(node);
    }
    servers.set('serves', 'proxy').pass(5_000);
    expect([servers.own?.address, servers.spare]).toEqual(['proxy', null]);
    expect(servers.session.search.link?.isLastResort).toBe(false);
  });

  test.each([
    ['dead', 300],
    ['stopping', 100],
    ['no-leader', 1_600],
    ['silent', 1_100],
  ] as const)('does not delay the change from a node that is %s', (fault, msMax) => {
    const { servers, node } = atNode(behaviour);
    servers.pass(20_000);
    const { result, tookMs } = servers.set(fault, node).write();
    expect(NODES.filter((each) => each !== node)).toContain(result);
    expect(tookMs).toBeLessThan(msMax);
  });

  test('loses no client with the option proxyOnly', () => {
    const servers = connected({}, /* proxyOnly */ true).set(behaviour, 'proxy');
    expect(servers.write().result).toBe('timeout');
    expect(new Set(servers.dials)).toEqual(new Set(['proxy']));
  });

  test('loses its clients to a second proxy, and not to a node', () => {
    const servers = connected({ endpoints: ['proxy', 'proxy2'] }).set(behaviour, 'proxy');
    expect([servers.write().result, servers.usedNodes]).toEqual(['proxy2', []]);
    // A proxy that is stopping soon exits.
    servers.set(behaviour === 'stopping' ? 'dead' : behaviour, 'proxy', 'proxy2');
    expect(servers.write().result).toEqual(A_NODE);
  });

  test('costs the same time as without nodes, if a firewall hides them', () => {
    const pauses = [false, true].map((proxyOnly) => {
      const servers = connected({}, proxyOnly).set('silent', ...NODES);
      servers.set(behaviour, 'proxy');
      const callId = servers.start({ timeoutMs: 30_000 });
      servers.pass(2_000);
      servers.set('serves', 'proxy');
      while (!servers.settled.has(callId) && servers.now < 4_000) servers.pass(1);
      return servers.now;
    });
    expect(pauses[0]).toBeLessThanOrEqual(pauses[1] ?? 0);
  });
});

describe.each([
  ['with nodes', false],
  ['with the option proxyOnly', true],
])('a new connection to the same address, %s,', (_, proxyOnly) => {
  const behindBalancer = (): Servers => connected({}, proxyOnly).set('silent', ...NODES);

  test.each([
    ['no-leader', 250],
    ['stopping', 20],
    ['silent', 650],
  ] as const)('replaces one to a proxy that is %s within %i ms', (behaviour, msMax) => {
    const servers = behindBalancer().set(behaviour, 'proxy');
    servers.routes.set('proxy', 'proxy2');
    const { result, tookMs } = servers.write();
    expect([result, servers.spare]).toEqual(['proxy2', null]);
    expect(tookMs).toBeLessThan(msMax);
    expect(servers.received.at(-1)?.request).toMatchObject({ session: 9, sequence: 2 });
  });

  test('replaces one that died silently, also under a watch', () => {
    const servers = behindBalancer();
    servers.start({ kind: RequestKind.watch, streams: true });
    servers.pass(10);
    const dead = Object.assign(servers.own ?? {}, { isStalled: true });
    servers.pass(1_000);
    expect(servers.own).not.toBe(dead);
    expect(servers.received.at(-1)?.request.kind).toBe(RequestKind.watch);
  });

  test('is dialled again while a balancer still chooses the frozen proxy', () => {
    const servers = behindBalancer().set('silent', 'proxy');
    const callId = servers.start();
    servers.pass(1_000);
    servers.routes.set('proxy', 'proxy2');
    servers.pass(500);
    expect([servers.settled.get(callId)?.outcome, servers.spare]).toEqual(['ok', null]);
  });

  test('replaces one whose proxy answers only pings, if it leads to another proxy', () => {
    const servers = behindBalancer().set('only-pings', 'proxy');
    const link = servers.own;
    expect([servers.write({ timeoutMs: 30_000 }).result, servers.own]).toEqual(['timeout', link]);
    expect(servers.dials).toEqual(['proxy', 'proxy', 'proxy', 'proxy']);
    servers.routes.set('proxy', 'proxy2');
    expect(servers.write({ timeoutMs: 30_000 }).result).toBe('proxy2');
  });

  test('tells two proxies apart although both have the default name', () => {
    const servers = new Servers({}, proxyOnly).set('silent', ...NODES);
    servers.announce({ name: 'proxy-2379', incarnation: 'a' }, 'proxy');
    servers.announce({ name: 'proxy-2379', incarnation: 'b' }, 'proxy2').write();
    servers.set('only-pings', 'proxy').routes.set('proxy', 'proxy2');
    expect(servers.write().result).toBe('proxy2');
  });

  test('is dialled if the first of all has met a frozen proxy', () => {
    const servers = new Servers({}, proxyOnly).set('silent', 'proxy');
    const callId = servers.start();
    servers.routes.set('proxy', 'proxy2');
    servers.pass(1_900);
    expect(servers.dials).toEqual(['proxy']);
    servers.pass(300);
    expect([servers.settled.get(callId)?.outcome, servers.spare]).toEqual(['ok', null]);
  });

  test('does not replace one that moves bytes', () => {
    const servers = behindBalancer();
    const link = Object.assign(servers.own ?? {}, { isStalled: true });
    servers.start({ timeoutMs: 30_000 });
    for (let ms = 0; ms < 20_000; ms += 100) {
      servers.pass(100);
      servers.report(servers.own, { type: 'receiving' });
    }
    expect([servers.own, servers.dials]).toEqual([link, ['proxy']]);
  });
});

describe('no request goes past a proxy', () => {
  test('that serves, if one connection to it is dead', () => {
    const servers = connected();
    Object.assign(servers.own ?? {}, { isStalled: true });
    expect(servers.write().result).toBe('proxy');
    expect(new Set(servers.dials)).toEqual(new Set(['proxy']));
  });

  test('that has no leader, while the nodes have none either', () => {
    const servers = connected().set('no-leader', 'proxy', ...NODES);
    expect([servers.write().result, servers.usedNodes]).toEqual(['timeout', []]);
    // The search must not burden the nodes during their election.
    const dials = servers.dials.length;
    servers.pass(60_000);
    expect(servers.dials.length - dials).toBeLessThan(3 * 60);

    servers.set('serves', 'proxy').pass(5_000);
    expect([servers.spare, servers.usedNodes]).toEqual([null, []]);
  });

  describe.each([
    ['rejects', 'wrong-cluster'],
    ['two-clusters', 'two-clusters'],
    ['writes-lost', 'writes-lost'],
  ] as const)('that answers with %s', (behaviour, code) => {
    test('not even after its death', () => {
      const servers = connected().set(behaviour, 'proxy');
      expect(servers.write().result).toBe(code);
      expect(servers.set('dead', 'proxy').write().result).toBe('timeout');
      expect(servers.usedNodes).toEqual([]);
    });

    test('not even after a new connection to it', () => {
      const servers = connected().set(behaviour, 'proxy');
      servers.write();
      servers.report(servers.own, { type: 'lost', reason: 'reset', rejected: false });
      servers.pass(1_000);
      expect(servers.set('dead', 'proxy').write().result).toBe('timeout');
      expect(servers.usedNodes).toEqual([]);
    });

    test('until it has served the client again', () => {
      const servers = connected().set(behaviour, 'proxy');
      servers.write();
      expect(servers.set('serves', 'proxy').write().result).toBe('proxy');
      expect(servers.set('dead', 'proxy').write().result).toEqual(A_NODE);
    });

    test('when it returns, so the client leaves its node', () => {
      const { servers } = atNode();
      servers.set(behaviour, 'proxy').pass(5_000);
      expect(servers.write().result).toBe(code);
    });

    test('although nodes are listed after it', () => {
      const servers = new Servers({ endpoints: ['proxy', 'ada', 'bob'] }).set(behaviour, 'proxy');
      expect([servers.write().result, servers.usedNodes]).toEqual([code, []]);
    });
  });
});

describe('a learned address', () => {
  test.each([
    ['another origin', { origin: 78 }],
    ['no origin yet', { origin: 0 }],
    ['no origin', { origin: undefined }],
    ['another id', { clusterId: 'relevo-2' }],
    ['a proxy', { nodeId: 0 }],
  ])('with %s gets nothing, not even a ping', (_, welcome) => {
    const servers = connected().announce(welcome, ...NODES);
    const { result, message } = servers.set('dead', 'proxy').write();
    expect([result, message]).toEqual(['timeout', expect.stringContaining("proxy's cluster")]);
    expect(servers.received.filter(({ address }) => address !== 'proxy')).toEqual([]);
  });

  test('is forgotten if the proxy gives no origin, as in front of etcd', () => {
    const servers = connected().announce({ origin: undefined }, 'proxy');
    expect(servers.set('dead', 'proxy').write().result).toBe('timeout');
    expect(new Set(servers.dials)).toEqual(new Set(['proxy']));
  });

  test('is left if the proxy returns with another cluster, although it is cut off', () => {
    const { servers } = atNode();
    servers.announce({ origin: 78 }, 'proxy').set('no-leader', 'proxy').pass(5_000);
    expect(servers.write().result).toBe('timeout');
  });

  test('stays in use until a new proxy has found its cluster', () => {
    const { servers, node } = atNode();
    servers.announce({ origin: 0 }, 'proxy').set('serves', 'proxy').pass(5_000);
    expect(servers.write().result).toBe(node);
    servers.announce({}, 'proxy').pass(5_000);
    expect(servers.write().result).toBe('proxy');
  });

  test('follows the members, at the proxy and at a node', () => {
    const servers = connected().announce({ nodes: 'dee' }, 'proxy', 'dee');
    expect(servers.set('dead', 'proxy').write().result).toBe('dee');
    servers.announce({ nodes: 'dee,eve' }, 'dee', 'eve').set('dead', 'dee');
    expect(servers.write().result).toBe('eve');
  });

  test('that rejects the client fails no call', () => {
    const { servers, node } = atNode();
    expect(servers.set('rejects', node).write().result).toEqual(A_NODE);
  });

  test('with a full disk is left after the first refusal', () => {
    const { servers, node } = atNode();
    servers.set('disk-full', node).write();
    servers.pass(50);
    expect(servers.write().result).toEqual(A_NODE);
  });

  test('is chosen at random, so that the clients spread', () => {
    const seeds = Array.from({ length: 20 }, (_, at) => 2 ** 31 + 7_919 * at);
    const used = seeds.map((seed) => connected({ seed }).set('dead', 'proxy').write().result);
    expect(new Set(used)).toEqual(new Set(NODES));
  });
});

describe('a client that starts during the outage', () => {
  describe.each([
    ['after the proxy in its endpoints', { endpoints: ['proxy', 'ada', 'bob'] }],
    ['as a last resort', { nodes: ['ada', 'bob'] }],
  ])('with nodes %s', (_, config) => {
    test.each(['dead', 'silent'] as const)('uses one until a %s proxy serves', (behaviour) => {
      const servers = new Servers(config).set(behaviour, 'proxy').set('dead', 'ada');
      const { result, tookMs } = servers.write();
      expect(result).toEqual(A_NODE);
      expect(tookMs).toBeLessThan(2_000);
      servers.set('serves', 'proxy').pass(5_000);
      expect(servers.write().result).toBe('proxy');
    });

    test('dials none while the proxy serves', () => {
      expect(connected(config).dials).toEqual(['proxy']);
    });
  });

  test('checks its nodes if it knows their cluster', () => {
    const { welcome } = connected().session.search.link ?? {};
    const servers = new Servers().set('dead', 'proxy');
    if (welcome) servers.addresses.learn('proxy', { ...welcome, origin: 78 });
    expect([servers.write().result, servers.received]).toEqual(['timeout', []]);
    expect(servers.dials).toContain('ada');
  });
});

describe('a client that lists only nodes', () => {
  test.each([
    ['by their addresses', {}],
    ['by other names', { nodes: 'x,y,z' }],
  ])('%s uses each that works', (_, welcome) => {
    const servers = new Servers({ endpoints: NODES }).announce(welcome, ...NODES);
    for (const node of ['cy', 'bob', 'ada', 'cy']) {
      servers.set('dead', ...NODES, 'x', 'y', 'z').set('serves', node);
      expect(servers.write().result).toBe(node);
    }
  });

  describe.each([
    ['was replaced', 'old:6787,bob:6787', 'dee:6787,bob:6787'],
    ['has another name', 'localhost:6787,localhost:6788', '127.0.0.1:6787,127.0.0.1:6788'],
  ])('of which the first %s', (_, list, nodes) => {
    test.each(['dead', 'silent', 'rejects'] as const)('misses no proxy if that %s', (behaviour) => {
      const [first = '', second = ''] = list.split(',');
      const servers = new Servers({ endpoints: [first, second] }).announce({ nodes }, second);
      expect(servers.set(behaviour, first).write().result).toBe(second);
      servers.pass(5_000);
      expect([servers.dials, servers.session.search.link?.isLastResort]).toEqual([
        [first, second],
        false,
      ]);
    });
  });

  test('is not one whose first address has another port, or has greeted as a proxy', () => {
    const other = new Servers({ endpoints: ['proxy:2379', 'ada:6787'] });
    expect(other.set('rejects', 'proxy:2379').write().result).toBe('wrong-cluster');
    const same = connected({ endpoints: ['proxy:6787', 'ada:6787'] });
    expect(same.set('rejects', 'proxy:6787').write().result).toBe('wrong-cluster');
  });

  test('stays with them', () => {
    const servers = connected({ endpoints: ['ada'] }).set('dead', 'ada');
    expect([servers.write().result, servers.usedNodes]).toEqual(['timeout', ['ada']]);
  });
});

describe('among many clients', () => {
  test('it waits longer for each node, because their handshakes queue', () => {
    const servers = connected().set('dead', 'proxy');
    for (const node of NODES) servers.greetingMs.set(node, 1_800);
    expect(servers.write().result).toEqual(A_NODE);
    expect(servers.dials.filter((address) => NODES.includes(address))).toHaveLength(3);
  });

  test('it waits for a busy proxy whose process has answered', () => {
    const servers = connected().set('silent', 'proxy');
    servers.start();
    while (servers.spare === null) servers.pass(1);
    for (let step = 0; step < 2; step++) servers.report(servers.spare, { type: 'receiving' });
    servers.pass(3_000);
    expect(servers.dials).toEqual(['proxy', 'proxy']);
  });

  test('it does not dial its dead proxy while a node greets it', () => {
    const servers = connected()
      .set('dead', 'proxy')
      .set('silent', ...NODES);
    while (!NODES.includes(servers.spare?.address ?? '')) servers.pass(1);
    servers.report(servers.spare, { type: 'receiving' });
    const dials = servers.dials.length;
    servers.pass(400);
    expect(servers.dials).toHaveLength(dials);
  });

  test('it returns to a proxy that is slow to greet at the first attempt', () => {
    const { servers } = atNode();
    servers.set('serves', 'proxy').greetingMs.set('proxy', 3_000);
    servers.pass(5_000);
    expect(servers.own?.address).toBe('proxy');
  });

  test('it dials no other node during an election', () => {
    const { servers, node } = atNode();
    servers.set('no-leader', ...NODES).start();
    servers.pass(1_400);
    expect(servers.set('serves', ...NODES).write().result).toBe(node);
    expect(servers.dials.filter((address) => NODES.includes(address))).toEqual([node]);
  });
});

test('a write without a session gets its answer before the client returns', () => {
  const { servers, node } = atNode();
  servers.set('serves', 'proxy');
  while (servers.received.at(-1)?.address === node && servers.spare?.unread[0] !== 'greeting')
    servers.pass(1);
  servers.set('silent', node);
  const callId = servers.start({ requestId: ONCE });
  servers.pass(100);
  servers.set('serves', node).pass(5);
  expect([servers.settled.get(callId)?.outcome, servers.own?.address]).toEqual(['ok', 'proxy']);
});

test('a slow transfer at a node ends before the client returns', () => {
  const { servers, node } = atNode();
  const link = Object.assign(servers.own ?? {}, { isStalled: true });
  const callId = servers.start({ timeoutMs: 30_000 });
  for (let ms = 0; ms < 10_000; ms += 100) {
    servers.pass(100);
    servers.report(servers.own, { type: 'receiving' });
    if (ms === 500) servers.set('serves', 'proxy');
  }
  link.isStalled = false;
  servers.pass(1);
  expect([servers.settled.get(callId)?.outcome, servers.own?.address]).toEqual(['ok', node]);
  servers.pass(2_000);
  expect(servers.own?.address).toBe('proxy');
});

test('a client does not spin between proxies that answer pings, but refuse its call', () => {
  const servers = connected({ endpoints: ['proxy', 'proxy2'] });
  expect(servers.set('refuses-calls', 'proxy', 'proxy2').write().result).toBe('timeout');
  expect(servers.dials.length).toBeLessThan(20);
});

test('a client does not spin at a proxy that greets, and then ends each connection', () => {
  const servers = connected();
  for (let ms = 0; ms < 5_000; ms++) {
    servers.report(servers.own, { type: 'lost', reason: 'reset', rejected: false });
    servers.pass(1);
  }
  expect(servers.dials.length).toBeLessThan(20);
  expect(servers.write().result).toBe('proxy');
});

test('the error of a client that reaches nothing names the proxy, and then each node', () => {
  const servers = connected().set('dead', 'proxy', 'ada', 'cy').set('silent', 'bob');
  expect(servers.write().message).toContain(
    'There is no connection: proxy: refused, and ada: refused, and bob: the server did not answer, and cy: refused.',
  );
});

test('the error keeps the reason of the transport, although later dials are silent', () => {
  const servers = new Servers().set('silent', 'proxy');
  servers.start();
  servers.report(servers.spare, { type: 'lost', reason: 'its port is open', rejected: false });
  expect(servers.write().message).toContain('There is no connection: its port is open.');
});

test('a client that closes during a search leaves no connection', () => {
  const servers = connected()
    .set('dead', 'proxy')
    .set('silent', ...NODES);
  servers.pass(100);
  expect(servers.spare).not.toBeNull();
  servers.handle({ type: 'abort' });
  expect([servers.own, servers.spare]).toEqual([null, null]);
});
