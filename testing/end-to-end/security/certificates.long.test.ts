/**
 * Replaces all certificates and their authorities under load. No request may fail.
 * The old files of a host then have no power. The last test shows what they can do until then.
 */
import { X509Certificate } from 'node:crypto';
import { cpSync } from 'node:fs';
import { connect as connectHttp2, type ClientHttp2Session } from 'node:http2';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import type { Identity } from '#core/storage/index.js';
import { cleanUp, linkTo } from '#runtime/rpc/peer/testing/loopback.js';
import { CLUSTER_SERVER_NAME } from '#runtime/tls/index.js';
import { identityIn, issuedIn, read } from '#runtime/tls/testing/certificates.js';
import { Relevo } from '#services/client/index.js';
import type { Cluster } from '#tools/cluster/index.js';
import { sized } from '../../jest/size.js';
import { afterTest, outputOf, relevo as command, sharedCluster, until } from '../fixture.js';
import { changeSettings } from '../processes.js';
import { certificateOf, ROOT, WITH_TLS_AND_USERS } from './clusters.js';
import { OWN } from './ways-in.js';

/** Identities of ada, bob, cy and the proxy. A node loads server.pem twice: for clients, and for proxies. */
const EXPECTED = [4, 4, 4, 2];

const NAMES = ['ada', 'bob', 'cy', 'proxy'];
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
  NAMES.map(
    (name) =>
      read(join(cluster.logDirectory, `${name}.log`)).split('certificate renewed').length - 1,
  );

async function untilRenewed(cluster: Cluster, since: readonly number[]): Promise<void> {
  const wanted = since.map((count, at) => count + (EXPECTED[at] ?? 0));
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

describe('the rotation of certificates', () => {
  test('both authorities are replaced under load in three steps: no request fails, and the old ones are no longer trusted', async () => {
    const { cluster, connect, directory } = await sharedCluster(WITH_TLS_AND_USERS);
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
  });

  // It leaves only one node, so it is the last test of this cluster.
  test('a member that lies exhausts the term, and `recover` brings the cluster back', async () => {
    const { cluster, connect } = await sharedCluster(WITH_TLS_AND_USERS);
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
