/** Empties a server with etcd's API, so that the next test depends on nothing before it. */
import { StatusError } from '../bench/etcd/etcd-connection.js';
import type { Connection } from './connection.js';
import { PASSWORD } from './program.js';

export const EVERYTHING = { key: Buffer.from([0]), range_end: Buffer.from([0]) };
const NOT_FOUND = 5;
const OUT_OF_RANGE = 11;

export interface Changed {
  readonly header: { readonly revision: string };
}

interface Leases {
  readonly leases?: readonly { readonly ID: string }[];
}

/**
 * Removes all keys, leases, old revisions, users and roles. If authentication is enabled, root must have `PASSWORD`.
 * Returns by how much the revision is higher than that of a new server.
 */
export async function reset(connection: Connection): Promise<number> {
  await removeUsers(connection);
  const [{ header }, { leases }] = await Promise.all([
    connection.call('DeleteRange', EVERYTHING) as Promise<Changed>,
    connection.call('LeaseLeases', {}) as Promise<Leases>,
  ]);
  // A lease may end by itself meanwhile.
  const revoke = (lease: object) => connection.call('LeaseRevoke', lease).catch(unless(NOT_FOUND));
  await Promise.all((leases ?? []).map(revoke));
  const { revision } = header;
  await connection.call('Compact', { revision }).catch(unless(OUT_OF_RANGE));
  return Number(revision) - 1;
}

/** Throws each error again that has another gRPC status. */
function unless(status: number): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof StatusError && error.code === status)) throw error;
  };
}

async function removeUsers(connection: Connection): Promise<void> {
  const disable = async (): Promise<void> => {
    const root = { name: 'root', password: PASSWORD };
    const { token } = (await connection.call('Authenticate', root)) as { readonly token: string };
    await connection.call('AuthDisable', {}, token);
  };
  // If authentication is enabled, this needs a user.
  await connection.call('UserList', {}).catch(disable);
  const { users = [] } = (await connection.call('UserList', {})) as { users?: string[] };
  for (const name of users) await connection.call('UserDelete', { name });
  const { roles = [] } = (await connection.call('RoleList', {})) as { roles?: string[] };
  for (const role of roles) await connection.call('RoleDelete', { role });
}
