/**
 * `npm run proof -- faults etcd-resets`: etcd's host answers some of its packets with a TCP reset, so the connections of the proxies
 * break at any moment. etcd's own history then shows whether each write was applied exactly once.
 */
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Client, credentials } from '@grpc/grpc-js';
import { NO_BYTES } from '../../../core/call/frames.js';
import { WatchResponse } from '../../../proto/generated/etcd/passing.js';
import { Event } from '../../../proto/generated/etcd/kv.js';
import { WatchCreateRequest, WatchService } from '../../../proto/generated/etcd/rpc.js';
import { answers, EtcdCluster } from '../../../tools/bench/etcd-cluster.js';
import { proxyFor, type ProxyPlace } from '../../../tools/bench/etcd-proxy.js';
import { Connection } from '../../etcd/connection.js';
import { run } from '../../nemesis/arena/command.js';
import { planHosts } from '../../nemesis/arena/hosts.js';
import { REPOSITORY } from '../../nemesis/arena/repository.js';
import { buildSwitch, enter, inside } from '../../nemesis/arena/switch.js';
import {
  endWithParent,
  isInside,
  missingForNetworks,
  missingPrograms,
  runInside,
} from '../../nemesis/namespaces.js';
import { judgeClaims, type KeyChange } from './claims.js';
import { PREFIX, ResetLoad } from './reset-load.js';

const ROOT = join(REPOSITORY, 'results', 'faults');
/** The exit status on a machine that can't run it. */
const NOT_RUN = 77;
const START_MS_MAX = 60_000;
/** The last key of the history. */
const END = `${PREFIX}end`;

export interface ResetOptions {
  readonly operations: number;
  /** Of the packets that etcd's host receives. */
  readonly percent: number;
  readonly callers: number;
  readonly seed: number;
  readonly etcd: string;
}

/** Returns the exit status. */
export async function etcdResets(options: ResetOptions): Promise<number> {
  const version = EtcdCluster.installed(options.etcd);
  const [obstacle] = isInside()
    ? []
    : [...missingForNetworks(), ...missingPrograms([['nft', 'nftables']])];
  if (version === null || obstacle !== undefined) {
    const noEtcd = `there is no ${options.etcd} (Debian: apt-get install etcd-server)`;
    console.error(`NOT RUN: ${obstacle ?? noEtcd}.`);
    return NOT_RUN;
  }
  if (!isInside()) return runInside();
  endWithParent();
  // Names of networks that nobody else sees.
  await run('mount', ['-t', 'tmpfs', 'faults', '/run']);
  const hosts = planHosts({ nodes: 1, proxies: 0, clients: 0 });
  await buildSwitch(hosts);
  const etcd = await EtcdCluster.start(ROOT, version, {
    program: options.etcd,
    hosts: hosts.map(({ name, address }) => {
      return { client: `${address}:2379`, peer: `${address}:2380`, launcher: enter(name) };
    }),
  });
  const proxies: ProxyPlace[] = [];
  let isPassed = false;
  try {
    for (const batches of ['false', 'true']) {
      const settings = { BATCH_PUTS: batches, PLAINTEXT: 'all' };
      proxies.push(await proxyFor(etcd, `proxy-${proxies.length + 1}`, settings));
    }
    await Promise.all(proxies.map(start));
    isPassed = await writeAndJudge(etcd, hosts[0]?.name ?? '', proxies, options);
  } finally {
    await Promise.all(proxies.map(({ process }) => process.stop()));
    await etcd.stop(!isPassed);
    if (!isPassed) console.error(`logs and data are kept in ${etcd.directory}`);
  }
  return isPassed ? 0 : 1;
}

async function start({ address, process }: ProxyPlace): Promise<void> {
  await process.start();
  const end = performance.now() + START_MS_MAX;
  while (!(await answers(address))) {
    if (performance.now() > end) throw new Error(`${process.name} does not answer`);
    await pause(20);
  }
}

async function writeAndJudge(
  etcd: EtcdCluster,
  host: string,
  proxies: readonly ProxyPlace[],
  { operations, percent, callers, seed }: ResetOptions,
): Promise<boolean> {
  const nft = (command: string): Promise<string> => inside(host, 'nft', [command]);
  await nft(
    'add table inet resets; add chain inet resets input { type filter hook input priority 0; }; ' +
      `add rule inet resets input iif eth0 tcp dport 2379 numgen random mod 100 < ${percent} counter reject with tcp reset`,
  );
  const began = performance.now();
  const load = new ResetLoad(operations, seed);
  await load.run(
    proxies.map(({ address }) => address),
    callers,
  );
  const seconds = (performance.now() - began) / 1_000;
  const resets = Number(/counter packets (\d+)/.exec(await nft('list ruleset'))?.[1]);
  await nft('flush ruleset');
  const history = await historyOf(etcd.addresses[0] ?? '');
  const { twice, lost, wrong } = judgeClaims(history, load.claims, load.unanswered);
  const { failures } = load;
  console.log(
    `etcd-resets: etcd ${etcd.version}, ${percent} % of its packets answered by a reset (${resets} resets); ` +
      `${operations} operations in ${seconds.toFixed(0)} s, ${history.length} changes in the history; ` +
      `${twice.length} applied twice, ${lost.length} lost, ${wrong.length} wrong answers, ${failures.length} failed`,
  );
  const problems = [twice, lost, wrong, failures].flatMap((texts) => texts.slice(0, 5));
  for (const text of problems) console.error(text);
  return problems.length === 0 && resets > 0;
}

/** All changes of the keys of the load, from a watch at etcd itself. */
async function historyOf(address: string): Promise<KeyChange[]> {
  const connection = await Connection.open(address);
  await connection.call('Put', { key: Buffer.from(END) });
  connection.close();
  const limits = { 'grpc.max_receive_message_length': -1 };
  const client = new Client(address, credentials.createInsecure(), limits);
  const { path, requestSerialize } = WatchService.watch;
  const stream = client.makeBidiStreamRequest(path, requestSerialize, (bytes) =>
    WatchResponse.decode(bytes),
  );
  const value = {
    ...WatchCreateRequest.decode(NO_BYTES),
    key: Buffer.from(PREFIX),
    rangeEnd: Buffer.from(`${PREFIX}~`),
    startRevision: 1,
  };
  stream.write({ requestUnion: { $case: 'createRequest', value } });
  const history: KeyChange[] = [];
  try {
    for await (const response of stream) {
      for (const event of (response as WatchResponse).events) {
        const { kv } = Event.decode(event);
        if (kv === undefined) throw new Error('etcd sent an event without a key');
        const key = Buffer.from(kv.key).toString();
        if (key === END) return history;
        const text = kv.version === 0 ? null : Buffer.from(kv.value).toString();
        history.push({ key, revision: kv.modRevision, value: text });
      }
    }
    throw new Error('the watch ended before the end of the history');
  } finally {
    stream.on('error', () => undefined).cancel();
    client.close();
  }
}
