/**
 * Our library at two proxies in front of three members of etcd, with users, under faults. The variable
 * ETCD names another program than the installed `etcd`. With TEST_SIZE=25, it makes 50,000 writes.
 */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { Relevo, RelevoError } from '../../services/client/index.js';
import { Random } from '../../simulator/cluster/random.js';
import { EtcdCluster } from '../../tools/bench/etcd/etcd-cluster.js';
import { proxyFor, type ProxyPlace } from '../../tools/bench/etcd/etcd-proxy.js';
import { until } from '../end-to-end/temporary.js';
import { REPOSITORY } from '../fault-injection/repository.js';
import { fill, type User } from '../attacker/checks/contents.js';
import { HonestClient } from '../attacker/checks/honest-client.js';
import { Secrets } from '../attacker/checks/secrets.js';
import { Schema } from '../attacker/inputs/schema.js';
import { needs } from '../jest/needs.js';
import { sized } from '../jest/size.js';
import { Relay } from './relay.js';

const program = process.env['ETCD'] ?? 'etcd';
const version = EtcdCluster.installed(program) ?? '';
const WRITERS = 40;
const CALL_MS_MAX = 60_000;
const TEST_MS_MAX = 1_200_000;

const random = new Random(1);
const schema = new Schema(REPOSITORY);
const endings: (() => unknown)[] = [];
const proxies: (ProxyPlace & { readonly relay: Relay })[] = [];
let etcd: EtcdCluster;
let passwords: ReadonlyMap<User, string>;

const portOf = (address = ''): number => Number(address.split(':')[1]);

/** Calls a member of etcd itself, so that no check depends on a proxy. */
async function callAsRoot<Response extends object>(
  member: number,
  method: string,
  request = {},
): Promise<Response> {
  const client = directClient(member);
  const login = { name: 'root', password: passwords.get('root') };
  const { token } = await client.call<{ token: string }>('Auth/Authenticate', login);
  return client.call<Response>(method, request, token);
}

function directClient(member: number): HonestClient {
  const origin = { address: '127.0.0.1', tls: null };
  const client = new HonestClient(schema, portOf(etcd.addresses[member]), origin, CALL_MS_MAX);
  endings.push(() => client.close());
  return client;
}

/** Returns how often each key in this range was written. */
async function readVersions(key: string, end: string): Promise<Map<string, number>> {
  const range = { key: Buffer.from(key), range_end: Buffer.from(end, 'latin1'), keys_only: true };
  const { kvs } = await callAsRoot<{ kvs: { key: string; version: string }[] }>(
    0,
    'KV/Range',
    range,
  );
  return new Map(kvs.map((pair) => [atob(pair.key), Number(pair.version)]));
}

async function connect(name: User, addresses: string[]): Promise<Relevo> {
  const user = { name, password: passwords.get(name) ?? '' };
  const client = await Relevo.connect(addresses, { user, timeoutMs: CALL_MS_MAX });
  endings.push(() => client.close());
  return client;
}

/** The proxies have root's rights, so any call that runs with their rights in place of the caller's does harm. */
async function startAll(): Promise<void> {
  etcd = await EtcdCluster.start(tmpdir(), version, { program, flags: () => ['--bcrypt-cost=4'] });
  endings.push(() => etcd.stop());
  passwords = await fill(directClient(0), new Secrets(), true);
  for (const FAST_HTTP2 of ['true', 'false']) {
    const proxy = await startProxy(`proxy-${proxies.length}`, { FAST_HTTP2 });
    proxies.push({ ...proxy, relay: await openRelay(proxy.address) });
  }
}

async function startProxy(name: string, settings: Record<string, string>): Promise<ProxyPlace> {
  const BACKEND_USER = `root:${passwords.get('root') ?? ''}`;
  const proxy = await proxyFor(etcd, name, { BACKEND_USER, ...settings });
  proxy.process.settings = {
    ...proxy.process.settings,
    program: join(REPOSITORY, 'dist/services/proxy/main.js'),
  };
  await proxy.process.start();
  endings.push(() => proxy.process.kill());
  return proxy;
}

async function openRelay(target: string): Promise<Relay> {
  const relay = await Relay.open(target);
  endings.push(() => relay.close());
  return relay;
}

async function untilMetric(address: string | undefined, line: RegExp): Promise<void> {
  const isShown = async () => line.test(await (await fetch(`http://${address}/metrics`)).text());
  await until(`the metrics show ${line.source}`, isShown, CALL_MS_MAX);
}

/** Waits until all members answer, and returns the position of the leader. */
async function findLeader(): Promise<number> {
  const leads = async (_: unknown, member: number): Promise<boolean> => {
    const status = await callAsRoot<{ leader: string; header: { member_id: string } }>(
      member,
      'Maintenance/Status',
    );
    return status.leader === status.header.member_id;
  };
  let leader = -1;
  const isFound = async (): Promise<boolean> => {
    leader = (await Promise.all(etcd.members.map(leads)).catch((): boolean[] => [])).indexOf(true);
    return leader >= 0;
  };
  await until('etcd has a leader', isFound, CALL_MS_MAX);
  return leader;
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

needs('etcd-server', version !== '')(`the library in front of etcd ${version}`, () => {
  beforeAll(startAll);
  afterAll(async () => {
    for (const end of endings.reverse()) await end();
  });

  test(
    'no write is lost or applied twice, and only a dead proxy makes an outcome unknown',
    async () => {
      const addresses = proxies.map(({ relay }) => relay.address);
      const writes = new Writes([
        await connect('app', addresses),
        await connect('app', addresses.toReversed()),
      ]);
      let [rounds, resets] = [0, 0];
      for (; writes.acknowledged < sized(2_000); rounds++) {
        await writes.during(async () => {
          const leader = etcd.member(await findLeader());
          await leader.kill();
          await writes.more();
          await leader.start();
          await findLeader();
        });
        await writes.during(async () => {
          for (let left = 5; left > 0; left--) {
            for (const { relay } of proxies) resets += relay.reset();
            await writes.more();
          }
        });
        await writes.during(async () => {
          const used = random.pick(writes.clients).peer?.endpoint;
          const proxy = proxies.find(({ relay }) => relay.address === used) ?? random.pick(proxies);
          await proxy.process.kill();
          await writes.more();
          await proxy.process.start();
          await (await connect('app', [proxy.address])).close();
        }, true);
      }
      const versions = await readVersions('app/write-', 'app/write.');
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
      const relays = await Promise.all(etcd.addresses.map(openRelay));
      const BACKEND = `etcd://${relays.map(({ address }) => address).join()}`;
      const proxy = await startProxy('proxy-for-operators', { BACKEND });
      const root = await connect('root', [proxy.address]);
      const {
        members: [member],
      } = await callAsRoot<{ members: [{ ID: string; peerURLs: [string] }] }>(
        0,
        'Cluster/MemberList',
      );
      // etcd would accept each copy of this change. No other request contains the address.
      const [address] = member.peerURLs;
      const id = Number(BigInt.asUintN(32, BigInt(member.ID)));
      const change = () => root.cluster.changeMember({ action: 'update', id, address });
      const leader = await findLeader();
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
});
