/**
 * Clusters whose processes crash, freeze or are slow. The tests that share a cluster come last,
 * so that it is not idle for long.
 */
import assert from 'node:assert';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import { segmentPath } from '#core/storage/paths.js';
import * as sessions from '#runtime/rpc/envelope/testing/loopback.js';
import { dialFastStream } from '#runtime/rpc/http2/dial-fast-stream.js';
import { cleanUp, linkTo, listen } from '#runtime/rpc/peer/testing/loopback.js';
import { dialStream } from '#runtime/rpc/transport/dial-stream.js';
import { cluster as makeCertificates, profileIn } from '#runtime/tls/testing/certificates.js';
import { fixedIdentity } from '#runtime/tls/testing/handshake.js';
import { Relevo } from '#library/index.js';
import {
  parseScenario,
  runScenario as startRun,
  type ScenarioRunRecord,
} from '#simulator/scenarios/index.js';
import { describeEnd, endNode } from '#tools/cluster/failover.js';
import type { Cluster } from '#tools/cluster/index.js';
import { choosePort } from '#tools/cluster/ports.js';
import { describeRejoin, rejoin } from '#tools/cluster/rejoin.js';
import { ProcessStage } from '#tools/scenarios/processes/process-stage.js';
import { runOnProcesses } from '#tools/scenarios/processes/run-on-processes.js';
import { EtcdCluster, untilItAnswers } from '../../bench/etcd/etcd-cluster.js';
import { EtcdConnection } from '../../bench/etcd/etcd-connection.js';
import { definitionOf } from '../../etcd/connection.js';
import { Relay } from '../../etcd/relay.js';
import { RangeResponse } from '../../generated/etcd/rpc.js';
import { needs, posixTest } from '../../jest/needs.js';
import {
  afterTest,
  followersOf,
  idleCluster,
  leaderOf,
  ONE_NODE,
  ownCluster,
  relevo,
  sharedCluster,
  spawnRelevo,
  temporaryDirectory,
  until,
  untilLive,
} from '../fixture.js';
import { changeSettings, logOf } from '../processes.js';
import { startService } from '../service.js';
import { NO_PROBLEMS, problemsOf, readAtEachFollower, startLoad, untilMoreWrites } from './load.js';
import { fullSizeTest } from '../../jest/size.js';

/** Clients, proxies and nodes connect through a slow relay. The cases mostly wait, so they run at the same time. */
describe('a connection', () => {
  /** The folder with the certificates. */
  let directory = '';

  type Delays = Partial<Pick<Relay, 'roundTripMs' | 'silenceMs'>>;

  async function slowRoute(target: string, delays: Delays): Promise<string> {
    const relay = Object.assign(await Relay.open(target), delays);
    afterTest(() => relay.close());
    return relay.address;
  }

  async function slowTlsServer(delays: Delays): Promise<string> {
    const identity = fixedIdentity(profileIn(join(directory, 'proxies/p1'), 'server'));
    return slowRoute((await sessions.serve({ identity })).address, delays);
  }

  async function firstEvent(delays: Delays, firstMs: number, dial: typeof dialStream) {
    const identity = fixedIdentity(profileIn(join(directory, 'clients/me'), 'client'));
    const options = { identity, dial, timeout: new ConnectTimeout(firstMs) };
    const { journal } = sessions.dial(await slowTlsServer(delays), sessions.GREETING, options);
    return (await journal.until((all) => all.length > 0))[0]?.type;
  }

  async function connects(...servers: Delays[]): Promise<boolean> {
    const endpoints = await Promise.all(servers.map(slowTlsServer));
    const client = await Relevo.connect(endpoints.join(), {
      tls: { directory: join(directory, 'clients/me') },
    });
    const isConnected = endpoints.includes(client.peer?.endpoint ?? '');
    await client.close();
    return isConnected;
  }

  async function greetPeer(delays: Delays): Promise<string> {
    const { first } = linkTo(await slowRoute((await listen()).address, delays));
    return (await first('connected')).greeting.name;
  }

  test('is made in spite of a slow network or a late greeting', async () => {
    directory = temporaryDirectory();
    await makeCertificates(directory);
    afterTest(cleanUp);
    afterTest(sessions.closeAll);
    const cases = {
      roundTrips: Promise.all(
        [200, 400, 1_000].map((roundTripMs) => connects({ roundTripMs }, { roundTripMs })),
      ),
      lateProxy: connects({ silenceMs: 5_300 }),
      latePeer: greetPeer({ silenceMs: 2_500 }),
      // The whole handshake takes longer than the timeout, but no step does.
      firstAttempts: Promise.all(
        [dialStream, dialFastStream].map((dial) => firstEvent({ roundTripMs: 1_500 }, 4_400, dial)),
      ),
      longerThanKeepalive: firstEvent({ silenceMs: 8_500 }, 20_000, dialFastStream),
    };
    await Promise.allSettled(Object.values(cases));
    expect(await cases.roundTrips).toEqual([true, true, true]);
    expect(await cases.lateProxy).toBe(true);
    expect(await cases.latePeer).toBe('bob');
    expect(await cases.firstAttempts).toEqual(['connected', 'connected']);
    expect(await cases.longerThanKeepalive).toBe('connected');
  });
});

/** Two election timeouts of a scenario in its fast form. */
const TWO_ELECTION_TIMEOUTS_MS = 2_400;

function runScenario(text: string, folder: string): Promise<ScenarioRunRecord> {
  return runOnProcesses(parseScenario('t', text), {
    dataDirectory: join(folder, 'data'),
    saveDirectory: join(folder, 'saved'),
    fast: true,
  });
}

/** The failed statements, each with what was observed instead. */
function notHeld({ steps }: ScenarioRunRecord): readonly string[] {
  return steps
    .flatMap(({ statements }) => statements)
    .filter(({ verdict }) => verdict !== 'held')
    .map(({ text, verdict, description }) => `${text}: ${verdict}: ${description}`);
}

const RESTART = `
cluster ada
step before
  until leader is ada
  set 1 one
  kill ada
  expect quorum lost
step after
  start ada
  until leader is ada
  get 1 expect value one
`;

/** Scenarios on real processes: their observations, their saved files and their reports. */
describe('a scenario on real processes', () => {
  test('keeps every file and log before and after a restart', async () => {
    const folder = temporaryDirectory();
    const record = await runScenario(RESTART, folder);

    expect(record.steps.flatMap(({ statements }) => statements).map((s) => s.verdict)).toEqual(
      Array<string>(7).fill('held'),
    );
    const saved = join(folder, 'saved');
    const occasions = readdirSync(saved);
    expect(occasions).toEqual([
      '01-before-kill-ada',
      '02-before-start-ada',
      '03-after-start-ada',
      '04-at-the-end',
    ]);
    for (const occasion of occasions) {
      expect(existsSync(join(saved, occasion, 'ada', 'vote.json'))).toBe(true);
      expect(readFileSync(join(saved, occasion, 'logs', 'ada.log'), 'utf8')).toContain('"event"');
    }
    const entriesOf = (occasion: string): string =>
      readFileSync(join(saved, occasion, 'ada', 'log', `${'1'.padStart(20, '0')}.jsonl`), 'utf8');
    expect(entriesOf('01-before-kill-ada')).toContain('"put":{"key":"1","value":"one"}');
    expect(entriesOf('03-after-start-ada').startsWith(entriesOf('02-before-start-ada'))).toBe(true);
    const said = record.steps.flatMap(({ nodeEvents }) => nodeEvents.map(({ text }) => text));
    expect(said.filter((text) => text.startsWith('recovered'))).toHaveLength(2);
    const standings = record.spans.map(({ state, role }) => (state === 'up' ? role : state));
    expect(standings.indexOf('leader')).toBeLessThan(standings.lastIndexOf('down'));
    expect(standings.lastIndexOf('down')).toBeLessThan(standings.lastIndexOf('leader'));
  });

  test('fails if an expectation is wrong, and still ends its processes', async () => {
    const text =
      'cluster ada, bob, cy\nstep one\n until leader\n until converged\n transfer bob\n' +
      ' until leader is bob\n until leader as L1\n isolate L1\n' +
      ' until new leader as L2\n heal\n pause L2\n resume L2\n expect role L1 learner';
    const record = await runScenario(text, temporaryDirectory());

    expect(record.steps[0]?.statements).toHaveLength(11);
    expect(notHeld(record)).toEqual([
      expect.stringMatching(/^expect role L1 learner: failed: .*(follower|leader|candidate)/),
    ]);
    expect(record.passed).toBe(false);
  });

  // In CI, the scenarios hand over in the simulator.
  fullSizeTest(
    'asks for a hand-over again when the transferee is too slow for the first',
    async () => {
      const text =
        'cluster ada, bob, cy\nstep one\n until leader\n until converged\n transfer ada\n' +
        ' until converged\n disk bob stalls\n transfer bob\n until leader is bob';
      const stage = new ProcessStage({
        dataDirectory: join(temporaryDirectory(), 'data'),
        saveDirectory: null,
        fast: true,
      });
      const scenario = parseScenario('t', text);
      const run = startRun(scenario, { ruleOff: false, fast: true, timeoutFactor: 3 });
      let works: Promise<unknown> = Promise.resolve();
      try {
        let turn = run.next();
        while (turn.done !== true) {
          const request = turn.value;
          if (request.type === 'action' && request.action.type === 'transfer') {
            const node = request.action.to;
            works = setTimeout(TWO_ELECTION_TIMEOUTS_MS).then(() =>
              stage.answer({
                type: 'action',
                action: { type: 'disk', node, how: 'works' },
                timeoutMs: 0,
              }),
            );
          }
          turn = run.next(await stage.answer(request));
        }
        expect(notHeld(turn.value)).toEqual([]);
        expect(turn.value.passed).toBe(true);
      } finally {
        await works;
        await stage.close();
      }
    },
  );
});

/** A module that a process loads first. It makes the wall clock alternate: right, a day fast, right, a day slow... */
const JUMPING_CLOCK = `
  const Wall = globalThis.Date;
  const DAY_MS = 86_400_000;
  const offsets = [DAY_MS, 0, -DAY_MS, 0];
  let jumps = 0;
  let offset = 0;
  globalThis.Date = class Date extends Wall {
    constructor(...given) {
      if (given.length === 0) super(Wall.now() + offset);
      else super(...given);
    }
    static now() {
      return Wall.now() + offset;
    }
  };
  setInterval(() => {
    offset = offsets[jumps++ % offsets.length];
  }, 100).unref();
`;

async function termsOf(cluster: Cluster): Promise<(number | undefined)[]> {
  return (await cluster.status()).nodes.map(({ state }) => state?.term);
}

const daysIn = (log: string): Set<string> => new Set(log.match(/\b20\d\d-\d\d-\d\d(?=T)/g));

/** Consensus does not depend on the wall clock (rule 31). Only the deadlines of keys do. */
describe('wall clocks', () => {
  test('rule 31: that jump back and forth by a day change nothing', async () => {
    const preload = join(temporaryDirectory(), 'jumping-clock.mjs');
    writeFileSync(preload, JUMPING_CLOCK);
    const fixture = await ownCluster({
      // A busy machine must cause no election. A jump of a day would exceed any timeout.
      electionTimeout: '60s',
      environment: { NODE_OPTIONS: `--import=${pathToFileURL(preload).href}`, LOG_LEVEL: 'debug' },
    });
    const { cluster } = fixture;
    const before = await termsOf(cluster);
    const load = await startLoad(fixture);
    await until('each process has logged on three days', () =>
      [...cluster.nodes, ...cluster.proxies].every((each) => daysIn(logOf(each)).size >= 3),
    );
    await untilMoreWrites(load);
    expect(await problemsOf(load, cluster)).toEqual(NO_PROBLEMS);
    expect(await termsOf(cluster)).toEqual(before);
  });

  test('that differ get a warning on a host that reaches only the proxy', async () => {
    const preload = join(temporaryDirectory(), 'slow-clock.mjs');
    writeFileSync(preload, 'const { now } = Date; Date.now = () => now() - 3_600_000;');
    const { cluster, relevo } = await idleCluster({});
    for (const node of cluster.nodes.filter(({ name }) => name === 'cy'))
      changeSettings(node, { NODE_OPTIONS: `--import=${pathToFileURL(preload).href}` });
    await cluster.startAll();
    await cluster.waitUntilReady();
    expect((await relevo('cluster')).err).toMatch(/warning: the clocks differ .* cy -36\d\d\b/);
    expect((await relevo('doctor')).out).toMatch(/warn {2}clocks: .* cy -36\d\d\b/);
    await cluster.kill('cy');
    await until('the warning ends', async () => (await relevo('cluster')).err === '');
  });
});

const TWO_PROXIES = { timers: 'shipped', proxies: 2 } as const;

type ProbeEvent = Record<string, unknown>;

/** Runs it as a process, until the test ends it. */
function startProbe(endpoints: readonly string[]) {
  const answered = spawnRelevo(['probe', '-o', 'ndjson', '--endpoints', endpoints.join()]);
  const { child } = answered;
  afterTest(() => child.kill('SIGKILL'));
  assert(child.stdout);
  const events: ProbeEvent[] = [];
  createInterface(child.stdout).on('line', (line) => events.push(JSON.parse(line) as ProbeEvent));
  const ended = answered.then(({ status, err }) => ({ status, err, summary: events.at(-1) }));
  const of = (name: string) => events.filter(({ event }) => event === name);
  return { child, of, ended };
}

async function probeBriefly(endpoint: string, ...flags: string[]) {
  const words = ['probe', '-o', 'ndjson', '--seconds', '1', '--endpoints', endpoint];
  const { status, out, err } = await relevo([...words, ...flags]);
  return { status, err, summary: JSON.parse(out.trimEnd().split('\n').at(-1) || '{}') as unknown };
}

const PROBE_OK = { status: 0, err: '', summary: { verdict: 'ok', failed: 0, keysLeft: null } };

const etcdVersion = EtcdCluster.installed();

/** `relevo probe` against real clusters. */
needs('etcd-server', etcdVersion !== null)('relevo probe with a real etcd', () => {
  // Only a real etcd has ids above 2^53 in its responses.
  test('it works through a proxy in front of etcd, with and without a login', async () => {
    const etcd = await EtcdCluster.start(temporaryDirectory(), etcdVersion ?? '', {
      placements: [null],
      flags: () => ['--bcrypt-cost=4'],
    });
    afterTest(() => etcd.stop());
    const port = await choosePort(0, 'random', new Set());
    const proxy = startService('proxy', temporaryDirectory(), {
      BACKEND: `etcd://${etcd.addresses.join()}`,
      BACKEND_USER: 'root:pw',
      PROXY_PORT: String(port),
      PROXY_HTTP_PORT: String(await choosePort(0, 'random', new Set([port]))),
    });
    afterTest(proxy.kill);
    const endpoint = `127.0.0.1:${port}`;
    await untilItAnswers(endpoint);
    const direct = await EtcdConnection.open(etcd.addresses[0] ?? '');
    afterTest(() => direct.close());
    const call = (method: string, request: object = {}): Promise<Buffer> => {
      const { path, requestSerialize } = definitionOf(method);
      return direct.call(path, requestSerialize(request));
    };
    expect(await probeBriefly(endpoint)).toMatchObject(PROBE_OK);
    const range = { key: Buffer.from('probe/'), rangeEnd: Buffer.from('probe0') };
    expect(RangeResponse.decode(await call('KV/Range', range)).count).toBe(0);
    await call('Auth/UserAdd', { name: 'root', password: 'pw' });
    await call('Auth/UserGrantRole', { user: 'root', role: 'root' });
    await call('Auth/AuthEnable');
    expect(await probeBriefly(endpoint, '--user', 'root:pw')).toMatchObject(PROBE_OK);
  });
});

describe('relevo probe', () => {
  test('when nobody reads its output, it removes its keys, and its exit code is still the verdict', async () => {
    const { cluster, connect } = await ownCluster(ONE_NODE);
    const client = await connect();
    const { child, of, ended } = startProbe([cluster.node('ada').address]);
    const untilWritten = () =>
      until('it has written', async () => (await client.range({ prefix: 'probe/' })).count > 0);
    await untilWritten();
    await client.delete({ prefix: 'probe/' });
    await until('it reports the loss', () => of('lost').length > 0);
    await untilWritten();
    child.stdout?.destroy();
    // It notices the closed pipe when it reports the next loss.
    await client.delete({ prefix: 'probe/' });
    expect(await ended).toMatchObject({ status: 1, err: '' });
    expect((await client.range({ prefix: 'probe/' })).count).toBe(0);
  });

  test('a user with few keys needs --prefix, with TLS too', async () => {
    const { cluster, connect } = await ownCluster({ nodes: 1, tls: true });
    const { auth } = await connect();
    await auth.addRole('app');
    await auth.permit('app', 'read-write', { prefix: 'app/' });
    await auth.addUser('ann', 'pw');
    await auth.grantRole('ann', 'app');
    await auth.enable('root-pw');
    const endpoint = cluster.endpoints.join();
    const flags = ['--user', 'ann:pw', '--tls-dir', cluster.tlsDirectory ?? ''];
    const refused = await probeBriefly(endpoint, ...flags);
    expect(refused.status).toBe(2);
    expect(refused.err).toContain('choose other keys with --prefix');
    expect(await probeBriefly(endpoint, ...flags, '--prefix', 'app/')).toMatchObject(PROBE_OK);
  });

  test('two probes, through proxies and directly at the nodes, both see the leader die', async () => {
    const { cluster, connect } = await sharedCluster(TWO_PROXIES);
    const nodes = cluster.nodes.map(({ port }) => `127.0.0.1:${port}`);
    const probes = [startProbe(cluster.endpoints), startProbe(nodes)];
    await until('both show the leader', () => probes.every(({ of }) => of('leader').length > 0));
    const leader = await leaderOf(cluster);
    await cluster.node(leader).process.kill();
    for (const [at, { child, of, ended }] of probes.entries()) {
      await until('it shows the failover', () => {
        const isDown = of('node-down').some(({ name }) => name === leader);
        return isDown && of('leader').at(-1)?.['name'] !== leader && of('pause').length > 0;
      });
      child.kill(at === 0 ? 'SIGINT' : 'SIGTERM');
      expect(await ended).toMatchObject(PROBE_OK);
    }
    expect((await (await connect()).range({ prefix: 'probe/' })).count).toBe(0);
  });
});

/** Acknowledged writes survive every kind of stop and crash. leader-killed.test.ts kills the leader. */
describe('with the shipped timers', () => {
  test('no node has a fixed election timeout', async () => {
    const { cluster } = await sharedCluster(TWO_PROXIES);
    const { nodes } = await cluster.status();
    expect(nodes.map(({ state }) => state?.timeout?.fixedMsMin)).toEqual([0, 0, 0]);
  });

  test('each node can be asked directly, and a follower forwards writes', async () => {
    const { cluster, connect, prefix } = await sharedCluster(TWO_PROXIES);
    const clients = await Promise.all(cluster.nodes.map(({ name }) => connect(name)));
    for (const [at, client] of clients.entries()) {
      await client.put(prefix, String(at));
      for (const other of clients) expect((await other.get(prefix))?.text).toBe(String(at));
    }
    expect(clients.map(({ peer }) => peer?.nodeId)).toEqual(cluster.nodes.map(({ id }) => id));
  });

  test('a follower is killed under load: nothing fails, and it answers reads when it is back', async () => {
    const fixture = await sharedCluster(TWO_PROXIES);
    const { cluster, connect } = fixture;
    const load = await startLoad(fixture);
    const [follower = ''] = await followersOf(cluster);
    await cluster.kill(follower);
    await untilMoreWrites(load);
    await load.stop();
    await (await connect()).put('missed', 'yes');
    await cluster.start(follower);
    expect(await readAtEachFollower(fixture, 'missed')).toEqual(['yes']);
    expect(await problemsOf(load, cluster)).toEqual(NO_PROBLEMS);
  });

  test('rule 31: the leader is frozen under load: nothing fails or is lost, and its old term is over', async () => {
    const fixture = await sharedCluster(TWO_PROXIES);
    const { cluster, connect, prefix } = fixture;
    const load = await startLoad(fixture);
    const leader = await leaderOf(cluster);
    const direct = await connect(leader);
    cluster.pause(leader);
    await untilMoreWrites(load);
    await (await connect()).put(`after ${prefix}`, 'new');
    // This read is waiting when the node resumes, and still believes that it leads.
    const read = direct.get(`after ${prefix}`);
    cluster.resume(leader);
    expect((await read)?.text).toBe('new');
    expect(await problemsOf(load, cluster)).toEqual(NO_PROBLEMS);
  });

  test('all nodes are killed at once under load: every acknowledged write is there afterwards', async () => {
    const fixture = await sharedCluster(TWO_PROXIES);
    const { cluster } = fixture;
    const load = await startLoad(fixture);
    await Promise.all(cluster.nodes.map(({ name }) => cluster.kill(name)));
    await Promise.all(cluster.nodes.map(({ name }) => cluster.start(name)));
    await untilMoreWrites(load);
    // Requests may fail, because a slow host may need longer for the start than they wait.
    expect({ ...(await problemsOf(load, cluster)), failures: [] }).toEqual(NO_PROBLEMS);
  });

  test('two proxies are killed in turn under load: the client continues through the other one', async () => {
    const fixture = await sharedCluster(TWO_PROXIES);
    const { cluster } = fixture;
    const load = await startLoad(fixture);
    for (const { name } of cluster.proxies) {
      await cluster.kill(name);
      await untilMoreWrites(load);
      await cluster.start(name);
      await untilLive(cluster, name);
    }
    expect(await problemsOf(load, cluster)).toEqual(NO_PROBLEMS);
  });
});

/** A busy host causes no election here, and an election takes longer than the proxy keeps a write in its queue. */
const SLOW_ELECTIONS = {
  electionTimeout: '1000-1500ms',
  environment: { QUEUE_TIMEOUT: '300ms' },
};

/** A write is acknowledged only after it is committed. */
describe('a put', () => {
  posixTest('is answered after its entry is committed and applied, never before', async () => {
    const { cluster, connect, prefix: key } = await sharedCluster(SLOW_ELECTIONS);
    const leader = await leaderOf(cluster);
    const followers = await followersOf(cluster);
    const client = await connect(leader);
    await client.put('before', '1');
    for (const name of followers) cluster.pause(name);

    let answered = false;
    const put = client.put(key, '1').then((written) => {
      answered = true;
      return written;
    });

    const log = join(cluster.node(leader).dataDirectory, segmentPath(1));
    await until("it is in the leader's log", () => readFileSync(log, 'utf8').includes(key));
    // The leader steps down because it gets no answers. Until then it could have acknowledged the write, and did not.
    await until('the leader has stepped down', async () => (await cluster.leader()) === null);
    const stale = await client.get(key, { consistency: 'stale' });
    expect({ stale, answered }).toEqual({ stale: null, answered: false });

    for (const name of followers) cluster.resume(name);
    const { revision } = await put;
    const { pair, revision: asOf } = await client.getWithMeta(key);
    expect(pair).toMatchObject({ text: '1', version: 1, modRevision: revision });
    expect(asOf).toBeGreaterThanOrEqual(revision);
  });
});

const NEVER = new AbortController().signal;

/** What the prompt of `npm start` reports when it ends a node, or starts it again. */
describe('the report', () => {
  test.each(['SIGKILL', 'SIGSTOP'] as const)(
    'after %s has the times of a slow takeover, and then the return of the old leader',
    async (how) => {
      const { cluster, connect } = await sharedCluster(SLOW_ELECTIONS);
      const leader = await leaderOf(cluster);
      const begunMs = Date.now();
      const report = await endNode(cluster, leader, how, connect);
      expect(report).toMatchObject({
        stopSignal: how,
        wasLeader: true,
        outcome: { kind: 'takeover' },
      });
      expect(describeEnd(report)).toMatch(/ elected .* test write acknowledged/);
      expect(describeEnd(report)).toMatch(/\nthat write .*in the proxy/);
      const takeover = report.outcome.kind === 'takeover' ? report.outcome : null;
      expect(takeover?.leader).not.toBe(leader);
      expect(takeover?.electedMs).toBeLessThanOrEqual(takeover?.firstWriteMs ?? 0);
      const won = new RegExp(
        `"time":"([^"]+)".*"event":"role".*"role":"leader","term":${takeover?.term ?? 0},`,
      ).exec(logOf(cluster.node(takeover?.leader ?? '')));
      const wonMs = Date.parse(won?.[1] ?? '') - begunMs;
      // The signal comes after the beginning, and both clocks are cut to milliseconds.
      expect(takeover?.electedMs).toBeLessThanOrEqual(wonMs + 2);

      const back = async (): Promise<void> => {
        if (how === 'SIGKILL') await cluster.start(leader);
        else cluster.resume(leader);
      };
      const comeback = await rejoin(cluster, leader, back, NEVER);
      expect(comeback).toMatchObject({ type: 'rejoined', role: 'follower', term: takeover?.term });
      expect(describeRejoin(leader, cluster, comeback)).toMatch(
        /is back after \d+ ms .*: follower/,
      );
    },
  );

  test('has only the end and the start of a node if the caller stops waiting', async () => {
    const { cluster, connect } = await sharedCluster(SLOW_ELECTIONS);
    const leader = await leaderOf(cluster);
    const { process } = cluster.node(leader);
    const interrupt = new AbortController();
    process.onExit(() => interrupt.abort());
    const report = await endNode(cluster, leader, 'SIGKILL', connect, interrupt.signal);
    expect(report).toMatchObject({ name: leader, wasLeader: true });
    expect(report.outcome).toEqual({
      kind: 'not-measured',
      problem: 'the measurement was stopped',
    });

    const comeback = await rejoin(cluster, leader, () => cluster.start(leader), interrupt.signal);
    expect(comeback.type).toBe('interrupted');
    expect(describeRejoin(leader, cluster, comeback)).toContain(`${leader} is still running`);
    expect(process.state).toBe('running');
  });

  test('says why a node has exited by itself: another one uses its data directory', async () => {
    const { cluster } = await sharedCluster(SLOW_ELECTIONS);
    const [name = '', other = ''] = await followersOf(cluster);
    await cluster.stop(name);
    const { dataDirectory } = cluster.node(other);
    afterTest(changeSettings(cluster.node(name), { DATA_DIR: dataDirectory }));
    const comeback = await rejoin(cluster, name, () => cluster.start(name), NEVER);
    expect(comeback.type).toBe('ended');
    expect(describeRejoin(name, cluster, comeback)).toContain(`${dataDirectory} is in use`);
  });

  test('names the other nodes to start if there is no majority', async () => {
    const { cluster } = await sharedCluster(SLOW_ELECTIONS);
    for (const { name } of cluster.nodes) await cluster.kill(name);
    const comeback = await rejoin(cluster, 'bob', () => cluster.start('bob'), NEVER);
    expect(comeback).toEqual({ type: 'no-majority', running: 1 });
    expect(describeRejoin('bob', cluster, comeback)).toContain('start ada, or start cy');
  });
});
