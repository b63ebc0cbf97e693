/** Certificates at real processes: the users that they name, their renewal, and those of an operator. */
import { X509Certificate } from 'node:crypto';
import { cpSync, mkdirSync } from 'node:fs';
import { connect as connectHttp2, type ClientHttp2Session } from 'node:http2';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { execa } from 'execa';
import type { Identity } from '#core/storage/index.js';
import { AdminClient } from '#proto/generated/relevo/v1/admin.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { dialEnvelopeStream, PeerKind } from '#runtime/rpc/envelope/index.js';
import { GREETING } from '#runtime/rpc/envelope/testing/loopback.js';
import { cleanUp, linkTo } from '#runtime/rpc/peer/testing/loopback.js';
import { clientTlsOptions } from '#runtime/rpc/transport/client-tls.js';
import { openClient } from '#runtime/rpc/transport/open-client.js';
import { CertificateDirectory } from '#runtime/tls/authority/index.js';
import { clientProfile, CLUSTER_SERVER_NAME, type TlsIdentity } from '#runtime/tls/index.js';
import { DAY_MS, identityIn, issuedIn, read, TERMS } from '#runtime/tls/testing/certificates.js';
import { fixedIdentity } from '#runtime/tls/testing/handshake.js';
import { hasOpenssl, LOOPBACK, OpensslFolder } from '#runtime/tls/testing/openssl.js';
import { Relevo } from '#library/index.js';
import type { Cluster } from '#tools/cluster/index.js';
import { KVClient, RangeRequest } from '../../generated/etcd/rpc.js';
import { needs } from '../../jest/needs.js';
import { fullSizeTest, sized } from '../../jest/size.js';
import {
  afterTest,
  outputOf,
  ownCluster,
  relevo as command,
  until,
  type Fixture,
} from '../fixture.js';
import { changeSettings, logOf, pageOf } from '../processes.js';
import { runService, startService, type Environment, type Running } from '../service.js';
import { portsOfCluster } from '../temporary.js';
import {
  certificateOf,
  ownClusterWithUsers,
  READER,
  ROOT,
  WITH_TLS_AND_USERS,
} from './clusters.js';
import {
  all,
  DASHBOARD_TOKEN,
  MAY_NOT,
  MAY_READ,
  OTHER,
  OWN,
  tried,
  type Caller,
} from './ways-in.js';

async function callerFor(
  { cluster, connect }: Fixture,
  name: string,
  login?: { name: string; password: string },
) {
  const directory = await certificateOf(cluster, name);
  const options = { tls: { directory }, ...(login && { user: login }) };
  const [proxy, node] = [
    await connect(undefined, options),
    await connect(cluster.nodes[1]?.name, options),
  ];
  const identity = identityIn(directory, 'client');
  afterTest(() => identity.close());
  const addresses = {
    proxy: cluster.endpoints[0] ?? '',
    node: cluster.nodes[0]?.address ?? '',
    dashboard: 0,
  };
  const caller: Caller = {
    name,
    password: '',
    token: proxy.token,
    identity,
    proxy,
    node,
    addresses,
  };
  return caller;
}

/** Reads a key that only root may read, and claims in the metadata to be root. */
async function readAsRoot({ identity, addresses: { proxy } }: Caller): Promise<string> {
  const client = openClient(KVClient, proxy, clientTlsOptions(identity, proxy));
  const request = { ...RangeRequest.decode(new Uint8Array()), key: Buffer.from(OTHER) };
  const details = await new Promise<string>((resolve) => {
    client.range(request, metadataOf({ certificate: 'root', address: '10.0.0.1' }), (error) =>
      resolve(error?.details ?? 'done'),
    );
  });
  client.close();
  return details;
}

/** A client whose certificate has the name of a user needs no password, and can't be anybody else. */
describe('certificates of users', () => {
  test('the name in a certificate identifies a user, on every access path', async () => {
    const fixture = await ownClusterWithUsers(WITH_TLS_AND_USERS);
    // There is no user of this name.
    const stranger = await callerFor(fixture, 'prompt');
    expect(await tried({ ...MAY_READ, ...MAY_NOT }, stranger)).toEqual(
      all({ ...MAY_READ, ...MAY_NOT }, 'refused'),
    );
    expect(await readAsRoot(stranger)).toBe('etcdserver: user name is empty');
    const reader = await callerFor(fixture, READER.name);
    expect(await tried(MAY_READ, reader)).toEqual(all(MAY_READ, 'done'));
    expect(await tried(MAY_NOT, reader)).toEqual(all(MAY_NOT, 'refused'));
    expect(await readAsRoot(reader)).toBe('etcdserver: permission denied');
    const root = await callerFor(fixture, 'root');
    expect(await tried(MAY_NOT, root)).toEqual(all(MAY_NOT, 'done'));

    // A client that logs in has only the rights of that login.
    const both = await callerFor(fixture, 'root', READER);
    expect(await tried(MAY_NOT, both)).toEqual(all(MAY_NOT, 'refused'));
  });
});

/** Identities of ada, bob, cy and the proxy. A node loads server.pem twice: for clients, and for proxies. */
const IDENTITIES = [4, 4, 4, 2];

const PROCESSES = ['ada', 'bob', 'cy', 'proxy'];
const inTls = ({ dataDirectory }: Cluster, path = ''): string => join(dataDirectory, 'tls', path);

/** The serial number of the certificate that a process now shows to new connections. */
function shownBy(cluster: Cluster, port: number): Promise<string> {
  const { certificate: cert, key } = issuedIn(inTls(cluster, 'clients/prompt/client'));
  const ca = read(inTls(cluster, 'clients/prompt/client-ca.pem'));
  return new Promise((resolve, reject) => {
    const options = { port, host: '127.0.0.1', ca, cert, key, ALPNProtocols: ['h2'] };
    const socket = connectTls(options, () => {
      resolve(socket.getPeerX509Certificate()?.serialNumber ?? '');
      socket.destroy();
    });
    socket.once('error', reject);
  });
}

const written = (cluster: Cluster, path: string): string =>
  new X509Certificate(read(inTls(cluster, path))).serialNumber;

/** How many certificates each process has loaded since its start. */
const renewed = (cluster: Cluster): number[] =>
  PROCESSES.map(
    (name) =>
      read(join(cluster.logDirectory, `${name}.log`)).split('certificate renewed').length - 1,
  );

async function untilRenewed(cluster: Cluster, since: readonly number[]): Promise<void> {
  const wanted = since.map((count, at) => count + (IDENTITIES[at] ?? 0));
  await until('all certificates are renewed', () =>
    renewed(cluster).every((count, at) => count >= (wanted[at] ?? 0)),
  );
  expect(renewed(cluster)).toEqual(wanted);
}

/** Callers that put continuously. `end` waits for some more puts, and rejects if any has failed. */
function load(relevo: Relevo): { end(): Promise<void> } {
  let puts = 0;
  let running = true;
  const callers = Promise.all(
    Array.from({ length: sized(6) }, async (_, caller) => {
      for (let n = 0; running; n++) {
        await relevo.put(`key-${caller}-${n % 50}`, String(n));
        puts += 1;
        await sleep(100);
      }
    }),
  );
  // If the test fails before `end`, its client closes under the callers.
  callers.catch(() => undefined);
  return {
    end: async () => {
      const wanted = puts + 10;
      await Promise.race([callers, until('the puts go on', () => puts >= wanted)]);
      running = false;
      await callers;
    },
  };
}

/**
 * Connects with each certificate of a node and of a proxy, to each port that takes it.
 * Returns the accepted connections.
 */
async function connectAsThief(cluster: Cluster, stolen: string): Promise<ClientHttp2Session[]> {
  const { port, peerPort } = cluster.node('ada');
  const ways = [
    ['nodes/cy/peer', peerPort, CLUSTER_SERVER_NAME],
    ['nodes/cy/client', port, CLUSTER_SERVER_NAME],
    ['nodes/cy/client', port, 'localhost'],
    ['nodes/cy/client', cluster.proxies[0]?.port, 'localhost'],
    ['proxies/proxy/client', port, CLUSTER_SERVER_NAME],
  ] as const;
  const sessions = ways.map(([path, to, servername]) => {
    const { certificate: cert, key } = issuedIn(join(stolen, path));
    const options = { cert, key, servername, rejectUnauthorized: false };
    const session = connectHttp2(`https://127.0.0.1:${to}`, options).on('error', () => undefined);
    return new Promise<ClientHttp2Session[]>((resolve) => {
      session.once('close', () => resolve([]));
      session.once('connect', () => session.ping((error) => resolve(error ? [] : [session])));
    });
  });
  return (await Promise.all(sessions)).flat();
}

/**
 * Replaces all certificates and their authorities under load. No request may fail.
 * The old files of a host then have no power. The test of the lying member shows what they can do until then.
 */
describe('the rotation of certificates', () => {
  // In CI, authority-rotation.long has the three steps.
  fullSizeTest(
    'both authorities are replaced under load in three steps: no request fails, and the old ones are no longer trusted',
    async () => {
      const { cluster, connect, directory } = await ownClusterWithUsers(WITH_TLS_AND_USERS);
      const asRoot = { tls: { directory: await certificateOf(cluster, 'root') } };
      const rotate = (step: string) =>
        outputOf(command(['certs', inTls(cluster), '--rotate-authority', step]));
      const before = join(directory, 'before');
      cpSync(asRoot.tls.directory, before, { recursive: true });
      const stolen = join(directory, 'stolen');
      cpSync(inTls(cluster), stolen, { recursive: true });
      const callers = load(await connect(undefined, asRoot));
      await expect(rotate('issue')).rejects.toThrow(/--rotate-authority trust` first/);

      for (const step of ['trust', 'issue', 'drop']) {
        const since = renewed(cluster);
        if (step === 'trust') await expect(rotate('drop')).resolves.toBeDefined();
        if (step === 'issue')
          await expect(rotate('drop')).rejects.toThrow(/--rotate-authority issue` first/);
        const old = written(cluster, 'nodes/bob/server.pem');
        const thief = await connectAsThief(cluster, stolen);
        expect(thief).toHaveLength(5);
        expect(await rotate(step)).toMatch(/copy each directory to its host/);
        await untilRenewed(cluster, since);
        if (step === 'issue') expect(written(cluster, 'nodes/bob/server.pem')).not.toBe(old);
        expect(await shownBy(cluster, cluster.node('bob').port)).toBe(
          written(cluster, 'nodes/bob/server.pem'),
        );
        expect(await shownBy(cluster, cluster.proxies[0]?.port ?? 0)).toBe(
          written(cluster, 'proxies/proxy/server.pem'),
        );
        const countOpen = (): number => thief.filter(({ destroyed }) => !destroyed).length;
        if (step === 'drop') await until('the thief is disconnected', () => countOpen() === 0);
        else expect(countOpen()).toBe(5);
        // A restarted node and a new client are accepted, and reach the others.
        await cluster.stop('bob');
        await cluster.start('bob');
        await cluster.waitUntilReady();
        expect(await (await connect(undefined, asRoot)).get(OWN)).not.toBeNull();
        // Until the last step, a client with the old files is accepted too.
        if (step === 'drop') continue;
        const late = await Relevo.connect(cluster.endpoints, { tls: { directory: before } });
        expect(await late.get(OWN)).not.toBeNull();
        await late.close();
        if (step === 'trust')
          cpSync(inTls(cluster, 'clients/root/client-ca.pem'), join(before, 'client-ca.pem'));
      }

      expect(await connectAsThief(cluster, stolen)).toHaveLength(0);
      const late = Relevo.connect(cluster.endpoints, {
        tls: { directory: before },
        timeoutMs: 2_000,
      });
      await expect(late.then((client) => client.get(OWN))).rejects.toThrow(
        /requires TLS and a certificate that it trusts/,
      );
      const log = read(join(cluster.logDirectory, 'proxy.log'));
      expect(log).toMatch(/this port does not trust the authority of the client's certificate/);
      await callers.end();
    },
  );

  test('a member that lies exhausts the term, and `recover` brings the cluster back', async () => {
    const { cluster, connect } = await ownClusterWithUsers(WITH_TLS_AND_USERS);
    const [ada, cy] = [cluster.node('ada'), cluster.node('cy')];
    await cluster.stop('cy');
    const file = JSON.parse(read(join(cy.dataDirectory, 'identity.json'))) as {
      identity: Identity;
    };
    const identity = identityIn(inTls(cluster, 'nodes/cy'), 'peerClient');
    afterTest(() => identity.close());
    afterTest(cleanUp);
    const greeting = { ...file.identity, toNodeId: ada.id };
    const { link, first } = linkTo(`127.0.0.1:${ada.peerPort}`, greeting, { identity });
    await first('connected');
    const heartbeat = { $case: 'heartbeatRequest', value: { commitIndex: 0, round: 0 } } as const;
    link.send({ term: 2 ** 52, kind: heartbeat });
    const voteFile = join(ada.dataDirectory, 'vote.json');
    await until('the term is exhausted', () => read(voteFile).includes(`"term":${2 ** 52}`));
    link.close();
    await Promise.all(['ada', 'bob', 'proxy'].map((name) => cluster.kill(name)));

    await outputOf(command(['recover', ada.dataDirectory, '--new-cluster']));
    // A single node needs no long timeout against needless elections.
    changeSettings(ada, { ELECTION_TIMEOUT: '1000-1500ms' });
    await Promise.all([cluster.start('ada'), cluster.start('proxy')]);
    const relevo = await connect(undefined, { user: ROOT });
    await relevo.put('after', 'recovery');
    expect(await relevo.get(OWN)).not.toBeNull();
    expect(read(voteFile)).toMatch(/"term":\d,/);
  });
});

/** Certificates near their end warn wherever an operator looks, until they are renewed. */
test('certificates announce their end, and the advice ends the warning', async () => {
  const { cluster, relevo, directory, environment } = await ownCluster({
    nodes: 2,
    tls: true,
    environment: { DASHBOARD_TOKEN },
  });
  expect((await relevo('cluster')).err).toBe('');
  const folder = join(cluster.dataDirectory, 'tls');
  const aged = new CertificateDirectory(folder, {
    ...TERMS,
    days: 365,
    renewDays: 1_000,
    now: Date.now() - 355 * DAY_MS,
  });
  await aged.ensure(aged.listProcesses());
  const warning = 'expires in 9 days; to renew, run `relevo certs DIR --days 365`';

  for (const service of [...cluster.nodes, ...cluster.proxies]) {
    await until(`${service.name} warns`, () => logOf(service).includes(warning));
    const metrics = await pageOf(service, '/metrics');
    const [, seconds] =
      /^relevo_certificate_warning_timestamp_seconds\S+ (\S+)/m.exec(metrics) ?? [];
    expect((Date.now() - Number(seconds) * 1_000) / DAY_MS).toBeCloseTo(20, 1);
  }
  await until('the command warns of all', async () =>
    (await relevo('cluster')).err.includes(`ada, bob, proxy, this client ${warning}`),
  );
  const { out } = await relevo('doctor');
  expect(out).toContain('warn  client certificate: valid for 9 days; to renew');
  expect(out).toContain(`ada, bob, proxy ${warning}`);
  const state = await fetch(`http://127.0.0.1:${cluster.proxies[0]?.httpPort}/api/state`, {
    headers: { authorization: `Bearer ${DASHBOARD_TOKEN}` },
  });
  expect(await state.text()).toContain('"holders":["ada","bob","proxy"]');

  const interrupt = new AbortController();
  afterTest(() => interrupt.abort());
  let log = '';
  const archiver = command(['archive', 'run', join(directory, 'archive')], {
    environment,
    signal: interrupt.signal,
    onStderr: (text) => (log += text),
  });
  await until('the archiver warns', () => log.includes(`the archiver ${warning}`));
  interrupt.abort();
  await archiver;

  // The last report of a dead node must not keep the warning alive.
  await cluster.kill('bob');
  expect((await command(['certs', folder, '--days', '365'])).status).toBe(0);
  await until('the warning ends', async () => {
    const answer = await relevo('cluster');
    return answer.out.includes('ada') && !answer.err.includes('certificate');
  });
});

/** Real processes with certificates as kubeadm makes them for etcd: one authority for all, and only names. */
describe("an operator's certificates", () => {
  const NAMES = ['ada', 'bob'];
  const START_MS = 120_000;
  const files = new OpensslFolder();
  /** The first port of the cluster. */
  let first = 0;
  const address = (offset: number): string => `127.0.0.1:${first + offset}`;
  /** Offsets from the first port. */
  const [NODE, PEER, PROXY] = [0, 10, 30];
  const running: Running[] = [];

  function settingsOf(name: string): Environment {
    const [certificate, key] = [files.path(`${name}.crt`), files.path(`${name}.key`)];
    return {
      NODES: NAMES.map((_each, at) => `${at + 1}=${address(at)}/${first + PEER + at}`).join(','),
      CERT_FILE: certificate,
      KEY_FILE: key,
      TRUSTED_CA_FILE: files.path('ca.crt'),
      CLIENT_CERT_AUTH: 'optional',
      PEER_CERT_FILE: certificate,
      PEER_KEY_FILE: key,
      PEER_TRUSTED_CA_FILE: files.path('ca.crt'),
      PEER_CERT_ALLOWED_CN: NAMES.join(','),
      PROXY_CERT_ALLOWED_CN: 'proxy',
    };
  }

  function start(service: 'follower' | 'proxy', name: string, more: Environment): void {
    mkdirSync(files.path(name));
    running.push(startService(service, files.path(name), { ...settingsOf(name), ...more }));
  }

  const flagsOf = (name: string | null): string[] => [
    ...['--cacert', files.path('ca.crt')],
    ...(name === null
      ? []
      : ['--cert', files.path(`${name}.crt`), '--key', files.path(`${name}.key`)]),
  ];

  const relevo = (name: string | null, ...words: string[]) =>
    command(['--endpoints', address(PROXY), '--timeout', '60s', ...flagsOf(name), ...words]);

  async function startAll(): Promise<void> {
    ({ first } = portsOfCluster());
    files.issue('ca', { isAuthority: true });
    for (const name of [...NAMES, 'proxy']) files.issue(name, { by: 'ca', names: LOOPBACK });
    files.issue('root', { by: 'ca', usage: 'clientAuth' });
    files.issue('app', { by: 'ca', names: `${LOOPBACK},URI:relevo:proxy,URI:relevo:node:2` });
    for (const [at, name] of NAMES.entries()) {
      start('follower', name, { NODE_ID: String(at + 1), HTTP_PORT: String(first + 20 + at) });
    }
    start('proxy', 'proxy', {
      PROXY_PORT: String(first + PROXY),
      PROXY_HTTP_PORT: String(first + 31),
    });
    await until(
      'the proxy listens',
      () => running.every(({ output }) => output().includes('listening')),
      START_MS,
    );
    const results = [
      await relevo(null, 'set', 'a', 'secret'),
      await relevo(null, 'auth', 'enable', 'pw'),
    ];
    for (const result of results) expect(result).toMatchObject({ status: 0, err: '' });
  }

  /** `asService`: it asks for the certificates of the cluster, as a proxy does. */
  function identityOf(name: string | null, asService: boolean): TlsIdentity {
    const profile = clientProfile({
      authority: files.path('ca.crt'),
      certificate: name && files.path(`${name}.crt`),
      key: name && files.path(`${name}.key`),
    });
    return fixedIdentity(asService ? { ...profile, trust: { kind: 'authority' } } : profile);
  }

  /** Greets as a proxy. */
  function greet(port: number, identity: TlsIdentity): Promise<string> {
    const greeting = { ...GREETING, kind: PeerKind.PEER_KIND_PROXY, clusterId: '' };
    return new Promise((resolve) => {
      const dial = dialEnvelopeStream(
        address(port),
        greeting,
        {
          connected: () => {
            resolve('accepted');
            dial.close();
          },
          lost: ({ message }) => resolve(message),
          state: () => undefined,
          replies: () => undefined,
        },
        { identity },
      );
    });
  }

  /** Asks for something that only root may see, and names root as the caller. */
  function askAsRoot(identity: TlsIdentity): Promise<string> {
    const client = openClient(
      AdminClient,
      address(NODE),
      clientTlsOptions(identity, address(NODE)),
    );
    return new Promise((resolve) => {
      client.hashKeys({ node: 1, revision: 1 }, metadataOf({ certificate: 'root' }), (error) => {
        client.close();
        resolve(error === null ? 'done' : 'refused');
      });
    });
  }

  afterAll(async () => {
    await Promise.all(running.map(({ stop }) => stop()));
    files.remove();
  });

  needs('OpenSSL 3', hasOpenssl())('in a cluster', () => {
    beforeAll(startAll, 2 * START_MS);

    test('a node with one authority for all does not start without the names', async () => {
      const names = { PEER_CERT_ALLOWED_CN: '', PROXY_CERT_ALLOWED_CN: '' };
      const { status, output } = await runService('follower', {
        ...settingsOf('ada'),
        ...names,
        NODE_ID: '1',
      });
      expect(status).toBeGreaterThan(0);
      expect(output).toMatch(/a client could act as a node.*PEER_CERT_ALLOWED_CN/);
    });

    test('the certificate or a login names the user', async () => {
      expect((await relevo('root', 'get', 'a')).out).toContain('secret');
      expect((await relevo(null, '--user', 'root:pw', 'get', 'a')).out).toContain('secret');
      for (const name of ['app', 'proxy', null]) {
        expect(await relevo(name, 'get', 'a')).toMatchObject({
          out: '',
          err: expect.stringMatching(/user|log in/) as string,
        });
      }
    });

    test('a listed proxy may name any user', async () => {
      expect(await greet(NODE, identityOf('proxy', true))).toBe('accepted');
      expect(await askAsRoot(identityOf('proxy', true))).toBe('done');
    });

    test.each(['app', null])(
      'the client %s is no proxy, and passes no gate of the cluster',
      async (name) => {
        expect(await greet(NODE, identityOf(name, false))).toMatch(/cannot be a proxy/);
        for (const port of [NODE, PEER]) {
          expect(await greet(port, identityOf(name, true))).toMatch(
            /not that of a proxy or node|has no certificate/,
          );
        }
        for (const asService of [false, true])
          expect(await askAsRoot(identityOf(name, asService))).toBe('refused');
      },
    );

    test('curl works in HTTP/2, as the user of its certificate', async () => {
      const curl = async (
        name: string | null,
        path: string,
        ...more: string[]
      ): Promise<string> => {
        const all = [
          '-sS',
          '-w',
          ' %{http_version} %{http_code}',
          ...flagsOf(name),
          ...more,
          `https://${address(PROXY)}${path}`,
        ];
        return (await execa('curl', all)).stdout;
      };
      expect(await curl(null, '/health')).toMatch(/"health":"true".* 2 200$/s);
      expect(await curl(null, '/health', '--tls-max', '1.2')).toMatch(/ 2 200$/);
      expect(await curl('root', '/v3/kv/range', '-d', '{"key":"YQ=="}')).toMatch(
        /c2VjcmV0.* 2 200$/s,
      );
      expect(await curl(null, '/v3/kv/range', '-d', '{"key":"YQ=="}')).toMatch(/ 2 400$/);
    });

    test('doctor reads the same settings', async () => {
      const { out } = await command(['doctor', '--as', 'proxy'], {
        directory: files.path('proxy'),
      });
      expect(out).toMatch(/server certificate.*valid for/);
      expect(out).toMatch(/2 of 2 voters/);
    });
  });
});
