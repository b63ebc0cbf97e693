/** A client at a node notices a cluster that has gone back in time, and nothing else. */
import { RequestKind } from '#core/envelope/frames.js';
import { NODES, Servers } from '../testing/servers.js';

const A_NODE = expect.stringMatching(/^(ada|bob|cy)$/) as string;
const READ = { kind: RequestKind.read };

/** The client has seen revision 100 through its proxy, and the servers answer at revision 2 from now on. */
function goneBack(): Servers {
  const servers = Object.assign(new Servers(), { revision: 100 });
  expect(servers.write().result).toBe('proxy');
  return Object.assign(servers, { revision: 2 });
}

test('a read at a node fails, and no further call reaches a node', () => {
  const servers = goneBack().set('dead', 'proxy');
  const message = expect.stringMatching(/revision 2 .* revision 100.*#writes-lost/) as string;
  expect(servers.write(READ)).toMatchObject({ result: 'writes-lost', message });
  servers.received.length = 0;
  expect(servers.write()).toMatchObject({ result: 'timeout', message });
  expect(servers.set('no-leader', 'proxy').write().result).toBe('timeout');
  expect(servers.usedNodes).toEqual([]);
});

test('the client also remembers what it has seen at a node', () => {
  const servers = Object.assign(goneBack().set('dead', 'proxy'), { revision: 101 });
  expect(servers.write().result).toEqual(A_NODE);
  servers.revision = 100;
  expect(servers.write(READ).result).toBe('writes-lost');
});

test.each([
  ['a read', READ],
  ['a write', {}],
])('a proxy that serves %s has accepted the loss, also for its next outage', (_, call) => {
  const servers = goneBack().set('dead', 'proxy');
  expect(servers.write(READ).result).toBe('writes-lost');
  expect(servers.set('serves', 'proxy').write(call).result).toBe('proxy');
  expect(servers.set('dead', 'proxy').write(READ).result).toEqual(A_NODE);
});

test('a proxy with a restored cluster ends the alarm by its greeting', () => {
  const servers = goneBack().set('dead', 'proxy');
  expect(servers.write(READ).result).toBe('writes-lost');
  servers
    .announce({ origin: 78 }, 'proxy', ...NODES)
    .set('serves', 'proxy')
    .pass(5_000);
  expect(servers.set('dead', 'proxy').write(READ).result).toEqual(A_NODE);
});

test('a loss is found while one node is dead', () => {
  expect(goneBack().set('dead', 'proxy', 'bob').write(READ).result).toBe('writes-lost');
});

test('a revision that the client has only read counts if two nodes have shown it', () => {
  const servers = Object.assign(new Servers(), { revision: 100 });
  for (const servedBy of [1, 2]) Object.assign(servers, { servedBy }).write(READ);
  servers.revision = 2;
  expect(servers.set('dead', 'proxy').write(READ).result).toBe('writes-lost');
});

describe('no alarm comes from', () => {
  test('a diverged node that has answered reads from ahead', () => {
    const servers = Object.assign(new Servers(), { revision: 100, servedBy: 1 });
    servers.write(READ);
    Object.assign(servers, { revision: 101, servedBy: 2 }).write(READ);
    servers.write(READ);
    servers.revision = 100;
    expect(servers.set('dead', 'proxy').write(READ).result).toEqual(A_NODE);
  });

  test.each(NODES)('a diverged %s that is behind: another node answers', (wrong) => {
    const servers = Object.assign(goneBack(), { revision: 100 }).set('dead', 'proxy', ...NODES);
    servers.revisions.set(wrong, 99);
    expect(servers.set('serves', wrong).write(READ).result).toBe('timeout');
    const { result } = servers.set('serves', ...NODES).write(READ);
    expect(NODES.filter((node) => node !== wrong)).toContain(result);
  });

  test.each(NODES)('a diverged leader %s that has answered a write from ahead', (wrong) => {
    const servers = goneBack().set('dead', 'proxy');
    servers.revisions.set(wrong, 100);
    expect(servers.write(READ).result).toBe(wrong);
  });

  test.each([
    ['the stored answer of a write', {}],
    ['a stale read', { kind: RequestKind.staleRead }],
    ['the rest of a range', { ...READ, position: Uint8Array.of(1) }],
  ])('%s', (_, call) => {
    expect(goneBack().set('dead', 'proxy').write(call).result).toEqual(A_NODE);
  });

  test('a read that a later write has overtaken', () => {
    const servers = Object.assign(goneBack().set('dead', 'proxy'), { revision: 100 });
    servers.write();
    const read = servers.start(READ);
    const held = servers.own?.unread.splice(0) ?? [];
    Object.assign(servers, { revision: 101 }).write();
    servers.own?.unread.push(...held);
    Object.assign(servers, { revision: 100 }).pass(1);
    expect(servers.settled.get(read)?.outcome).toBe('ok');
  });

  test('a new cluster, even after a late answer of the old one', () => {
    const servers = Object.assign(goneBack(), { revision: 101 });
    servers.start();
    servers.announce({ origin: 78 }, 'proxy', ...NODES).pass(1);
    servers.revision = 2;
    expect(servers.set('dead', 'proxy').write(READ).result).toEqual(A_NODE);
  });

  test('listed nodes that name no origin', () => {
    const servers = new Servers({ endpoints: ['proxy', 'ada'] }).set('dead', 'proxy');
    Object.assign(servers.announce({ origin: undefined }, ...NODES), { revision: 100 }).write();
    expect(Object.assign(servers, { revision: 2 }).write(READ).result).toEqual(A_NODE);
  });
});
