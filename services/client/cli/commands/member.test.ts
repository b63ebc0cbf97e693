import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import type { Member, MemberList } from '#proto/generated/relevo/v1/admin.js';
import { unknownNodeState } from '#runtime/rpc/admin/admin.js';
import { RelevoError, type MemberChange } from '#library/index.js';
import { TestWorld } from '../testing/test-world.js';

const notReady = (message: string) => new RelevoError('learner-not-ready', 'refused', message);
const LAST_INDEX = 5_000;
const LAG_MAX = 1_000;

let world: TestWorld;
/** What the leader was asked for, in order. */
let asked: string[];
let members: Member[];
let leader: number;
/** What a learner that runs has got of the log. */
let got: number;

beforeEach(() => {
  world = new TestWorld();
  asked = [];
  leader = 1;
  got = LAST_INDEX;
  members = [member(1, 'ada'), member(2, 'bob'), member(3, 'cy')];
  world.members = () => Promise.resolve(list());
  world.changeMember = (change) => {
    const { action, id, address } = change;
    const { matchIndex = 0 } = members.find((each) => each.id === id) ?? {};
    if (action === 'promote' && matchIndex < LAST_INDEX - LAG_MAX) {
      return Promise.reject(notReady(`#${id} has ${matchIndex} entries`));
    }
    asked.push([action, id, address].join(' ').trim());
    members = changed(change);
    return Promise.resolve(id);
  };
  world.cluster = {
    clusterId: 'shop-1f2e3d4c',
    servedBy: 'proxy',
    queued: 0,
    get nodes() {
      const state = { ...unknownNodeState(leader, ''), role: NodeRole.NODE_ROLE_LEADER, leader };
      return [{ state, connected: true, silentMs: 0, reads: 0, writes: 0, address: '' }];
    },
  };
});

afterEach(() => world.close());

function member(id: number, name: string, change: Partial<Member> = {}): Member {
  const address = `10.0.0.${id}:2379`;
  return { id, name, address, learner: false, matchIndex: LAST_INDEX, ...change };
}

const list = (): MemberList => ({
  clusterId: 'shop-1f2e3d4c',
  members,
  lastIndex: LAST_INDEX,
  firstVoters: [1, 2, 3],
  nextId: Math.max(3, ...members.map(({ id }) => id)) + 1,
});

function changed({ action, id, address = '', name = '' }: MemberChange): Member[] {
  const others = members.filter((each) => each.id !== id);
  if (action === 'remove') return others;
  if (action === 'add')
    return [...others, member(id, name, { address, learner: true, matchIndex: got })];
  const change = action === 'promote' ? { learner: false } : { address };
  return members.map((each) => (each.id === id ? { ...each, ...change } : each));
}

test('list shows id, name, role and address, in every format', async () => {
  members.push(member(4, '', { learner: true, address: '' }));
  const { exit, out } = await world.run('member', 'list');
  expect({ exit, lines: out.trimEnd().split('\n') }).toEqual({
    exit: 0,
    lines: [
      '1\tada\tvoter\t10.0.0.1:2379',
      '2\tbob\tvoter\t10.0.0.2:2379',
      '3\tcy\tvoter\t10.0.0.3:2379',
      '4\t-\tlearner\t-',
    ],
  });
  const json = await world.run('member', 'list', '-o', 'json');
  expect(JSON.parse(json.out)).toEqual({ clusterId: 'shop-1f2e3d4c', members });
  expect(asked).toEqual([]);
});

test('replace promotes the node, although the list of its endpoint is behind', async () => {
  const stale = list();
  world.committedMembers = world.members;
  world.members = () => Promise.resolve(stale);
  expect((await world.run('member', 'replace', 'cy')).exit).toBe(0);
  expect(asked).toEqual(['remove 3', 'add 3 10.0.0.3:2379', 'promote 3']);
});

describe('add', () => {
  const LIST = '1=10.0.0.1:2379,2=10.0.0.2:2379,4=10.0.0.4:6787';

  test('chooses the port and an id that no first voter had, and prints how to start the node', async () => {
    world.environment = { PLAINTEXT: 'all' };
    await world.run('member', 'remove', 'cy');
    const { exit, err, out } = await world.run('member', 'add', 'dee', '10.0.0.4');
    expect({ exit, asked }).toEqual({ exit: 0, asked: ['remove 3', 'add 4 10.0.0.4:6787'] });
    expect(out).toContain('4\tdee\tlearner\t10.0.0.4:6787\n');
    expect(err.split('\n')).toEqual([
      'dee is a learner now: it does not vote yet.',
      '1. Start it on its host, with an empty data directory:',
      `     sudo bash install.sh follower ${LIST} --join --plaintext`,
      '   Or start a follower by hand, with these lines in its .env:',
      `     NODES=${LIST}`,
      '     NODE_ID=4',
      '     NODE_NAME=dee',
      '     CLUSTER_NAME=shop',
      '     CLUSTER_STATE=existing',
      '     PLAINTEXT=all',
      '2. Make it a voter:',
      '     relevo member promote dee',
      '',
      '',
    ]);
    expect(await world.run('member', 'add', 'dee', '10.0.0.4')).toMatchObject({ exit: 0, err });
    expect(asked).toHaveLength(2);
  });

  test('with TLS, it says how to make the certificate', async () => {
    world.environment = { TLS_DIR: '/nowhere' };
    const { err } = await world.run('member', 'add', 'dee', 'dee.example:7000');
    expect(err).toContain('relevo certs DIRECTORY --nodes 4=dee@dee.example\n');
    expect(err).toMatch(
      /,4=dee.example:7000 --join --certificates NODE_CERTS\n[^]* TLS_DIR=NODE_CERTS\n/,
    );
    expect(err).not.toMatch(/plaintext/i);
  });

  test('takes an id from the user, and leaves out the installer for this machine', async () => {
    const { exit, err } = await world.run('member', 'add', '9=127.0.0.1:7000');
    expect({ exit, asked }).toEqual({ exit: 0, asked: ['add 9 127.0.0.1:7000'] });
    expect(err).toContain('NODE_ID=9\n');
    expect(err).not.toMatch(/install\.sh|NODE_NAME|PLAINTEXT/);
  });

  test('names MOVED_TO if a cluster on one machine gets another host', async () => {
    members = [member(1, 'ada', { address: '127.0.0.1:6787' })];
    const local = await world.run('member', 'add', 'bob', '127.0.0.1:6788');
    expect(local.err).not.toContain('MOVED_TO');
    const { exit, err } = await world.run('member', 'add', 'cy', '10.0.0.3');
    expect(exit).toBe(0);
    expect(err).toMatch(/No other host can reach ada at 127.0.0.1:6787, bob at [^]* MOVED_TO/);
  });
});

test('a slow promotion tells a person how far the learner is', async () => {
  members.push(member(4, 'dot', { learner: true, matchIndex: 7 }));
  world.isTerminal = true;
  let now = 0;
  world.now = () => (now += 2_000);
  const { err } = await world.run('member', 'promote', 'dot', '--wait', '10s');
  expect(err).toContain(`dot has 7 of ${LAST_INDEX} log entries ...\n`);
});

test('promote waits until the node has the log, and tells after the time limit what is missing', async () => {
  members.push(member(4, 'dot', { learner: true, matchIndex: 0 }));
  const early = await world.run('member', 'promote', 'dot', '--wait', '1ms');
  expect(early.exit).toBe(2);
  expect(early.err).toMatch(/dot has 0 entries\. dot is still a learner; check that it runs/);
  members = members.map((each) => (each.id === 4 ? { ...each, matchIndex: 2_000 } : each));
  const late = await world.run('member', 'promote', '4', '--wait', '1ms');
  expect(late.err).toMatch(/dot has 2000 entries\. dot is still a learner/);
  expect(asked).toEqual([]);

  const waiting = world.run('member', 'promote', '4');
  members = members.map((each) => (each.id === 4 ? { ...each, matchIndex: 4_500 } : each));
  expect((await waiting).exit).toBe(0);
  expect((await world.run('member', 'promote', '4')).exit).toBe(0);
  expect(asked).toEqual(['promote 4']);
});

test('promote says what to check while the node has no entries', async () => {
  members.push(member(4, 'dot', { learner: true, matchIndex: 0 }));
  world.changeMember = (change) => {
    members = changed(change);
    return Promise.reject(notReady('#4 has no entries yet'));
  };
  const { err } = await world.run('member', 'promote', 'dot');
  expect(err).toMatch(/^waiting: dot has no entries yet; .* runs at 10.0.0.4:2379/);
});

test('remove is one request, also for the leader', async () => {
  expect((await world.run('member', 'remove', 'cy')).exit).toBe(0);
  expect((await world.run('member', 'remove', '1')).exit).toBe(0);
  expect(asked).toEqual(['remove 3', 'remove 1']);
});

describe('replace', () => {
  test('removes the node, adds it again with its address, and promotes it', async () => {
    const { exit, out } = await world.run('member', 'replace', 'bob');
    expect({ exit, asked }).toEqual({
      exit: 0,
      asked: ['remove 2', 'add 2 10.0.0.2:2379', 'promote 2'],
    });
    expect(out).toContain('2\tbob\tvoter\t10.0.0.2:2379\n');
  });

  test('does not say that nothing was changed after it has removed the node', async () => {
    const outage = new RelevoError('no-leader', 'not-done', 'no leader; nothing happened');
    world.changeMember = ({ action, id }) =>
      action === 'remove' ? Promise.resolve(id) : Promise.reject(outage);
    expect(await world.run('member', 'replace', 'bob')).toMatchObject({
      exit: 4,
      err: 'bob: removed\nrelevo: no leader; the earlier steps are done: continue with `relevo member replace 2`\n',
    });
  });

  test('continues where an interrupted run has stopped', async () => {
    members = [member(1, 'ada'), member(3, 'cy')];
    const { err } = await world.run('member', 'replace', '2');
    expect(asked).toEqual(['add 2', 'promote 2']);
    expect(err).toMatch(/^node 2 is not a member\..* as a learner\. .*: relevo member remove 2\n/);
    asked = [];
    members = [member(1, 'ada'), member(2, '', { learner: true }), member(3, 'cy')];
    await world.run('member', 'replace', '2');
    expect(asked).toEqual(['promote 2']);
  });

  test('refuses an id that the cluster has skipped, and continues with any other', async () => {
    members = [member(6787, 'ada'), member(6789, 'cy')];
    world.members = () =>
      Promise.resolve({ ...list(), firstVoters: [6787, 6788, 6789], nextId: 6791 });
    const { exit, err } = await world.run('member', 'replace', '2');
    expect({ exit, asked }).toEqual({ exit: 2, asked: [] });
    expect(err).toMatch(/no member 2; the members are 6787 \(ada\), .*: relevo member add 2\n/);
    for (const id of ['6788', '6790']) await world.run('member', 'replace', id);
    expect(asked).toEqual(['add 6788', 'promote 6788', 'add 6790', 'promote 6790']);
  });

  test.each(['0x2', '02', '2.0'])('does not take %s for the id of a removed member', async (id) => {
    const { exit, err } = await world.run('member', 'replace', id);
    expect({ exit, asked }).toEqual({ exit: 2, asked: [] });
    expect(err).toContain('there is no member');
  });

  test('begins anew for a learner that has lost its disk', async () => {
    members.push(member(4, 'dot', { learner: true }));
    const state = { ...unknownNodeState(4, 'dot'), problem: 'refused' };
    const dot = { state, connected: true, silentMs: 0, reads: 0, writes: 0, address: '' };
    world.cluster = { clusterId: 'shop-1f2e3d4c', servedBy: 'proxy', queued: 0, nodes: [dot] };
    await world.run('member', 'replace', 'dot');
    expect(asked).toEqual(['remove 4', 'add 4 10.0.0.4:2379', 'promote 4']);
  });

  test('ends with Ctrl+C while the node does not run', async () => {
    got = 0;
    const interrupt = new AbortController();
    const running = world.runUntil(interrupt.signal, 'member', 'replace', 'bob');
    while (asked.length < 2) await new Promise((resolve) => setImmediate(resolve));
    interrupt.abort();
    expect((await running).exit).toBe(130);
    expect(asked).toEqual(['remove 2', 'add 2 10.0.0.2:2379']);
  });
});

test('cluster takes the names that the proxy does not know from the members', async () => {
  expect((await world.run('cluster')).out).toMatch(/^ada\tleader/m);
});

test('update records another address', async () => {
  expect((await world.run('member', 'update', 'bob', '10.0.0.9:2379')).exit).toBe(0);
  expect(asked).toEqual(['update 2 10.0.0.9:2379']);
});

test('a refusal of the leader exits with 2, like other refusals', async () => {
  world.changeMember = () =>
    Promise.reject(new RelevoError('no-quorum-left', 'refused', 'writes would stop'));
  expect(await world.run('member', 'remove', 'bob')).toMatchObject({
    exit: 2,
    err: 'relevo: writes would stop\n',
  });
});

test.each([
  [['grow'], /there is no "member grow"; use list, add NAME \[HOST\], promote NODE/],
  [['remove'], /expected member remove NODE/],
  [['add', 'dee'], /expected a name and an address, as in: member add dee 10.0.0.4/],
  [['add', '10.0.0.4', 'dee'], /"10.0.0.4" is not a name/],
  [['add', 'dee', 'a b'], /"a b" is not an address/],
  [['add', 'bob', '10.0.0.4'], /a member already has the name bob; .*member remove bob/],
  [
    ['add', 'dee', '10.0.0.2:2379'],
    /a member already has the address 10.0.0.2:2379; .*member remove bob/,
  ],
  [['update', 'bob'], /expected member update NODE HOST/],
  [['remove', 'eve'], /there is no member eve; the members are ada, bob, cy/],
  [['replace', 'eve'], /there is no member eve/],
  [['replace', '4'], /there is no member 4/],
  [['promote', '9'], /there is no member 9/],
])('member %j is wrong usage', async (words, text) => {
  const { exit, err } = await world.run('member', ...words);
  expect({ exit, asked }).toEqual({ exit: 2, asked: [] });
  expect(err).toMatch(text);
});

test('an empty name does not select a member that has no name yet', async () => {
  members.push(member(4, '', { learner: true }));
  expect([(await world.run('member', 'remove', '')).exit, asked]).toEqual([2, []]);
});
