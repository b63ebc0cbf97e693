/** Proxies in front of an etcd with users, while processes die, connections break or logins take long. */
import { once } from 'node:events';
import * as http2 from 'node:http2';
import type { AddressInfo } from 'node:net';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { METHODS } from '#core/api/methods.js';
import { RelevoError, type Relevo } from '#library/index.js';
import { Random } from '#simulator/cluster/random.js';
import { fill, type User } from '../attacker/checks/contents.js';
import { HonestClient } from '../attacker/checks/honest-client.js';
import { Secrets } from '../attacker/checks/secrets.js';
import { Schema } from '../attacker/inputs/schema.js';
import {
  backendAt,
  ETCD_VERSION,
  needsEtcd,
  openRelay,
  ownEtcd,
  proxyBefore,
  ROOT,
  spawnProxy,
} from '../end-to-end/etcd-fixture.js';
import { afterTest, until } from '../end-to-end/fixture.js';
import { REPOSITORY } from '../fault-injection/repository.js';
import { SEED } from '../jest/seed.js';
import { fullSizeTest, sized } from '../jest/size.js';
import { Connection } from './connection.js';
import { leaderAmong, metricsAt } from './metrics.js';

const WRITERS = 40;
const CALL_MS_MAX = 60_000;
const TEST_MS_MAX = 1_200_000;

const random = new Random(SEED);
const schema = new Schema(REPOSITORY);

/**
 * Starts etcd with users. The proxies get root's rights, so any call that runs with their rights in place of
 * the caller's does harm.
 */
async function etcdWithUsers() {
  const etcd = await ownEtcd();
  const port = Number(etcd.addresses[0]?.split(':')[1]);
  const directClient = (): HonestClient => {
    const client = new HonestClient(schema, port, { address: '127.0.0.1', tls: null }, CALL_MS_MAX);
    afterTest(() => client.close());
    return client;
  };
  const passwords = await fill(directClient(), new Secrets(), true);
  const userOf = (name: User) => ({ name, password: passwords.get(name) ?? '' });
  return {
    etcd,
    BACKEND_USER: `root:${userOf('root').password}`,
    connect: (name: User, addresses: readonly string[]) =>
      backendAt(addresses.join()).connect({ user: userOf(name), timeoutMs: CALL_MS_MAX }),
    /** Calls a member of etcd itself, so that no check depends on a proxy. */
    callAsRoot: async <Response extends object>(
      method: string,
      request = {},
    ): Promise<Response> => {
      const client = directClient();
      const { token } = await client.call<{ token: string }>('Auth/Authenticate', userOf('root'));
      return client.call<Response>(method, request, token);
    },
  };
}

function untilMetric(address: string | undefined, line: RegExp): Promise<void> {
  const isShown = async () => line.test(await metricsAt(address ?? ''));
  return until(`the metrics show ${line.source}`, isShown, CALL_MS_MAX);
}

/** Writers that put each key once. Its version then says how often the put was applied. */
class Writes {
  readonly outcomes = new Map<string, 'ok' | RelevoError['outcome']>();
  /** The errors of writes that no death of a proxy explains. */
  readonly unexplained: string[] = [];
  acknowledged = 0;
  #begun = 0;

  constructor(readonly clients: readonly Relevo[]) {}

  /** Writes during the fault, and until each writer has had a success after it. */
  async during(fault: () => Promise<void>, mayBeUnknown = false): Promise<void> {
    let isOver = false;
    const writers = Array.from({ length: WRITERS }, async () => {
      const client = random.pick(this.clients);
      for (let isDone = false; !isDone && this.unexplained.length === 0;) {
        const wasOver = isOver;
        isDone = (await this.#write(client, mayBeUnknown)) && wasOver;
      }
    });
    await this.more()
      .then(fault)
      .finally(() => (isOver = true));
    await Promise.all(writers);
    expect(this.unexplained).toEqual([]);
  }

  /** Waits for some more acknowledgements. */
  async more(): Promise<void> {
    const wanted = this.acknowledged + 3 * WRITERS;
    await until(
      'writes go on',
      () => this.acknowledged >= wanted || this.unexplained.length > 0,
      2 * CALL_MS_MAX,
    );
    await pause(random.below(20));
  }

  async #write(client: Relevo, mayBeUnknown: boolean): Promise<boolean> {
    const key = `app/write-${++this.#begun}`;
    const value = key.repeat(random.below(100));
    try {
      await (random.chance(0.7)
        ? client.put(key, value)
        : client.txn({ success: [{ kind: 'put', key, value }] }));
      this.outcomes.set(key, 'ok');
      this.acknowledged += 1;
      return true;
    } catch (error) {
      if (!(error instanceof RelevoError)) throw error;
      this.outcomes.set(key, error.outcome);
      if (!mayBeUnknown || error.outcome !== 'unknown')
        this.unexplained.push(`${error.code}, ${error.outcome}: ${error.message}`);
      return false;
    }
  }
}

/**
 * Our library at two proxies in front of three members of etcd, with users, under faults.
 * With TEST_SIZE=25, it makes 50,000 writes.
 */
describe('the library under faults', () =>
  needsEtcd(`in front of etcd ${ETCD_VERSION}`, () => {
    // In CI, the stage each-fault-over-etcd has these faults.
    fullSizeTest(
      'no write is lost or applied twice, and only a dead proxy makes an outcome unknown',
      async () => {
        const { etcd, BACKEND_USER, connect, callAsRoot } = await etcdWithUsers();
        const proxies = await Promise.all(
          Array.from({ length: 2 }, async () => {
            const proxy = await spawnProxy(etcd, { BACKEND_USER });
            return { ...proxy, relay: await openRelay(proxy.address) };
          }),
        );
        const addresses = proxies.map(({ relay }) => relay.address);
        const writes = new Writes([
          await connect('app', addresses),
          await connect('app', addresses.toReversed()),
        ]);
        let [rounds, resets] = [0, 0];
        for (; writes.acknowledged < sized(2_000); rounds++) {
          await writes.during(async () => {
            const leader = etcd.member(await leaderAmong(etcd.addresses));
            await leader.kill();
            await writes.more();
            await leader.start();
            await leaderAmong(etcd.addresses);
          });
          await writes.during(async () => {
            for (let left = 5; left > 0; left--) {
              for (const { relay } of proxies) resets += relay.reset();
              await writes.more();
            }
          });
          await writes.during(async () => {
            const used = random.pick(writes.clients).peer?.endpoint;
            const proxy =
              proxies.find(({ relay }) => relay.address === used) ?? random.pick(proxies);
            await proxy.process.kill();
            await writes.more();
            await proxy.process.start();
            await (await connect('app', [proxy.address])).close();
          }, true);
        }
        const range = {
          key: Buffer.from('app/write-'),
          range_end: Buffer.from('app/write.'),
          keys_only: true,
        };
        const { kvs } = await callAsRoot<{ kvs: { key: string; version: string }[] }>(
          'KV/Range',
          range,
        );
        const versions = new Map(kvs.map((pair) => [atob(pair.key), Number(pair.version)]));
        const wrong = [...writes.outcomes].filter(([key, outcome]) => {
          const applied = versions.get(key) ?? 0;
          return outcome === 'unknown' ? applied > 1 : applied !== 1;
        });
        expect(wrong).toEqual([]);
        const unknown = writes.outcomes.size - writes.acknowledged;
        process.stdout.write(
          `${writes.acknowledged} writes, ${unknown} unknown; ${rounds} leaders and proxies killed, ${resets} resets\n`,
        );
      },
      TEST_MS_MAX,
    );

    test(
      'a change of a member is not sent again when the leader dies, and waits while none leads',
      async () => {
        const { etcd, BACKEND_USER, connect, callAsRoot } = await etcdWithUsers();
        const relays = await Promise.all(etcd.addresses.map(openRelay));
        const addresses = relays.map(({ address }) => address);
        const { proxy, endpoint } = await proxyBefore({ addresses }, { BACKEND_USER });
        const root = await connect('root', [endpoint]);
        const {
          members: [member],
        } = await callAsRoot<{ members: [{ ID: string; peerURLs: [string] }] }>(
          'Cluster/MemberList',
        );
        // etcd would accept each copy of this change. No other request contains the address.
        const [address] = member.peerURLs;
        const id = Number(BigInt.asUintN(32, BigInt(member.ID)));
        const change = () => root.cluster.changeMember({ action: 'update', id, address });
        const leader = await leaderAmong(etcd.addresses);
        let copies = 0;
        for (const relay of relays) {
          relay.onRequestBytes = (bytes) => {
            if (!bytes.includes(address) || ++copies > 1) return;
            relay.dropResponses();
            void etcd
              .member(leader)
              .kill()
              .then(() => relay.reset());
          };
        }

        await expect(change()).rejects.toMatchObject({ outcome: 'unknown' });
        await root.put('app/after-the-election', '');
        expect(copies).toBe(1);

        const frozen = etcd.member((leader + 1) % 3);
        frozen.pause();
        await untilMetric(etcd.addresses[(leader + 2) % 3], /^etcd_server_has_leader 0/m);
        const resumeWhenQueued = async () => {
          await untilMetric(`127.0.0.1:${proxy.httpPort}`, /^\w+_queue_requests\S* [1-9]/m);
          expect(copies).toBe(1);
          frozen.resume();
        };
        const [changed] = await Promise.all([change(), resumeWhenQueued()]);
        expect([changed, copies]).toEqual([id, 2]);
      },
      TEST_MS_MAX,
    );
  }));

/** This is longer than the timeout of a poll, and than the time after which writes count as stalled. */
const LOGIN_MS = 2_500;
const CLIENT = { name: 'client', password: 'secret' };

/**
 * Passes all calls on to a member, and each login late, after adding it to `logins`.
 * A real bcrypt cost would keep the processor busy.
 */
async function delayLogins(member: string, logins: string[]): Promise<string> {
  const onward = http2.connect(`http://${member}`).on('error', () => undefined);
  const server = http2.createServer().on('stream', (stream, headers) => {
    const isLogin = headers[':path'] === METHODS.Authenticate.path;
    const call = onward.request(headers).on('error', () => stream.destroy());
    stream.on('error', () => call.destroy());
    if (isLogin) {
      const chunks: Buffer[] = [];
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.on('end', () => {
        logins.push(chunks.join(''));
        setTimeout(() => call.end(Buffer.concat(chunks)), LOGIN_MS);
      });
    } else stream.pipe(call);
    let trailers = {};
    call.on('trailers', (received: object) => (trailers = received));
    call.on('response', (response) => {
      if (stream.destroyed) return;
      const endStream = 'grpc-status' in response;
      stream.respond(response, { endStream, waitForTrailers: !endStream });
      if (!endStream) call.pipe(stream).on('wantTrailers', () => stream.sendTrailers(trailers));
    });
  });
  afterTest(() => onward.destroy());
  afterTest(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** A proxy in front of an etcd whose logins take long, as with a high bcrypt cost or on a busy host. */
describe('slow logins', () =>
  needsEtcd('in front of etcd', () => {
    test('the proxy and its clients log in, and no login is repeated', async () => {
      const etcd = await ownEtcd();
      const direct = await Connection.open(etcd.addresses[0] ?? '');
      afterTest(() => direct.close());
      for (const user of [ROOT, CLIENT]) {
        await direct.call('UserAdd', { ...user, options: {} });
        await direct.call('UserGrantRole', { user: user.name, role: 'root' });
      }
      await direct.call('AuthEnable', {});
      const logins: string[] = [];
      const relays = etcd.addresses.map((member) => delayLogins(member, logins));
      const { endpoint } = await proxyBefore({ addresses: await Promise.all(relays) });
      const client = await Connection.open(endpoint);
      afterTest(() => client.close());

      const { token } = (await client.call('Authenticate', CLIENT)) as { token: string };
      await client.call('Put', { key: Buffer.from('k') }, token);
      const countOf = ({ name }: typeof ROOT) => logins.filter((one) => one.includes(name)).length;
      expect(countOf(CLIENT)).toBe(1);
      // The proxy logs in at most once at each member.
      expect(countOf(ROOT)).toBeLessThanOrEqual(etcd.addresses.length);
    });
  }));
