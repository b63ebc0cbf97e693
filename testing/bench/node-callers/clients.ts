/** The two libraries between which a Node program chooses, each with its default options. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Relevo } from '#services/client/index.js';

export interface Client {
  put(key: string, value: Buffer): Promise<unknown>;
  /** Resolves to the length of the value in bytes, or to undefined if the key does not exist. */
  get(key: string): Promise<number | undefined>;
}

/** The part of `etcd3` that the benchmark uses. */
interface Etcd3 {
  put(key: string): { value(value: Buffer): { exec(): Promise<unknown> } };
  get(key: string): { buffer(): Promise<Buffer | null> };
}

/** `build`: the folder of a built commit. */
export async function connectRelevo(build: string, endpoints: readonly string[]): Promise<Client> {
  const url = pathToFileURL(join(build, 'dist/services/client/index.js'));
  const library = (await import(url.href)) as { Relevo: typeof Relevo };
  const client = await library.Relevo.connect(endpoints);
  return {
    put: (key, value) => client.put(key, value),
    get: async (key) => (await client.get(key))?.value.length,
  };
}

/** `folder`: where npm has installed the package. */
export function connectEtcd3(folder: string, endpoints: readonly string[]): Client {
  const library = createRequire(join(folder, 'package.json'))('etcd3') as {
    Etcd3: new (options: { hosts: readonly string[] }) => Etcd3;
  };
  const client = new library.Etcd3({ hosts: endpoints });
  return {
    put: (key, value) => client.put(key).value(value).exec(),
    get: async (key) => (await client.get(key).buffer())?.length,
  };
}
