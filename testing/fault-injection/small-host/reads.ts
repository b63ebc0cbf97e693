/** Honest clients that read much, or slowly. Each function returns a text for the report. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { RangePart, Relevo } from '#library/index.js';
import { HonestClient } from '../../attacker/checks/honest-client.js';
import { openCall, openConnection } from '../../attacker/grpc.js';
import { EtcdRpc } from '../clients/etcd-rpc.js';
import { OPERATOR } from '../hosts/hardware.js';
import { connectionOf, relevo } from '../procedures/operator.js';
import { tlsDirectoryOf } from '../systems/users.js';
import type { Activity } from './activity.js';
import {
  connectAs,
  KEPT,
  LARGE_VALUE,
  rangeOf,
  SLOW_ADDRESS,
  STEP_MS_MAX,
  TINY_VALUE,
} from './scene.js';
import { HOT, overwriteHotKey } from './writes.js';

const SLOW_CONNECTIONS = 8;
const ignore = (): void => undefined;
export const IGNORE_RESPONSES = { message: ignore, headers: ignore, closed: ignore };

/** Reads all kept keys. Each must exist, with its value and with version 1. */
export async function verifyKeptKeys(activity: Activity, client: Relevo): Promise<void> {
  const { scene, world } = activity;
  let intact = 0;
  const onPart = ({ isFirst, pairs }: RangePart): void => {
    if (isFirst) intact = 0;
    for (const { version, value } of pairs)
      if (version === 1 && (TINY_VALUE.equals(value) || LARGE_VALUE.equals(value))) intact += 1;
  };
  await activity.retry(() => client.range({ prefix: KEPT }, { onPart, timeoutMs: STEP_MS_MAX }));
  if (intact !== scene.keptKeys)
    world.problems.push(
      `${intact} of ${scene.keptKeys} keys are intact at ${client.peer?.name ?? '?'}`,
    );
  await client.close();
}

/** Lists most of the store at once: in parts with our library, and as one message of etcd's API. */
export async function listEverything(activity: Activity): Promise<string> {
  const { cluster, keptKeys } = activity.scene;
  const rpc = new EtcdRpc(cluster.endpoints[0] ?? '', tlsDirectoryOf(cluster, 'bulk'));
  const request = { ...rangeOf(KEPT), serializable: false };
  const client = await activity.retry(() => connectAs(cluster, 'bulk'));
  const [{ kvs }] = await Promise.all([
    activity.retry(() => rpc.call('Range', request, STEP_MS_MAX)),
    verifyKeptKeys(activity, client),
  ]).finally(() => rpc.close());
  if (kvs.length !== keptKeys)
    activity.world.problems.push(`etcd's API lists ${kvs.length} of ${keptKeys} keys`);
  return `${keptKeys} keys, twice`;
}

/** Asks for large lists and for the changes of the hot key, and reads only a few bytes of them each second. */
export async function readSlowly(activity: Activity): Promise<string> {
  const { scene } = activity;
  const connections = Array.from({ length: SLOW_CONNECTIONS }, () =>
    openConnection(scene.proxyPort, scene.originOf('bulk', SLOW_ADDRESS)),
  );
  const streams = connections.flatMap((connection) => {
    const [list, watch] = ['KV/Range', 'Watch/Watch'].map((name) =>
      openCall(connection, { ':path': scene.schema.method(name).path }, IGNORE_RESPONSES)?.pause(),
    );
    list?.end(scene.frame('KV/Range', rangeOf(KEPT)));
    watch?.write(
      scene.frame('Watch/Watch', { create_request: { ...rangeOf(HOT), prev_kv: true } }),
    );
    return [list, watch];
  });
  const reading = setInterval(() => {
    for (const stream of streams) stream?.read();
  }, 1_000);
  try {
    return `${streams.length} lists and watches, ${await overwriteHotKey(activity)}`;
  } finally {
    clearInterval(reading);
    for (const connection of connections) connection.destroy();
  }
}

/** Runs `relevo backup` with the little memory that a node leaves of its host. */
export async function backUp(activity: Activity): Promise<string> {
  const { scene, world } = activity;
  const { directory, groups } = world.system.hardware;
  const file = join(directory, `backup-${world.random.bits()}.jsonl`);
  const args = ['backup', file, ...connectionOf(scene.cluster)];
  const output = await activity.retry(() => relevo(args, 0, groups.get(OPERATOR)?.launcher));
  rmSync(file);
  const keys = Number(/(\d+) keys/.exec(output)?.[1] ?? 0);
  if (keys < scene.keptKeys) world.problems.push(`a backup lacks keys: ${output}`);
  return `${keys} keys`;
}

/** Makes the call of `etcdctl snapshot save`. */
export async function saveEtcdSnapshot(activity: Activity): Promise<string> {
  const { scene } = activity;
  const root = new HonestClient(scene.schema, scene.proxyPort, scene.originOf('root'), STEP_MS_MAX);
  await activity.retry(() => root.call('Maintenance/Snapshot', {})).finally(() => root.close());
  return 'complete';
}
