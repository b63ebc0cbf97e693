/** Honest clients that write as fast as they can. Each function returns a text for the report. */
import { RelevoError } from '#library/index.js';
import { isNoSpace } from '../clients/etcd-store.js';
import { EtcdRpc } from '../clients/etcd-rpc.js';
import { BALLAST } from '../systems/system.js';
import { tlsDirectoryOf } from '../systems/users.js';
import type { Activity } from './activity.js';
import { KEYS_PER_TRANSACTION, LARGE_VALUE, STEP_MS_MAX } from './scene.js';

export const HOT = `${BALLAST}hot/`;

/** Writes until its time is over or the quota is full, and then deletes all keys with one call. */
export async function writeTinyValues(activity: Activity): Promise<string> {
  const put = (prefix: string): Promise<unknown> => activity.scene.putTinyValues(prefix);
  return fillAndDelete(activity, put, KEYS_PER_TRANSACTION, activity.isOver);
}

/** Writes with etcd's API until the quota is full, however long that takes, and then deletes all keys with one call. */
export async function writeLargeValues(activity: Activity): Promise<string> {
  const { scene } = activity;
  const rpc = new EtcdRpc(scene.cluster.endpoints[0] ?? '', tlsDirectoryOf(scene.cluster, 'bulk'));
  const put = (prefix: string): Promise<unknown> =>
    rpc.call('Put', { key: Buffer.from(scene.newName(prefix)), value: LARGE_VALUE }, STEP_MS_MAX);
  return fillAndDelete(activity, put, 1, () => false).finally(() => rpc.close());
}

/** The data stays the same, but the log, the history and the versions that an open snapshot keeps grow fast. */
export async function overwriteHotKey(
  activity: Activity,
  isOver = activity.isOver,
): Promise<string> {
  const put = (): Promise<unknown> => activity.scene.writer.put(`${HOT}key`, LARGE_VALUE);
  return `${await activity.repeat(8, put, isOver)} MB to one key`;
}

async function fillAndDelete(
  activity: Activity,
  put: (prefix: string) => Promise<unknown>,
  keysPerPut: number,
  isOver: () => boolean,
): Promise<string> {
  const { scene, world } = activity;
  const prefix = scene.newName(`${BALLAST}temporary/`);
  const keys = { acknowledged: 0, refused: 0, unknown: 0 };
  const step = async (): Promise<void> => {
    try {
      await put(prefix);
      keys.acknowledged += keysPerPut;
    } catch (error) {
      const isFull = error instanceof RelevoError ? error.code === 'no-space' : isNoSpace(error);
      // Another activity has filled the quota. This one waits for room, so that it writes something.
      if (isFull && keys.acknowledged === 0) throw error;
      keys[isFull ? 'refused' : 'unknown'] += keysPerPut;
      if (!isFull) throw error;
    }
  };
  await activity.repeat(32, step, () => keys.refused > 0 || isOver());
  const { count } = await activity.retry(() => scene.writer.range({ prefix }, { countOnly: true }));
  if (count < keys.acknowledged || count > keys.acknowledged + keys.unknown)
    world.problems.push(`${prefix} has ${count} keys after these writes: ${JSON.stringify(keys)}`);
  await activity.retry(() => scene.writer.delete({ prefix }));
  return `${count} keys written and deleted, ${keys.refused} refused at the quota`;
}
