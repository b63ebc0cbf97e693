import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ReportedNode } from '#runtime/rpc/admin/admin.js';
import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import { RelevoError, transferLeadership } from '#library/index.js';
import { AdminRefused } from '../cluster/status-client.js';
import { TestWorld, type HeardCluster } from '../testing/test-world.js';
import { Connections } from '../connections.js';
import { Invocation, type Launcher } from '../invocation.js';
import { settingsForEndpoints } from '../settings.js';
import { cluster as clusterCommand } from './cluster.js';
import { hasProgram, needs } from '#testing/jest/needs.js';

let world: TestWorld;

beforeEach(() => {
  world = new TestWorld();
});

afterEach(() => world.close());

function view(id: number, name: string, role: NodeRole, applied: number): ReportedNode {
  return {
    connected: true,
    silentMs: 5,
    reads: 150,
    writes: 0,
    address: `127.0.0.1:${id}`,
    state: {
      nodeId: id,
      name,
      role,
      term: 3,
      leader: 6787,
      lastIndex: 12,
      commitIndex: applied,
      appliedIndex: applied,
      snapshotIndex: 4,
      revision: 8,
      problem: '',
      problemText: '',
      incarnation: 'x',
      address: `127.0.0.1:${id}`,
      dataDirectory: '/nowhere',
      processId: 4_121,
      voters: 3,
      members: '',
      release: '0.1.0',
      dataBytes: 0,
      dataLimitBytes: 0,
      authEnabled: false,
    },
  };
}

const GONE = { state: undefined, connected: false, silentMs: 0, reads: 0, writes: 0 };

function threeNodes(): HeardCluster {
  return {
    clusterId: 'c',
    servedBy: 'proxy',
    queued: 0,
    nodes: [
      view(6787, 'ada', NodeRole.NODE_ROLE_LEADER, 12),
      view(6788, 'bob', NodeRole.NODE_ROLE_FOLLOWER, 10),
      { ...GONE, address: '127.0.0.1:6789' },
    ],
  };
}

describe('cluster', () => {
  test('prints a row for each node, with its role, term, indexes and lag', async () => {
    world.cluster = threeNodes();

    const { exit, out } = await world.run('cluster');

    expect(exit).toBe(6);
    expect(out.trim().split('\n')).toEqual([
      expect.stringMatching(/^NAME\tROLE(\t[A-Z ]+){12}$/),
      'ada\tleader ★\tyes\t3\t12\t12\t12\t0\t4\t150\t0\t127.0.0.1:6787\t4121\t0.1.0',
      'bob\tfollower\tyes\t3\t12\t10\t10\t2\t4\t150\t0\t127.0.0.1:6788\t4121\t0.1.0',
      '?\tunreachable\tno\t-\t-\t-\t-\t-\t-\t-\t-\t127.0.0.1:6789\t-\t-',
    ]);
  });

  test('a former leader with a full disk has no star', async () => {
    const ada = view(6787, 'ada', NodeRole.NODE_ROLE_LEADER, 12);
    const full = { ...ada, state: ada.state && { ...ada.state, problem: 'disk-full' } };
    world.cluster = { ...threeNodes(), nodes: [full] };

    expect((await world.run('cluster')).out).toMatch(/^ada\thalted \(disk-full\)\t/m);
  });

  test('exits with 0 if all nodes are healthy, 5 while another may fail, 6 if none may', async () => {
    const follower = NodeRole.NODE_ROLE_FOLLOWER;
    const five = [
      view(6787, 'ada', NodeRole.NODE_ROLE_LEADER, 12),
      ...[6788, 6789, 6790, 6791].map((id) => view(id, `node-${id}`, follower, 12)),
    ].map((node) => ({ ...node, state: node.state && { ...node.state, voters: 5 } }));
    const exits: number[] = [];
    for (const gone of [0, 1, 2, 3]) {
      const nodes = five.map((node, at) => (at < 5 - gone ? node : { ...node, connected: false }));
      world.cluster = { ...threeNodes(), nodes };
      exits.push((await world.run('cluster')).exit);
    }
    expect(exits).toEqual([0, 5, 6, 7]);
  });

  test('exits with 7 when nobody leads, and says what waits and what is wrong', async () => {
    const [, bob] = threeNodes().nodes;
    if (bob === undefined) throw new Error('there is no second node');
    const alone = { ...bob, state: bob.state && { ...bob.state, leader: 0 } };
    world.cluster = { ...threeNodes(), nodes: [alone], queued: 7 };
    world.isTerminal = true;
    world.environment = { NO_COLOR: '1' };

    const { exit, out } = await world.run('cluster');

    expect(exit).toBe(7);
    expect(out).toContain('bob: it knows no leader');
    expect(out).toContain('unavailable: ');
    expect(out).toMatch(/^NAME\s+ROLE\s+HEALTHY\s+TERM\s+LAG\s+READS\s+WRITES/);
    expect(out).toContain('requests that wait for a leader: 7');
  });

  test('the prompt of a cluster names a paused process, with the command that continues it', async () => {
    world.cluster = threeNodes();
    world.isTerminal = true;
    world.environment = { NO_COLOR: '1' };
    const bob = {
      name: 'bob',
      aliases: [],
      address: '',
      state: 'paused',
      pid: 1,
      node: null,
    } as const;
    const unused = () => Promise.reject(new Error('cluster does not call this'));
    const launcher: Launcher = { services: () => ({ all: [bob], leader: unused }), run: unused };
    const settings = settingsForEndpoints(['127.0.0.1:1'], world);
    const { signal } = new AbortController();
    const invocation = new Invocation(settings, world, new Connections(world), signal, launcher);

    const { out } = await world.catching(() => clusterCommand.run(invocation, [], {}));

    expect(out).toContain('follower (paused)');
    expect(out).toContain('bob: its process is paused; type: resume bob');
  });

  test('says how much data there is, warns from 80 % on, and says when writes are refused', async () => {
    world.isTerminal = true;
    world.environment = { NO_COLOR: '1' };
    const lines: (string | undefined)[] = [];
    for (const mib of [79, 80, 100]) {
      const nodes = threeNodes().nodes.map((node, at) => {
        // Another node has not applied everything yet.
        const dataBytes = (mib - at) * 1024 * 1024;
        const sizes = { dataBytes, dataLimitBytes: 100 * 1024 * 1024 };
        return { ...node, state: node.state && { ...node.state, ...sizes } };
      });
      world.cluster = { ...threeNodes(), nodes };
      const { out } = await world.run('cluster');
      lines.push(out.split('\n').find((line) => line.startsWith('data:')));
    }
    const remedy =
      'delete keys that you do not need, or give every node more memory; deleted keys count until new writes need their room';
    expect(lines).toEqual([
      'data: 79 of 100 MiB (79 %)',
      `data: 80 of 100 MiB (80 %); ${remedy}`,
      `data: 100 of 100 MiB (100 %); writes that add data are refused; ${remedy}`,
    ]);
  });

  test('shows only partial rows for the other nodes if a node answers', async () => {
    const [ada, bob, gone] = threeNodes().nodes;
    if (bob?.state === undefined || ada === undefined || gone === undefined) throw new Error();
    const hearsay = { ...bob.state, incarnation: '', lastIndex: 11 };
    const unknown = { ...hearsay, name: 'cy', role: NodeRole.NODE_ROLE_UNSPECIFIED, lastIndex: 0 };
    const nodes = [
      ada,
      { ...bob, state: hearsay },
      { ...bob, state: unknown },
      { ...gone, state: unknown },
    ];
    world.cluster = { ...threeNodes(), nodes };

    const { out } = await world.run('cluster', '--node', '6787');

    expect(out.trim().split('\n').slice(2)).toEqual([
      'bob\tfollower\tyes\t3\t11\t-\t-\t-\t-\t-\t-\t127.0.0.1:6788\t-\t-',
      'cy\treachable\tyes\t3\t-\t-\t-\t-\t-\t-\t-\t127.0.0.1:6788\t-\t-',
      'cy\tunreachable\tno\t3\t-\t-\t-\t-\t-\t-\t-\t127.0.0.1:6789\t-\t-',
    ]);
  });

  test('as JSON, roles are words', async () => {
    world.cluster = threeNodes();

    const { out } = await world.run('cluster', '-o', 'json');
    const lines = await world.run('cluster', '-o', 'ndjson');

    const { nodes } = JSON.parse(out) as { nodes: { state?: { role: string; name: string } }[] };
    expect(nodes.map(({ state }) => state?.role)).toEqual(['leader', 'follower', undefined]);
    expect(nodes[0]).toMatchObject({ reads: 150, state: { name: 'ada', term: 3 } });
    const [first = ''] = lines.out.split('\n');
    expect(JSON.parse(first)).toMatchObject({ state: { name: 'ada', role: 'leader' } });
  });

  test('leaves out columns where the terminal is narrow, and names them', async () => {
    world.cluster = threeNodes();
    world.isTerminal = true;
    world.environment = { NO_COLOR: '1' };
    const linesAt = async (columns: number): Promise<readonly string[]> => {
      world.columns = columns;
      return (await world.run('cluster')).out.trimEnd().split('\n');
    };
    expect((await linesAt(150))[0]).toMatch(/ADDRESS +PID +RELEASE$/);
    expect((await linesAt(118))[0]).toMatch(/SNAPSHOT +READS +WRITES +ADDRESS +PID$/);
    for (const columns of [80, 60]) {
      const all = await linesAt(columns);
      // Sentences about the nodes follow the table.
      const lines = all.slice(0, 1 + all.findIndex((line) => line.startsWith('not shown')));
      expect(lines.every((line) => line.length < columns)).toBe(true);
      expect(lines[0]).toMatch(/^NAME +ROLE +HEALTHY +TERM .*LAG +READS +WRITES/);
      expect(lines.at(-1)).toMatch(
        /^not shown: RELEASE, SNAPSHOT(, PID| and \d+ more \(see -o json\))/,
      );
    }
  });

  test('ends with the timeout and the last failover, within 80 columns', async () => {
    const reasons = { heartbeatMs: 100, roundTripUs: 200_000, longestDelayMs: 1_200 };
    const timeout = { ms: 2_100, fixedMsMin: 0, wrongSuspicions: 12, ...reasons };
    const nodes = threeNodes().nodes.map((node) => {
      return { ...node, state: node.state && { ...node.state, timeout } };
    });
    const phases = { detectionMs: 2_100, electionMs: 1_200, resumptionMs: 1_200 };
    const cause = 'connection-closed';
    const lastFailover = { from: 6789, to: 6787, term: 3, cause, agoMs: 4_000, ...phases };
    world.cluster = { ...threeNodes(), nodes, lastFailover };
    world.isTerminal = true;
    world.environment = { NO_COLOR: '1' };

    const lines = (await world.run('cluster')).out.trimEnd().split('\n').slice(-4);
    const { out } = await world.run('cluster', '-o', 'json');

    expect(lines).toEqual([
      'timeout: 2,100 ms at bob, adapts to the network; 12 wrong suspicions',
      '  a heartbeat every 100 ms, round trip 200.0 ms, longest recent delay 1,200 ms',
      'last failover: 4 s ago, node 6789 closed its connection, ada won term 3',
      '  it took 4,500 ms: detection 2,100 ms, election 1,200 ms, resumption 1,200 ms',
    ]);
    expect(JSON.parse(out)).toMatchObject({
      lastFailover,
      nodes: [{ state: { timeout } }, {}, {}],
    });
  });

  test('-w draws until Ctrl+C', async () => {
    world.cluster = threeNodes();
    const interrupt = new AbortController();
    setImmediate(() => {
      interrupt.abort();
    });

    const { exit, out } = await world.runUntil(interrupt.signal, 'cluster', '-w');

    expect(exit).toBe(130);
    expect(out).toContain('ada');
  });
});

describe('transfer', () => {
  beforeEach(() => {
    world.cluster = threeNodes();
    world.transfer = (to) =>
      Promise.resolve({ leader: to === 0 ? 6788 : to, previous: 6787, term: 4, tookMs: 31 });
  });

  test('takes a name, id, port or address, and prints both leaders, the term and the time', async () => {
    const asked: number[] = [];
    const { transfer } = world;
    world.transfer = (to) => {
      asked.push(to);
      return transfer(to);
    };

    const { exit, out } = await world.run('transfer', 'bob');
    for (const name of ['6788', '127.0.0.1:6788']) await world.run('transfer', name);
    await world.run('transfer');

    expect({ exit, out }).toEqual({ exit: 0, out: 'ada\tbob\t4\t31\n' });
    expect(asked).toEqual([6788, 6788, 6788, 0]);
  });

  test('prints a sentence on a terminal, and an object as JSON', async () => {
    world.isTerminal = true;
    world.environment = { NO_COLOR: '1' };

    const shown = await world.run('transfer', 'bob');
    const kept = await world.run('transfer', 'ada');
    const json = await world.run('transfer', 'bob', '-o', 'ndjson');

    expect(shown.out).toBe('ada -> bob: transferred in 31 ms, term 4\n');
    expect(kept.out).toBe('ada is already the leader, in term 4\n');
    expect(JSON.parse(json.out)).toEqual({ from: 'ada', to: 'bob', term: 4, ms: 31 });
  });

  test('exits with 1 if the chosen node does not take over, and with 2 for an unknown node', async () => {
    world.transfer = () =>
      Promise.reject(new RelevoError('other-leader', 'refused', 'bob was elected'));
    expect((await world.run('transfer', 'ada')).exit).toBe(1);
    world.transfer = () => Promise.reject(new AdminRefused('ada is still the leader'));
    expect(await world.run('transfer', 'bob')).toMatchObject({
      exit: 1,
      err: 'relevo: ada is still the leader\n',
    });
    const stranger = await world.run('transfer', 'eve');
    expect(stranger.exit).toBe(2);
    expect(stranger.err).toMatch(/unknown name "eve"; use ada, bob/);
  });
});

describe('rolling', () => {
  function setCluster(followerName: string, address: string, leaderName = 'ada'): void {
    const nodes = [
      view(6787, leaderName, NodeRole.NODE_ROLE_LEADER, 12),
      { ...view(6788, followerName, NodeRole.NODE_ROLE_FOLLOWER, 12), address },
      view(6789, 'cy', NodeRole.NODE_ROLE_FOLLOWER, 12),
    ];
    world.cluster = { ...threeNodes(), nodes };
  }

  test.each(['a;true', '$(true)', '`true`', 'a b', "a'", 'a\ntrue', '-oProxyCommand', '{id}'])(
    'runs nothing if the name or the host of any node is %j',
    async (word) => {
      setCluster('bob', 'b:1', word);
      const byName = await world.run('rolling', '--run', 'false {name}');
      setCluster('bob', `${word}:1`);
      const byHost = await world.run('rolling', '--run', 'false {host}');

      expect([byName.exit, byName.out, byHost.exit, byHost.out]).toEqual([2, '', 2, '']);
      expect(byName.err).toMatch(/node 6787 has the name .* not safe in a shell command/s);
      expect(byHost.err).toMatch(/node 6788 has the host .* not safe in a shell command/s);
    },
  );

  test.each(['10.0.0.2', 'db-2.example.org', '[fd00::2]'])('fills in the host %s', async (host) => {
    setCluster('zoë_2', `${host}:6788`);

    const { out } = await world.run('rolling', '--run', 'false {name} {id} {host}');

    expect(out).toBe(`zoë_2: false zoë_2 6788 ${host}\n`);
  });

  test('stops at the first node that its command does not restart', async () => {
    setCluster('bob', 'b:1');

    const { exit, out, err } = await world.run('rolling', '--run', 'exit 0', '--wait', '1ms');

    expect([exit, out]).toEqual([2, 'bob: exit 0\n']);
    expect(err).toContain('bob: the command did not restart the node');
  });

  test('runs nothing if a node answers, which does not see the restarts of the others', async () => {
    const bob = view(6788, 'bob', NodeRole.NODE_ROLE_FOLLOWER, 12);
    const unseen = { ...bob, state: bob.state && { ...bob.state, incarnation: '' } };
    const nodes = [view(6787, 'ada', NodeRole.NODE_ROLE_LEADER, 12), unseen];
    world.cluster = { ...threeNodes(), nodes };

    const { exit, out, err } = await world.run('rolling', '--run', 'true');

    expect([exit, out]).toEqual([2, '']);
    expect(err).toContain('only a proxy sees restarts');
  });

  test.each([
    ['ends the term of the node that it restarts', 6787, [4]],
    ['does not depose a leader that was elected after it read the roles', 6788, []],
  ])('%s', async (_, leader, expectedTerms) => {
    const ada = view(6787, 'ada', NodeRole.NODE_ROLE_LEADER, 12);
    const alone = { ...ada, state: ada.state && { ...ada.state, voters: 1 } };
    world.cluster = { ...threeNodes(), nodes: [alone] };
    const endedTerms: number[] = [];
    world.transfer = (to, from) =>
      transferLeadership({ to, from }, (request) => {
        if (request.from !== leader) return Promise.resolve({ leader, term: 4 });
        endedTerms.push(request.term);
        return Promise.resolve({ leader: 6789, term: 5 });
      });

    const { out } = await world.run('rolling', '--run', 'exit 9');

    expect(endedTerms).toEqual(expectedTerms);
    expect(out).toContain('ada: exit 9');
    expect(out.includes('transferred')).toBe(leader === 6787);
  });

  test('does not say that nothing was changed if the cluster fails during its steps', async () => {
    const ada = view(6787, 'ada', NodeRole.NODE_ROLE_LEADER, 12);
    const alone = { ...ada, state: ada.state && { ...ada.state, voters: 1 } };
    world.cluster = { ...threeNodes(), nodes: [alone] };
    world.transfer = () =>
      Promise.reject(new RelevoError('no-leader', 'not-done', 'no leader; nothing happened'));

    expect(await world.run('rolling', '--run', 'true')).toMatchObject({
      exit: 4,
      err: 'relevo: no leader; the earlier steps are done: another run repeats them\n',
    });
  });

  test('stops before the leader if it keeps the leadership', async () => {
    const ada = view(6787, 'ada', NodeRole.NODE_ROLE_LEADER, 12);
    const alone = { ...ada, state: ada.state && { ...ada.state, voters: 1 } };
    world.cluster = { ...threeNodes(), nodes: [alone] };
    world.transfer = () => Promise.reject(new AdminRefused('ada is still the leader'));

    const { exit, err } = await world.run('rolling', '--run', 'exit 9');

    expect(exit).toBe(1);
    expect(err).toMatch(/relevo: ada is still the leader\n$/);
    expect(err).not.toContain('the command failed');
  });
});

describe('watch', () => {
  test('shows every change below the prefix, and nothing else', async () => {
    await world.run('set', 'a/old', '1');
    const watching = world.run('watch', 'a/', '--count', '4');
    while (world.node.watches === 0) await new Promise((resolve) => setImmediate(resolve));
    const client = await world.connect(['127.0.0.1:1'], {});

    await client.put('b', 'elsewhere');
    await client.put('a/new', '2');
    await client.txn({
      success: [
        { kind: 'put', key: 'a/new', value: '3' },
        { kind: 'delete', key: 'a/old' },
      ],
    });
    await client.delete('a/new');

    const { exit, out } = await watching;
    expect(exit).toBe(0);
    expect(out).toBe('4\tput\ta/new\t2\n5\tput\ta/new\t3\n5\tdelete\ta/old\n6\tdelete\ta/new\n');
  });

  test('begins with an earlier revision', async () => {
    for (const value of ['1', '2', '3']) await world.run('set', 'a', value);
    const { out } = await world.run('watch', '--from', '3', '--count', '2', '-o', 'ndjson');
    const events = out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { value: string });
    expect(events.map(({ value }) => value)).toEqual(['2', '3']);
  });

  test('ends with Ctrl+C', async () => {
    const interrupt = new AbortController();
    const watching = world.runUntil(interrupt.signal, 'watch');
    while (world.node.watches === 0) await new Promise((resolve) => setImmediate(resolve));
    interrupt.abort();
    expect((await watching).exit).toBe(130);
  });
});

describe('history', () => {
  beforeEach(async () => {
    for (const key of ['a', 'a', 'ab', 'other'])
      await world.run('set', key, `v${world.node.revision}`);
    await world.run('del', '--prefix', 'a');
  });

  test('shows each revision of a prefix, how far back one can go, and the undo', async () => {
    expect(await world.run('history', 'a')).toMatchObject({
      exit: 0,
      out: '2\t-\t-\tcreated a = v1\n3\t-\t-\tchanged a = v2\n4\t-\t-\tcreated ab = v3\n6\t-\t-\tdeleted 2 keys: a, ab\n',
      err: 'The history is complete: nothing is compacted.\nTo undo a change: relevo undo --prefix a\n',
    });
  });

  test('shows the old and new values of one key', async () => {
    const { out } = await world.run('history', 'a', '--exact', '--diff', '--from', '3');
    expect(out).toBe('revision 3\n  changed a = v1 -> v2\nrevision 6\n  deleted a = v2\n');
  });

  test('finds the newest revisions behind many others, and says that there are more', async () => {
    for (let count = 0; count < 13; count++) await world.run('set', 'other', '');
    const { out } = await world.run('history', 'a', '--limit', '2', '-o', 'json');
    expect(JSON.parse(out)).toMatchObject({
      more: true,
      revisions: [
        { revision: 4, created: 1 },
        { revision: 6, deleted: 2 },
      ],
    });
  });

  test('exits with 1 for an unknown key', async () => {
    const { exit, out, err } = await world.run('history', 'nope');
    expect([exit, out, err.split('\n')[0]]).toEqual([1, '', 'no change of nope is known']);
  });
});

describe('files', () => {
  let folder: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'relevo-files-'));
    mkdirSync(join(folder, 'snapshots'));
    writeFileSync(join(folder, 'snapshots', '0004.jsonl'), '{"first":1}\n{"second":2}\n');
    writeFileSync(join(folder, 'vote.json'), '');
  });

  afterEach(() => {
    rmSync(folder, { recursive: true, force: true });
  });

  test('lists size, sha256 and first line; -o raw has the format of sha256sum', async () => {
    const raw = await world.run('files', folder, '-o', 'raw');
    const json = await world.run('files', folder, '-o', 'ndjson');

    const empty = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';
    expect(raw.out).toContain(`${empty}  vote.json\n`);
    const [first = ''] = json.out.split('\n');
    expect(JSON.parse(first)).toMatchObject({
      path: 'snapshots/0004.jsonl',
      size: 25,
      firstLine: '{"first":1}',
    });
  });

  test('finds the directory by the name of a node on this machine', async () => {
    world.cluster = threeNodes();
    const [ada] = world.cluster.nodes;
    if (ada?.state !== undefined) ada.state.dataDirectory = folder;

    expect((await world.run('files', 'ada')).out).toContain('vote.json');
    expect((await world.run('files', 'leader')).out).toContain('vote.json');
    expect(await world.run('files', 'bob')).toMatchObject({ exit: 2 });
    expect((await world.run('files', 'eve')).err).toContain('unknown name "eve"; use ada, bob');
  });
});

needs('bash', hasProgram('bash'))('completion', () => {
  test('is a script that bash accepts, with every command', async () => {
    const { exit, out } = await world.run('completion', 'bash');

    expect(exit).toBe(0);
    expect(() => execFileSync('bash', ['-n'], { input: out })).not.toThrow();
    const offered = execFileSync('bash', ['-s'], {
      input: `${out}\nCOMP_WORDS=(relevo cl); COMP_CWORD=1; _relevo; echo "\${COMPREPLY[@]}"`,
      encoding: 'utf8',
    });
    expect(offered.trim()).toBe('cluster clear');
  });

  test('for an unknown shell is wrong usage', async () => {
    expect(await world.run('completion', 'fish')).toMatchObject({ exit: 2 });
  });
});
