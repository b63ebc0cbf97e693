/** The services as a person starts them, one in each terminal. Each step must be readable in the right output. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Relevo } from '../../../services/client/index.js';
import { chooseNodePorts } from '../../../tools/cluster/ports.js';
import { needs } from '../../jest/needs.js';
import { runRelevo, startService, writeDotEnv, type Running } from '../service.js';
import { portsOfCluster, until } from '../temporary.js';

const ELECTION_TIMEOUTS = { ada: '10s', bob: '30s', cy: '40s' };

let folder = '';
let nodePort = 0;
let proxyPort = 0;
const running: Running[] = [];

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
            `NODE_ID=${6787 + Object.keys(ELECTION_TIMEOUTS).indexOf(name)}`,
            `ELECTION_TIMEOUT=${ELECTION_TIMEOUTS[name]}`,
          ]);
    running.push(this.service);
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

async function relevo(...words: string[]): Promise<string> {
  const { status, out, err } = await runRelevo(words, folder).answered;
  if (status !== 0) throw new Error(`relevo ${words.join(' ')}: ${err}`);
  return out;
}

/** Returns the index of the entry. */
async function expectWrite(key: string, leader: Terminal, followers: Terminal[]): Promise<number> {
  const others = followers.map(({ name }) => name).join('|');
  const [index] = await leader.shows(
    `entry (\\d+) \\(term \\d+\\): put ${key} · appended, not committed · sent to (?:${others})`,
    `entry \\1 acknowledged by (${others})`,
    `entry \\1 committed: on disk at .*\\2.* \\(2 of 3\\)`,
  );
  for (const follower of followers) {
    const appended = `entry ${index} .*put ${key} · appended, not committed`;
    await follower.shows(appended, `entry ${index} committed and applied`);
  }
  return Number(index);
}

async function writeSettings(nodeCount: number): Promise<void> {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'relevo-terminals-')));
  const [proxy, ...nodes] = await chooseNodePorts(1 + nodeCount, portsOfCluster());
  proxyPort = proxy?.port ?? 0;
  nodePort = nodes[0]?.port ?? 0;
  writeDotEnv(folder, {
    NODES: nodes.map(({ port }, at) => `${6787 + at}=127.0.0.1:${port}`).join(),
    PROXY_PORT: String(proxy?.port),
    PROXY_HTTP_PORT: String(proxy?.httpPort),
    // This is the default on a terminal.
    LOG_FORMAT: 'pretty',
    // The leader probes a follower that is two heartbeats late, which a slow host must not cause.
    ...(nodeCount > 1 && { HEARTBEAT: '1s' }),
    // After a crash, the election begins when bob's timer expires.
    QUEUE_TIMEOUT: '90s',
  });
}

afterEach(async () => {
  await Promise.all(running.splice(0).map((service) => service.stop()));
  rmSync(folder, { recursive: true });
});

test.each(['Ctrl+C', 'kill -9'])(
  'a write, %s in the leader, its return, and reads',
  async (end) => {
    await writeSettings(3);
    // Ada starts first, so that its timer is the first to expire on a slow host too.
    let ada = await startNode('ada');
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

    await relevo('set', '1', 'first-value');
    await proxy.shows('put 1 → ada \\(leader\\)');
    await expectWrite('1', ada, [...followers]);

    // The followers are paused, so that the election lasts until a request has arrived. A new process would
    // take longer to send it than a stopping leader waits.
    const client = await Relevo.connect(`127.0.0.1:${proxyPort}`, { timeoutMs: 90_000 });
    for (const node of followers) node.signal('SIGSTOP');
    let write: Promise<unknown>;
    try {
      ada.signal(end === 'Ctrl+C' ? 'SIGINT' : 'SIGKILL');
      write = client.put('during', 'second-value').finally(() => client.close());
      await proxy.shows(end === 'Ctrl+C' ? 'ada is stopping' : 'ada is lost', 'holds \\d+ request');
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
    const why =
      end === 'Ctrl+C' ? 'ada transfers the leadership' : 'its election timer has expired';
    await leader.shows(why, `leads in term ${term} by the votes of .* \\(2 of 3\\)`);
    await voter.shows(
      `votes for ${name} in term ${term}: its last entry .* is not older than mine`,
    );
    if (end === 'Ctrl+C') await ada.shows('has stopped.*kill -9.*\n$');

    await relevo('set', '2', 'third-value');
    await proxy.shows(`put 2 → ${name} \\(leader\\)`);
    const index = await expectWrite('2', leader, [voter]);

    ada = await startNode('ada');
    const [first] = await ada.shows(
      `is follower in term ${term}, led by ${name}`,
      `lacks the entries from (\\d+) on, and gets them from ${name}`,
      `entry ${index} `,
      'has caught up: it got entries \\1 to',
    );
    await leader.shows(
      `ada had the log only up to entry ${Number(first) - 1}: it gets entries ${first} to`,
      'ada has caught up',
    );
    await proxy.shows('ada is healthy', `reads go to ada, ${voter.name}`);

    // Two reads are enough, unless a slow host makes the proxy send one to the other follower.
    await until('each follower has served a read', async () => {
      expect(await relevo('get', '2')).toBe('third-value\n');
      return [ada, voter].every((node) => proxy.unread.includes(`get 2 → ${node.name} (follower)`));
    });
    for (const node of [ada, voter]) await node.shows('answers get 2 ');

    for (const node of [ada, ...followers]) {
      const directory = join(folder, 'data', node.name);
      const read = (...path: string[]): string => readFileSync(join(directory, ...path), 'utf8');
      await until('keys.txt has both writes', () =>
        /first-value[^]*third-value/.test(read('keys.txt')),
      );
      const log = readdirSync(join(directory, 'log')).map((file) => read('log', file));
      expect(log.join()).toMatch(/first-value[^]*third-value/);
    }
    const all = running.map(({ output }) => output()).join('');
    const unwanted = /-value|(?:#|node[ -])678\d|snapshot of|session ·|[a-z]=\w/;
    expect(all.split('\n').filter((line) => unwanted.test(line))).toEqual([]);
  },
  240_000,
);

const hasScript = process.platform === 'linux' && spawnSync('script', ['--version']).status === 0;

needs('script of util-linux', hasScript)('on a terminal', () => {
  test('a node prints in colour, and serves while Ctrl+S stops its output', async () => {
    await writeSettings(1);
    const env = {
      PATH: process.env['PATH'],
      TERM: 'xterm',
      NODE: process.execPath,
      MAIN: resolve('dist/services/leader/main.js'),
    };
    const terminal = spawn('script', ['-qc', 'exec "$NODE" "$MAIN"', '/dev/null'], {
      cwd: folder,
      env,
    });
    const closed = new Promise<number | null>((done) => terminal.once('close', done));
    let screen = '';
    terminal.stdout.setEncoding('utf8').on('data', (text: string) => (screen += text));
    try {
      await until('it leads', () => screen.includes('\x1b[35mis leader'));
      terminal.stdin.write('\x13');
      await relevo('set', 'city', '1', '--node', `127.0.0.1:${nodePort}`);
      expect(screen).not.toContain('put city');
      terminal.stdin.write('\x11');
      await until('the lines appear after Ctrl+Q', () => screen.includes('put city'));
    } finally {
      terminal.stdin.write('\x11\x03');
      await closed;
    }
  });
});
