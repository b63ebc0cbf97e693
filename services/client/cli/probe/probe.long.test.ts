import { RequestKind } from '#core/envelope/frames.js';
import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import { unknownNodeState } from '#runtime/rpc/admin/admin.js';
import { StatusUnavailable } from '../cluster/status-client.js';
import { TestWorld, type Ran } from '../testing/test-world.js';

let world: TestWorld;
beforeEach(() => {
  world = new TestWorld();
  const state = {
    ...unknownNodeState(1, 'ada'),
    role: NodeRole.NODE_ROLE_LEADER,
    leader: 1,
    term: 3,
  };
  const ada = {
    state,
    connected: true,
    silentMs: 0,
    reads: 0,
    writes: 0,
    address: '10.0.0.1:6787',
  };
  world.cluster = { clusterId: 'memory', servedBy: 'proxy', queued: 0, nodes: [ada] };
});
afterEach(() => world.close());

const writesSent = (): number =>
  world.node.requests.filter(({ kind }) => kind === RequestKind.write).length;

async function untilSent(writes: number): Promise<void> {
  while (writesSent() < writes) await new Promise((resolve) => setImmediate(resolve));
}

/** Runs a probe until `during` has ended, and then presses Ctrl+C. */
async function probe(words: string[] = [], during = () => untilSent(10)): Promise<Ran> {
  const interrupt = new AbortController();
  const running = world.runUntil(interrupt.signal, 'probe', '--rate', '1000', ...words);
  await during();
  interrupt.abort();
  return running;
}

test('in a pipe it prints plain lines and a summary, and removes its keys and no others', async () => {
  await world.run('set', 'probe/mine', '1');
  const { exit, out } = await probe();
  expect(out.split('\n')).toEqual([
    expect.stringMatching(/^Writing to probe\/\w{8}\/ through 127.0.0.1:2379, 1000 times/),
    'Each write is read back. Press Ctrl+C to stop.',
    expect.stringMatching(/^[\d:]{8}\.\d{3} {2}ada \(10.0.0.1:6787\) is the leader, in term 3$/),
    // A busy host may add pauses.
    ...out.split('\n').filter((line) => line.includes('after a pause')),
    '',
    expect.stringMatching(/^writes {9}\d+ acknowledged in [\d.]+ s$/),
    expect.stringMatching(/^longest pause {2}[\d.]+ m?s$/),
    'failed         0',
    'lost           0',
    'applied twice  0',
    'OK: no write failed, was lost, or was applied twice.',
    '',
  ]);
  expect(exit).toBe(0);
  expect((await world.run('ls', 'probe/')).out).toMatch(/^probe\/mine\t.*\n$/);
});

test.each([
  [0, /LOST: 1 write to probe\/\w+\/1; expected value 5 in version 2, found value 1 in version 1/],
  [2, /APPLIED TWICE: 1 write to \S+; expected value 5 in version 2, found value 5 in version 3/],
])('it catches a node that applies a write %i times', async (times, line) => {
  world.node.timesApplied = (sequence) => (sequence === 5 ? times : 1);
  const { exit, out } = await probe();
  expect(out).toMatch(line);
  expect(out).toContain('ERROR: the stored data does not match');
  expect(exit).toBe(1);
});

test('a write without an answer has failed, and is found later', async () => {
  const { exit, out } = await probe(['--timeout', '1s', '-o', 'ndjson'], async () => {
    world.node.mute = true;
    await untilSent(1);
    await new Promise((resolve) => setImmediate(resolve));
    world.node.mute = false;
    await untilSent(3);
  });
  const events = out
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as { event: string });
  expect(events.slice(0, 4)).toMatchObject([
    { event: 'leader', name: 'ada', term: 3 },
    { event: 'write-failed', write: 1, outcome: 'unknown' },
    { event: 'pause' },
    { event: 'write-found' },
  ]);
  expect(events.at(-1)).toMatchObject({ verdict: 'failed', failed: 1, unknown: 0, lost: 0 });
  expect(exit).toBe(1);
});

test('the last read does not claim that writes continue', async () => {
  const { out } = await probe(['--timeout', '1s'], async () => {
    world.node.mute = true;
    await untilSent(1);
    await new Promise((resolve) => setImmediate(resolve));
    world.node.mute = false;
  });
  expect(out).toMatch(/write 1 failed.*\n.* was applied, once\n/);
  expect(out).not.toContain('writes continue');
});

test('it writes on while reads wait, but replaces no value that it has not read', async () => {
  world.node.ignoresReads = true;
  const { out } = await probe([], () => untilSent(4));
  expect(out).toMatch(/^writes +4 acknowledged/m);
  // The fourth read is not given up, so no fifth follows it.
  expect(world.node.requests.filter(({ kind }) => kind === RequestKind.read)).toHaveLength(4);
  expect(out.match(/a read failed.*/g)).toEqual([
    'a read failed: no answer came before the probe ended',
  ]);
});

test('without an answer at the end it claims nothing; a terminal shows the pause while it lasts', async () => {
  world.isTerminal = true;
  world.environment = { NO_COLOR: '1' };
  world.node.mute = true;
  const { exit, out } = await probe([], () => untilSent(1));
  expect(out).toMatch(/\r.\[K[\d:.]+ {2}waiting for an answer: \d\.\d s/);
  expect(out).toContain('failed         1 (1 with an unknown outcome)');
  expect(out).toMatch(/could not be checked.\nTo remove the keys later: relevo del --prefix probe/);
  expect(exit).toBe(4);
});

test('it works without the state of the nodes, and ends after --seconds', async () => {
  const status = world.openStatus('', null, null);
  world.openStatus = () => ({ ...status, read: () => Promise.reject(new StatusUnavailable('no')) });
  const { exit, out } = await world.run('probe', '--seconds', '1');
  expect(out.match(/cannot read the state of the nodes: no\n/g)).toHaveLength(1);
  expect(exit).toBe(0);
});
