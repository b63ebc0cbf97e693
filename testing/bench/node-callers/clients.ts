/** The two libraries between which a Node program chooses, each with its default options. */
import { once, type EventEmitter } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { z } from 'zod';
import type { Relevo } from '#library/index.js';

export interface Client {
  put(key: string, value: Buffer): Promise<unknown>;
  putWithTtl(key: string, value: Buffer, ttl: number): Promise<unknown>;
  increment(key: string): Promise<unknown>;
  /** Resolves to the length of the value in bytes, or to undefined if the key does not exist. */
  get(key: string): Promise<number | undefined>;
  /** Reads all keys and values with this prefix, and resolves to their number. */
  list(prefix: string): Promise<number>;
  lockAndUnlock(name: string): Promise<unknown>;
  /** Copies and watches the prefix, puts the key, waits for that change, and ends the watch. */
  mirrorOnce(prefix: string, key: string, value: Buffer): Promise<void>;
  /** The same with a schema. `etcd3` has no such thing, so it only mirrors. */
  settingsOnce(prefix: string, key: string, value: Buffer): Promise<void>;
}

/** The part of `etcd3` that the benchmark uses. */
interface Etcd3 {
  put(key: string): { value(value: Buffer): Etcd3Put };
  get(key: string): {
    buffer(): Promise<Buffer | null>;
    exec(): Promise<{ kvs: { value: Buffer; mod_revision: string }[] }>;
  };
  getAll(): { prefix(prefix: string): { exec(): Promise<{ kvs: unknown[] }> } };
  lock(name: string): { do(work: () => void): Promise<unknown> };
  watch(): {
    prefix(prefix: string): { create(): Promise<EventEmitter & { cancel(): Promise<void> }> };
  };
  if(
    key: string,
    column: 'Mod',
    operator: '==',
    value: string,
  ): { then(put: Etcd3Put): { commit(): Promise<{ succeeded: boolean }> } };
  readonly leaseClient: { leaseGrant(request: { TTL: number }): Promise<{ ID: string }> };
}

interface Etcd3Put {
  lease(id: string): Etcd3Put;
  exec(): Promise<unknown>;
}

const SCHEMA = z.record(z.string(), z.record(z.string(), z.string()));

/** `build`: the folder of a built commit. */
export async function connectRelevo(build: string, endpoints: readonly string[]): Promise<Client> {
  const url = pathToFileURL(join(build, 'dist/lib/api/index.cjs'));
  const library = (await import(url.href)) as { Relevo: typeof Relevo };
  const client = await library.Relevo.connect(endpoints);
  return {
    put: (key, value) => client.put(key, value),
    putWithTtl: (key, value, ttl) => client.put(key, value, { ttl }),
    increment: (key) => client.increment(key),
    get: async (key) => (await client.get(key))?.value.length,
    list: async (prefix) => (await client.range({ prefix })).pairs.length,
    lockAndUnlock: (name) => client.lock(name, () => Promise.resolve()),
    async mirrorOnce(prefix, key, value) {
      const mirror = await client.mirror(prefix);
      await Promise.all([once(mirror, 'change'), client.put(key, value)]);
      mirror.stop();
    },
    async settingsOnce(prefix, key, value) {
      const settings = await client.settings(prefix, SCHEMA);
      await Promise.all([once(settings, 'change'), client.put(key, value)]);
      settings.stop();
    },
  };
}

/** `folder`: where npm has installed the package. */
export function connectEtcd3(folder: string, endpoints: readonly string[]): Client {
  const library = createRequire(join(folder, 'package.json'))('etcd3') as {
    Etcd3: new (options: { hosts: readonly string[] }) => Etcd3;
  };
  const client = new library.Etcd3({ hosts: endpoints });
  const list = async (prefix: string): Promise<number> =>
    (await client.getAll().prefix(prefix).exec()).kvs.length;
  async function mirrorOnce(prefix: string, key: string, value: Buffer): Promise<void> {
    const [watcher] = await Promise.all([client.watch().prefix(prefix).create(), list(prefix)]);
    await Promise.all([once(watcher, 'put'), client.put(key).value(value).exec()]);
    await watcher.cancel();
  }
  return {
    put: (key, value) => client.put(key).value(value).exec(),
    async putWithTtl(key, value, TTL) {
      const { ID } = await client.leaseClient.leaseGrant({ TTL });
      await client.put(key).value(value).lease(ID).exec();
    },
    async increment(key) {
      for (let succeeded = false; !succeeded;) {
        const [pair] = (await client.get(key).exec()).kvs;
        const put = client.put(key).value(Buffer.from(`${Number(pair?.value ?? 0) + 1}`));
        ({ succeeded } = await client
          .if(key, 'Mod', '==', pair?.mod_revision ?? '0')
          .then(put)
          .commit());
      }
    },
    get: async (key) => (await client.get(key).buffer())?.length,
    list,
    lockAndUnlock: (name) => client.lock(name).do(() => undefined),
    mirrorOnce,
    settingsOnce: mirrorOnce,
  };
}
