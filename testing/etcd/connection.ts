/** Calls of etcd's v3 API. */
import { join } from 'node:path';
import { loadSync, type MethodDefinition } from '@grpc/proto-loader';
import { EtcdConnection } from '../bench/etcd/etcd-connection.js';
import { REPOSITORY } from '../fault-injection/repository.js';

/** The unary methods that a program may call, with their paths. */
export const PATHS = {
  Range: 'KV/Range',
  Put: 'KV/Put',
  DeleteRange: 'KV/DeleteRange',
  Txn: 'KV/Txn',
  Compact: 'KV/Compact',
  LeaseGrant: 'Lease/LeaseGrant',
  LeaseRevoke: 'Lease/LeaseRevoke',
  LeaseTimeToLive: 'Lease/LeaseTimeToLive',
  LeaseLeases: 'Lease/LeaseLeases',
  AuthEnable: 'Auth/AuthEnable',
  AuthDisable: 'Auth/AuthDisable',
  AuthStatus: 'Auth/AuthStatus',
  Authenticate: 'Auth/Authenticate',
  UserAdd: 'Auth/UserAdd',
  UserGet: 'Auth/UserGet',
  UserList: 'Auth/UserList',
  UserDelete: 'Auth/UserDelete',
  UserChangePassword: 'Auth/UserChangePassword',
  UserGrantRole: 'Auth/UserGrantRole',
  UserRevokeRole: 'Auth/UserRevokeRole',
  RoleAdd: 'Auth/RoleAdd',
  RoleGet: 'Auth/RoleGet',
  RoleList: 'Auth/RoleList',
  RoleDelete: 'Auth/RoleDelete',
  RoleGrantPermission: 'Auth/RoleGrantPermission',
  RoleRevokePermission: 'Auth/RoleRevokePermission',
} as const;
export type Method = keyof typeof PATHS;

const FILES = ['rpc', 'lock', 'election'].map((name) => join('etcd', `${name}.proto`));
const PACKAGES: Readonly<Record<string, string>> = { Lock: 'v3lockpb', Election: 'v3electionpb' };

const LOADED = loadSync(FILES, {
  includeDirs: [join(REPOSITORY, 'proto')],
  keepCase: true,
  // Ids may be above 2^53.
  longs: String,
  enums: String,
  oneofs: false,
});

type Definition = MethodDefinition<object, object>;

/** `path`: such as `KV/Put`. */
export function definitionOf(path: string): Definition {
  const [service = '', name = ''] = path.split('/');
  const fullName = `${PACKAGES[service] ?? 'etcdserverpb'}.${service}`;
  const found = LOADED[fullName] as unknown as Record<string, Definition>;
  const definition = found[name];
  if (definition === undefined) throw new Error(`proto/etcd has no ${path}`);
  return definition;
}

const METHODS = new Map(
  Object.entries(PATHS).map(([method, path]) => [method, definitionOf(path)]),
);

export class Connection {
  readonly #connection: EtcdConnection;

  private constructor(connection: EtcdConnection) {
    this.#connection = connection;
  }

  /** `address`: `host:port`. */
  static async open(address: string): Promise<Connection> {
    return new Connection(await EtcdConnection.open(address));
  }

  /** Rejects with a `StatusError`. */
  async call(method: Method, request: object, token = ''): Promise<object> {
    const definition = METHODS.get(method);
    if (definition === undefined) throw new Error(`there is no method ${method}`);
    const message = definition.requestSerialize(request);
    return definition.responseDeserialize(
      await this.#connection.call(definition.path, message, token),
    );
  }

  close(): void {
    this.#connection.close();
  }
}
