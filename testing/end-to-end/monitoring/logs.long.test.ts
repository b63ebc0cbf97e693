/** What real processes write to their terminals and their logs. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { Relevo } from '#library/index.js';
import type { Cluster } from '#tools/cluster/index.js';
import { needs } from '../../jest/needs.js';
import { FIRST_NODE_ID, folderWithDotEnv } from '../by-hand.js';
import {
  afterTest,
  followersOf,
  leaderOf,
  outputOf,
  ownCluster,
  relevo,
  sharedCluster,
  until,
} from '../fixture.js';
import { startService, type Running } from '../service.js';

/**
 * If the first campaign of ada gets no answer, its timer still expires first. After a crash,
 * the test waits for that of bob.
 */
const ELECTION_TIMEOUTS = { ada: '3s', bob: '6s', cy: '9s' };
const CTRL = { C: '\x03', Q: '\x11', S: '\x13' };

/** No terminal may show any of these. */
const UNWANTED = {
  'a stored value': /-value/,
  'a key, because the output is a pipe': /-key/,
  'the id of a node instead of its name': /(?:#|node[ -])678\d/,
  'a routine snapshot': /snapshot of/,
  'an entry that opens or closes a session': /session ·/,
  'a raw field instead of a sentence': /[a-z]=\w/,
};

/** The ways to end the leader, and the patterns that the terminals then show. */
const STOPS = [
  {
    how: 'Ctrl+C',
    signal: 'SIGINT',
    atProxy: 'ada is stopping',
    atNewLeader: 'ada transfers the leadership',
    atOldLeader: ['has stopped.*kill -9.*\n$'],
  },
  {
    how: 'kill -9',
    signal: 'SIGKILL',
    atProxy: 'ada is lost',
    atNewLeader: 'its election timer has expired',
    atOldLeader: [],
  },
] as const;

let folder = '';
let proxyPort = 0;
let running: Running[] = [];

class Terminal {
  readonly service: Running;
  /** The length of the output that the test has read. */
  #readLength = 0;

  constructor(readonly name: keyof typeof ELECTION_TIMEOUTS | 'proxy') {
    const program = name === 'ada' ? 'leader' : 'follower';
    this.service =
      name === 'proxy'
        ? startService(name, folder, null)
        : startService(program, folder, null, [
            'env',
            `NODE_ID=${FIRST_NODE_ID + Object.keys(ELECTION_TIMEOUTS).indexOf(name)}`,
            `ELECTION_TIMEOUT=${ELECTION_TIMEOUTS[name]}`,
          ]);
    running.push(this.service);
    afterTest(this.service.kill);
  }

  get unread(): string {
    return this.service.output().slice(this.#readLength);
  }

  /** Waits for these patterns in this order, after those of the last call. Returns their groups. */
  async shows(...patterns: string[]): Promise<string[]> {
    const pattern = new RegExp(`^[^]*?${patterns.join('[^]*?')}`);
    await until(pattern.source, () => pattern.test(this.unread)).catch(() => undefined);
    expect(this.unread).toMatch(pattern);
    const [text = '', ...groups] = pattern.exec(this.unread) ?? [];
    this.#readLength += text.length;
    return groups;
  }

  /** Uses the pid that the service has printed, as a person would. */
  signal(signal: NodeJS.Signals): void {
    process.kill(Number(/pid (\d+)/.exec(this.service.output())?.[1]), signal);
  }
}

async function startNode(name: keyof typeof ELECTION_TIMEOUTS): Promise<Terminal> {
  const node = new Terminal(name);
  await node.shows(`${name}: starts as follower`, 'is listening');
  expect(node.service.output()).toContain(join(folder, 'data', name));
  return node;
}

const run = (...words: string[]): Promise<string> => outputOf(relevo(words, { directory: folder }));

/** Returns the index of the entry. */
async function expectWrite(leader: Terminal, followers: Terminal[]): Promise<number> {
  const others = followers.map(({ name }) => name).join('|');
  const [index] = await leader.shows(
    `entry (\\d+) \\(term \\d+\\): put · appended, not committed · sent to (?:${others})`,
    `entry \\1 acknowledged by (${others})`,
    `entry \\1 committed: on disk at .*\\2.* \\(2 of 3\\)`,
  );
  for (const follower of followers) {
    const appended = `entry ${index} .*put · appended, not committed`;
    await follower.shows(appended, `entry ${index} committed and applied`);
  }
  return Number(index);
}

interface Terminals {
  readonly proxy: Terminal;
  readonly ada: Terminal;
  readonly followers: readonly [bob: Terminal, cy: Terminal];
}

/** The result of a failover. `voter` is the follower that did not win. */
interface Election {
  readonly leader: Terminal;
  readonly voter: Terminal;
  readonly term: number;
}

async function expectFirstElection(): Promise<Terminals> {
  running = [];
  ({ folder, proxyPort } = await folderWithDotEnv(3, {
    // This is the default on a terminal.
    LOG_FORMAT: 'pretty',
    // The leader probes a follower that is two heartbeats late, which a slow host must not cause.
    HEARTBEAT: '1s',
    // After a crash, the election begins when bob's timer expires.
    QUEUE_TIMEOUT: '90s',
  }));
  // Ada starts first, so that its timer is the first to expire on a slow host too.
  const ada = await startNode('ada');
  const followers = await Promise.all([startNode('bob'), startNode('cy')]);
  // The proxy tells the client its port through data/, which exists now.
  const proxy = new Terminal('proxy');
  const [firstVoter] = await ada.shows(
    'timer has expired',
    'asks for votes in term 1',
    'leads in term 1 by the votes of ada, (bob|cy)',
  );
  await followers[firstVoter === 'bob' ? 0 : 1].shows(
    'votes for ada in term 1: both logs are empty',
  );
  await proxy.shows('reads go to bob, cy');
  return { proxy, ada, followers };
}

async function expectFailover(
  { proxy, ada, followers }: Terminals,
  stop: (typeof STOPS)[number],
): Promise<Election> {
  // The followers are paused, so that the election lasts until a request has arrived. A new process would
  // take longer to send it than a stopping leader waits.
  const client = await Relevo.connect(`127.0.0.1:${proxyPort}`, { timeoutMs: 90_000 });
  for (const node of followers) node.signal('SIGSTOP');
  let write: Promise<unknown>;
  try {
    ada.signal(stop.signal);
    // An earlier put could still reach ada, and wait there for the paused followers instead of in the proxy.
    await proxy.shows(stop.atProxy);
    write = client.increment('counter-key').finally(() => client.close());
    await proxy.shows('holds \\d+ request');
  } finally {
    for (const node of followers) node.signal('SIGCONT');
  }
  await write;
  const [name, term] = await proxy.shows(
    '(bob|cy) leads in term (\\d+)',
    'releases \\d+ requests? after \\d+ ms',
    '(?:waited|sent after) \\d+ ms',
  );
  const [leader, voter] = name === 'bob' ? followers : [followers[1], followers[0]];
  await leader.shows(stop.atNewLeader, `leads in term ${term} by the votes of .* \\(2 of 3\\)`);
  await voter.shows(`votes for ${name} in term ${term}: its last entry .* is not older than mine`);
  await ada.shows(...stop.atOldLeader);
  return { leader, voter, term: Number(term) };
}

/** `index` is an entry that ada has missed. */
async function expectCatchUp(
  ada: Terminal,
  { leader, term }: Election,
  index: number,
): Promise<void> {
  const { name } = leader;
  const [firstMissing] = await ada.shows(
    `is follower in term ${term}, led by ${name}`,
    `lacks the entries from (\\d+) on, and gets them from ${name}`,
    `entry ${index} `,
    'has caught up: it got entries \\1 to',
  );
  await leader.shows(
    `ada had the log only up to entry ${Number(firstMissing) - 1}: it gets entries ${firstMissing} to`,
    'ada has caught up',
  );
}

async function expectReadsAt(followers: Terminal[], proxy: Terminal): Promise<void> {
  // Two reads are enough, unless a slow host makes the proxy send one to the other follower.
  await until('each follower has served a read', async () => {
    expect(await run('get', 'other-key')).toBe('second-value\n');
    return followers.every((node) => proxy.unread.includes(`get → ${node.name} (follower)`));
  });
  for (const node of followers) await node.shows('answers get ');
}

async function expectValuesInFiles(node: Terminal): Promise<void> {
  const directory = join(folder, 'data', node.name);
  const read = (...path: string[]): string => readFileSync(join(directory, ...path), 'utf8');
  await until('keys.txt has both writes', () =>
    /first-value[^]*second-value/.test(read('keys.txt')),
  );
  const log = readdirSync(join(directory, 'log')).map((file) => read('log', file));
  expect(log.join()).toMatch(/first-value[^]*second-value/);
}

function expectNoUnwantedLines(): void {
  const lines = running.flatMap(({ output }) => output().split('\n'));
  for (const [rule, pattern] of Object.entries(UNWANTED))
    expect({ [rule]: lines.filter((line) => pattern.test(line)) }).toEqual({ [rule]: [] });
}

/** Starts the services as a person does, one in each terminal. Each step must be readable in the right output. */
describe('five terminals', () => {
  test.each(STOPS)(
    'if $how ends the leader, the terminals explain each step from the first election to its return',
    async (stop) => {
      const cluster = await expectFirstElection();
      const { proxy, followers } = cluster;
      await run('set', 'one-key', 'first-value');
      await proxy.shows('put → ada \\(leader\\)');
      await expectWrite(cluster.ada, [...followers]);

      const election = await expectFailover(cluster, stop);
      const { leader, voter } = election;
      await run('set', 'other-key', 'second-value');
      await proxy.shows(`put → ${leader.name} \\(leader\\)`);
      const index = await expectWrite(leader, [voter]);

      const ada = await startNode('ada');
      await expectCatchUp(ada, election, index);
      await proxy.shows('ada is healthy', `reads go to ada, ${voter.name}`);
      await expectReadsAt([ada, voter], proxy);

      for (const node of [ada, ...followers]) await expectValuesInFiles(node);
      expectNoUnwantedLines();
    },
  );
});

const hasScript = process.platform === 'linux' && spawnSync('script', ['--version']).status === 0;

needs('script of util-linux', hasScript)('on a terminal', () => {
  test('a node prints in colour, and serves while Ctrl+S stops its output', async () => {
    const { folder: directory, firstNodePort } = await folderWithDotEnv(1, {});
    const env = {
      PATH: process.env['PATH'],
      TERM: 'xterm',
      NODE: process.execPath,
      MAIN: resolve('dist/services/leader/main.js'),
    };
    const terminal = execa('script', ['-qc', 'exec "$NODE" "$MAIN"', '/dev/null'], {
      cwd: directory,
      env,
      extendEnv: false,
      reject: false,
    });
    afterTest(async () => {
      terminal.stdin.write(CTRL.Q + CTRL.C);
      await terminal;
    });
    let screen = '';
    terminal.stdout.on('data', (data: Buffer) => (screen += data.toString()));
    await until('it leads', () => screen.includes('\x1b[35mis leader'));
    terminal.stdin.write(CTRL.S);
    await outputOf(relevo(['set', 'city', '1', '--node', `127.0.0.1:${firstNodePort}`]));
    expect(screen).not.toContain('put city');
    terminal.stdin.write(CTRL.Q);
    await until('the lines appear after Ctrl+Q', () => screen.includes('put city'));
  });
});

interface Line {
  readonly node: string;
  readonly event: string;
  readonly currentTerm?: number;
  readonly request?: string;
  readonly peer?: string;
  readonly ms?: number;
  readonly code?: string;
}

/** Lines from before the directory was read, or about the process itself. */
const WITHOUT_TERM = new Set(['starts-as-follower', 'stopping']);

/** No test may put load on this cluster: after that, the limiter only counts requests. */
const WITHOUT_LOAD = { environment: { LOG_LEVEL: 'debug' } };

function peersReached(cluster: Cluster, name: string): Set<string | undefined> {
  const reached = linesOf(cluster, name).filter(({ event }) => event === 'connected-to-peer');
  return new Set(reached.map(({ peer }) => peer));
}

function linesOf(cluster: Cluster, name: string): Line[] {
  const text = readFileSync(cluster.process(name).settings.logFile, 'utf8');
  // What follows the last line feed is still being written.
  return text
    .slice(0, text.lastIndexOf('\n') + 1)
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as Line);
}

/** The log lines of nodes and proxies contain the process's name, the term, and the id of the request. */
describe('log lines', () => {
  test('a refused write appears with its id in the logs of proxy and leader, without key or value', async () => {
    const { cluster, connect } = await sharedCluster(WITHOUT_LOAD);
    const client = await connect();
    await client.put('a', '1');
    const leader = await leaderOf(cluster);
    const refused = client.put('k'.repeat(1.5 * 1024 * 1024 - 20), 'secret-value');
    await expect(refused).rejects.toMatchObject({ code: 'too-large' });
    for (const name of [leader, 'proxy']) {
      const refusals = () => linesOf(cluster, name).filter(({ code }) => code === 'too-large');
      await until(`${name} has logged it`, () => refusals().length > 0);
      const [line] = refusals();
      expect(line).toMatchObject({ event: name === 'proxy' ? 'request-refused' : 'write-refused' });
      expect(line?.request).toMatch(/^\d+:\d+$/);
      expect(line?.currentTerm).toBeGreaterThan(0);
      expect(JSON.stringify(linesOf(cluster, name))).not.toMatch(/secret|kkkk/);
    }
  });

  test('every line of a node has its name and its term, also those of connections and recovery', async () => {
    const { cluster, connect } = await sharedCluster(WITHOUT_LOAD);
    const client = await connect();
    await client.put('a', '1');
    const victim = await leaderOf(cluster);
    // A node that had not connected to it yet loses no connection.
    await until('every node has reached the others', () =>
      cluster.nodes.every(({ name }) => peersReached(cluster, name).size === 2),
    );
    await cluster.kill(victim);
    await client.put('a', '2');
    await cluster.start(victim);
    await cluster.waitUntilReady();
    for (const { name } of cluster.nodes) {
      const lines = linesOf(cluster, name);
      expect(lines.every(({ node }) => node === name)).toBe(true);
      const bare = lines.filter(({ currentTerm }) => typeof currentTerm !== 'number');
      expect(bare.filter(({ event }) => !WITHOUT_TERM.has(event))).toEqual([]);
      const events = new Set(lines.map(({ event }) => event));
      const expected = ['role-with-leader', 'recovered', 'connected-to-peer', 'listening'];
      if (name !== victim) expected.push('lost-peer');
      expect([...events]).toEqual(expect.arrayContaining(expected));
    }
  });

  test('a slow write appears with its id in the proxy’s log', async () => {
    const { cluster, connect } = await sharedCluster(WITHOUT_LOAD);
    const client = await connect();
    await client.put('a', '1');
    const followers = await followersOf(cluster);
    for (const name of followers) cluster.pause(name);
    const began = performance.now();
    const write = client.put('slow', '1');
    await until('the leader gave up', async () => (await cluster.leader()) === null);
    await until('it has taken over a second', () => performance.now() - began > 1_100);
    for (const name of followers) cluster.resume(name);
    const { requestId } = await write;
    const find = () => linesOf(cluster, 'proxy').find(({ request }) => request === requestId);
    await until('it is logged', () => find() !== undefined);
    expect(find()?.event).toMatch(/^request-(slow|held|retried)$/);
    expect(find()?.ms).toBeGreaterThan(500);
  });

  test('with users, no key appears from the first request on, also on a node that missed the change', async () => {
    const { cluster, connect } = await ownCluster({ environment: { LOG_LEVEL: 'debug' } });
    const client = await connect();
    await client.put('public', 'secret');
    const [absent = ''] = await followersOf(cluster);
    await cluster.kill(absent);
    await client.auth.enable('secret');
    await expect(client.get('secret')).rejects.toMatchObject({ outcome: 'refused' });
    const root = await connect(undefined, { user: { name: 'root', password: 'secret' } });
    await root.put('secret', 'secret');
    await root.get('secret');
    await root.delete('secret');
    await cluster.start(absent);
    for (const { name } of [...cluster.nodes, ...cluster.proxies]) {
      const text = (): string => JSON.stringify(linesOf(cluster, name));
      await until(`${name} has logged the last write`, () =>
        text().includes('"operation":"delete"'),
      );
      expect(text()).not.toContain('secret');
    }
    expect(JSON.stringify(linesOf(cluster, 'proxy'))).toContain('put public');
  });
});
