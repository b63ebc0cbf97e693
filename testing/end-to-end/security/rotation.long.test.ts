/**
 * Replaces the certificates and then their authorities under load, one process at a time. No request may fail.
 * The old files of a host then have no power. The last test shows what they can do until then.
 */
import { Cluster } from '../../../tools/cluster/index.js';
import { Relevo } from '../../../services/client/index.js';
import { CertificateDirectory } from '../../../runtime/tls/authority/index.js';
import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect as connectHttp2, type ClientHttp2Session } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { promisify } from 'node:util';
import { cleanUp, cleanups, linkTo } from '../../../runtime/rpc/peer/testing/loopback.js';
import { PROGRAM } from '../../../core/session/versions.js';
import type { Identity } from '../../../core/storage/index.js';
import { CLUSTER_SERVER_NAME } from '../../../runtime/tls/index.js';
import {
  DAY_MS,
  identityIn,
  issuedIn,
  read,
  TERMS,
} from '../../../runtime/tls/testing/certificates.js';
import { portsOfCluster, until } from '../temporary.js';

/** Identities of ada, bob, cy and the proxy. A node loads server.pem twice: for clients, and for proxies. */
const EXPECTED = [4, 4, 4, 2];

const NAMES = ['ada', 'bob', 'cy', 'proxy'];
const COMMAND = join(import.meta.dirname, '../../../services/client/bin/relevo.js');
const run = promisify(execFile);

let directory = '';
let cluster: Cluster;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'relevo-rotation-'));
  cluster = await Cluster.start({ dataDirectory: directory, ports: portsOfCluster(), tls: true });
});

afterAll(async () => {
  cleanUp();
  await cluster.stopAll();
  rmSync(directory, { recursive: true, force: true });
});

/** The serial number of the certificate that a process now shows to new connections. */
function shownBy(port: number): Promise<string> {
  const { certificate: cert, key } = issuedIn(join(directory, 'tls/clients/prompt/client'));
  const ca = read(join(directory, 'tls/authorities/client-ca.pem'));
  return new Promise((resolve, reject) => {
    const options = { port, host: '127.0.0.1', ca, cert, key, ALPNProtocols: ['h2'] };
    const socket = connect(options, () => {
      resolve(socket.getPeerX509Certificate()?.serialNumber ?? '');
      socket.destroy();
    });
    socket.once('error', reject);
  });
}

const written = (path: string): string =>
  new X509Certificate(read(join(directory, 'tls', path))).serialNumber;

/** How many certificates each process has loaded since its start. */
const renewed = (): number[] =>
  NAMES.map(
    (name) =>
      readFileSync(join(cluster.logDirectory, `${name}.log`), 'utf8').split('certificate renewed')
        .length - 1,
  );

async function untilRenewed(since: readonly number[]): Promise<void> {
  const wanted = since.map((count, at) => count + (EXPECTED[at] ?? 0));
  await until('all certificates are renewed', () =>
    renewed().every((count, at) => count >= (wanted[at] ?? 0)),
  );
  expect(renewed()).toEqual(wanted);
}

/** Callers that put continuously. `end` returns the number of puts, and rejects if one failed. */
function load(relevo: Relevo): { end(): Promise<number> } {
  let puts = 0;
  let running = true;
  const callers = Array.from({ length: 20 }, async (_, caller) => {
    for (let n = 0; running; n++) {
      await relevo.put(`key-${caller}-${n % 50}`, String(n));
      puts += 1;
      await sleep(40);
    }
  });
  return {
    end: async () => {
      running = false;
      await Promise.all(callers);
      return puts;
    },
  };
}

test('all certificates are renewed under load: no request fails, new connections see the new ones', async () => {
  const relevo = await cluster.connect();
  const callers = load(relevo);

  const old = written('nodes/bob/server.pem');
  const terms = { ...TERMS, now: Date.now(), days: 88, renewDays: 100 };
  const folder = new CertificateDirectory(join(directory, 'tls'), terms);
  const done = await folder.ensure(folder.listProcesses());
  expect(done.filter((each) => each.done === 'renewed')).toHaveLength(12);
  for (const each of done.slice(2)) expect(each.expiresAt).toBeLessThan(Date.now() + 89 * DAY_MS);
  expect(written('nodes/bob/server.pem')).not.toBe(old);

  await untilRenewed([0, 0, 0, 0]);

  const bob = cluster.node('bob');
  expect(await shownBy(bob.port)).toBe(written('nodes/bob/server.pem'));
  expect(await shownBy(cluster.proxies[0]?.port ?? 0)).toBe(written('proxies/proxy/server.pem'));

  // New outgoing connections use the new certificates too: those of a restarted node, and of a new client.
  await cluster.kill('bob');
  await cluster.start('bob');
  await cluster.waitUntilReady();
  const other = await cluster.connect();
  expect(await other.get('key-0-0')).not.toBeNull();
  expect(await callers.end()).toBeGreaterThan(500);
  await other.close();
  await relevo.close();
});

/** `relevo certs`, on the cluster's own folder. */
const rotate = (step: string): Promise<{ stdout: string }> =>
  run(process.execPath, [COMMAND, 'certs', join(directory, 'tls'), '--rotate-authority', step]);

/** Connects with each certificate of a node and of a proxy, to each port that takes it. Returns the accepted connections. */
async function connectAsThief(stolen: string): Promise<ClientHttp2Session[]> {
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

test('both authorities are replaced under load in three steps: no request fails, and the old ones are no longer trusted', async () => {
  const before = join(directory, 'before');
  cpSync(join(directory, 'tls/clients/prompt'), before, { recursive: true });
  const stolen = join(directory, 'stolen');
  cpSync(join(directory, 'tls'), stolen, { recursive: true });
  const relevo = await cluster.connect();
  const callers = load(relevo);
  await expect(rotate('issue')).rejects.toThrow(/--rotate-authority trust` first/);

  for (const step of ['trust', 'issue', 'drop']) {
    const since = renewed();
    if (step === 'trust') await expect(rotate('drop')).resolves.toBeDefined();
    if (step === 'issue')
      await expect(rotate('drop')).rejects.toThrow(/--rotate-authority issue` first/);
    const thief = await connectAsThief(stolen);
    expect(thief).toHaveLength(5);
    const { stdout } = await rotate(step);
    expect(stdout).toMatch(/copy each directory to its host/);
    await untilRenewed(since);
    const countOpen = (): number => thief.filter(({ destroyed }) => !destroyed).length;
    if (step === 'drop') await until('the thief is disconnected', () => countOpen() === 0);
    else expect(countOpen()).toBe(5);
    // A restarted node and a new client are accepted, and reach the others.
    await cluster.stop('bob');
    await cluster.start('bob');
    await cluster.waitUntilReady();
    const other = await cluster.connect();
    expect(await other.get('key-0-0')).not.toBeNull();
    await other.close();
    // Until the last step, a client with the old files is accepted too.
    if (step === 'drop') continue;
    const late = await Relevo.connect(cluster.endpoints, { tls: { directory: before } });
    expect(await late.get('key-0-0')).not.toBeNull();
    await late.close();
    if (step === 'trust')
      cpSync(join(directory, 'tls/clients/prompt/client-ca.pem'), join(before, 'client-ca.pem'));
  }

  expect(await connectAsThief(stolen)).toHaveLength(0);
  const late = Relevo.connect(cluster.endpoints, { tls: { directory: before }, timeoutMs: 2_000 });
  await expect(late.then((client) => client.get('key-0-0'))).rejects.toThrow(
    /requires TLS and a certificate that it trusts/,
  );
  const log = readFileSync(join(cluster.logDirectory, 'proxy.log'), 'utf8');
  expect(log).toMatch(/this port does not trust the authority of the client's certificate/);
  expect(await callers.end()).toBeGreaterThan(500);
  await relevo.close();
}, 120_000);

test('a member that lies exhausts the term, and `recover` brings the cluster back', async () => {
  const [ada, cy] = [cluster.node('ada'), cluster.node('cy')];
  await cluster.stop('cy');
  const file = JSON.parse(read(join(cy.dataDirectory, 'identity.json'))) as { identity: Identity };
  const identity = identityIn(join(directory, 'tls/nodes/cy'), 'peerClient');
  cleanups.push(() => identity.close());
  const greeting = { ...file.identity, toNodeId: ada.id, formatMax: PROGRAM.formatMax };
  const { link, first } = linkTo(`127.0.0.1:${ada.peerPort}`, greeting, { identity });
  await first('connected');
  const heartbeat = { $case: 'heartbeatRequest', value: { commitIndex: 0, round: 0 } } as const;
  link.send({ term: 2 ** 52, kind: heartbeat });
  const voteFile = join(ada.dataDirectory, 'vote.json');
  await until('the term is exhausted', () => read(voteFile).includes(`"term":${2 ** 52}`));
  link.close();
  await Promise.all(['ada', 'bob', 'proxy'].map((name) => cluster.kill(name)));

  await run(process.execPath, [COMMAND, 'recover', ada.dataDirectory, '--new-cluster']);
  await Promise.all([cluster.start('ada'), cluster.start('proxy')]);
  const relevo = await cluster.connect();
  await relevo.put('after', 'recovery');
  expect(await relevo.get('key-0-0')).not.toBeNull();
  expect(read(voteFile)).toMatch(/"term":\d,/);
  await relevo.close();
});
