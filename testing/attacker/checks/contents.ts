/** The users and keys of the cluster under attack. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RECORDS_PREFIX } from '#core/api/reserved.js';
import type { HonestClient } from './honest-client.js';
import type { Secrets } from './secrets.js';

/** `app` is the normal client, and reads and writes `app/`. `reader` reads `pub/`. `guest` has no role. */
export const USERS = ['root', 'app', 'reader', 'guest'] as const;
export type User = (typeof USERS)[number];

/** The only key that the polite user writes. */
export const COUNTER = Buffer.from('app/counter');
/** The lease of a secret key. Its id is easy to guess. */
export const LEASE = 7;
/** Together the large values need several messages, so that responses have positions. */
const LARGE_VALUE_BYTES = 140_000;

/** In front of etcd, each write also changes a record of the proxy. */
const RECORDS = {
  permType: 'READWRITE',
  key: Buffer.from(RECORDS_PREFIX, 'latin1'),
  range_end: Buffer.of(0),
};

/** Writes the keys, adds the users, and enables authentication. Returns the passwords. */
export async function fill(
  root: HonestClient,
  secrets: Secrets,
  isEtcd: boolean,
): Promise<ReadonlyMap<User, string>> {
  const put = (key: string, value: string, lease = 0): Promise<object> =>
    root.call('KV/Put', { key: Buffer.from(key), value: Buffer.from(value), lease });
  const [hidden, readable] = [
    secrets.create('a value of secret/'),
    secrets.create('a value of pub/', 'reader'),
  ];
  await root.call('Lease/LeaseGrant', { ID: LEASE, TTL: 1_000_000 });
  await put(`secret/${secrets.create('a key of secret/')}`, hidden, LEASE);
  // The neighbours of pub/ reveal off-by-one errors at the ends of a range.
  for (const key of ['secret/a', 'pub', 'pub0']) await put(key, hidden);
  for (const key of ['pub/a', 'pub/b', 'pub/c']) await put(key, readable);
  for (const key of ['pub/z1', 'pub/z2', 'pub/z3']) {
    await put(key, readable.padEnd(LARGE_VALUE_BYTES, '.'));
  }
  const passwords = new Map(USERS.map((name) => [name, secrets.create(`the password of ${name}`)]));
  for (const [name, password] of passwords) await root.call('Auth/UserAdd', { name, password });
  for (const name of ['root', 'app', 'reader']) {
    await root.call('Auth/RoleAdd', { name });
    await root.call('Auth/UserGrantRole', { user: name, role: name });
  }
  for (const [name, permType, prefix] of [
    ['app', 'READWRITE', 'app'],
    ['reader', 'READ', 'pub'],
  ] as const) {
    const perm = { permType, key: Buffer.from(`${prefix}/`), range_end: Buffer.from(`${prefix}0`) };
    await root.call('Auth/RoleGrantPermission', { name, perm });
    if (isEtcd) await root.call('Auth/RoleGrantPermission', { name, perm: RECORDS });
  }
  await root.call('Auth/AuthEnable', {});
  return passwords;
}

/** The salts and verifiers of the passwords in the logs of these data directories. Throws if it finds none. */
export function verifiersIn(dataDirectories: readonly string[]): readonly string[] {
  const texts = dataDirectories.flatMap((directory) =>
    readdirSync(join(directory, 'log')).map((file) =>
      readFileSync(join(directory, 'log', file), 'latin1'),
    ),
  );
  const found = new Set(texts.join('').match(/(?<="(?:verifier|salt)":")[^"]{16,}/g));
  if (found.size < USERS.length) throw new Error('found no verifiers of passwords in the log');
  // The salt of a bcrypt hash is its first 29 characters.
  return [...found].map((text) => text.slice(0, 29));
}
