/**
 * The table of methods, with one row for each method in proto/etcd and in extensions.proto. The library, the proxy and
 * the nodes all read this table, so they agree on the number of a method and on where its requests go.
 */
import { RPCS, type RangeRequest } from '#proto/generated/messages.js';
import type { Encodable, Rpc, StringsOf, ViewsOf } from '../protobuf/index.js';

export type MethodName = keyof typeof RPCS;

/** Decoded messages of a method. Bytes fields are byte strings. */
export type RequestOf<Name extends MethodName> = StringsOf<(typeof RPCS)[Name]['request']>;
export type ResponseOf<Name extends MethodName> = StringsOf<(typeof RPCS)[Name]['response']>;
/** The same messages as `encode` takes them. */
export type NewRequest<Name extends MethodName> = Encodable<
  ViewsOf<(typeof RPCS)[Name]['request']>
>;
export type NewResponse<Name extends MethodName> = Encodable<
  ViewsOf<(typeof RPCS)[Name]['response']>
>;

/**
 * Where a request goes. The names are those of `RequestKind` (core/envelope/frames.ts).
 * - `write`: to the leader, through the log. A retry has the same sequence number, and is deduplicated.
 * - `read`: to a follower, linearizably. `staleRead`: to any node. All routes but `write` need no deduplication.
 * - `leaderRead`: to the leader, but not through the log.
 * - `login`: to the leader, which checks the password.
 * - `watch`: a stream from a follower, which continues at another follower after a failure.
 */
export type Route = 'write' | 'read' | 'staleRead' | 'leaderRead' | 'login' | 'watch';

interface Row<Request> {
  /** Identifies the method in a request frame (`Request.method`). A number is never reused. */
  readonly number: number;
  /**
   * The route if the backend is Relevo. With `proxy`, the proxy builds the answer from other methods or node states.
   */
  readonly route: Route | 'proxy' | ((request: Request) => Route);
  /**
   * The route if the backend is etcd, if different. With `sentOnce`, the request goes to the leader and is never
   * retried, because etcd would apply the request twice. The methods of `relevo.v1` do not exist in etcd.
   */
  readonly overEtcd?: Route | 'sentOnce';
  /** The method's paths in etcd's JSON gateway, below /v3/. */
  readonly http?: readonly string[];
}

const ROWS = {
  Range: { number: 1, route: routeRange, http: ['kv/range'] },
  RangeStream: { number: 2, route: 'proxy' },
  Put: { number: 3, route: 'write', http: ['kv/put'] },
  DeleteRange: { number: 4, route: 'write', http: ['kv/deleterange'] },
  Txn: { number: 5, route: routeTxn, http: ['kv/txn'] },
  Compact: { number: 6, route: 'write', http: ['kv/compaction'] },
  Watch: { number: 7, route: 'watch', http: ['watch'] },

  LeaseGrant: { number: 10, route: 'write', http: ['lease/grant'] },
  LeaseRevoke: { number: 11, route: 'write', http: ['lease/revoke', 'kv/lease/revoke'] },
  LeaseKeepAlive: { number: 12, route: 'leaderRead', http: ['lease/keepalive'] },
  LeaseTimeToLive: {
    number: 13,
    route: 'leaderRead',
    http: ['lease/timetolive', 'kv/lease/timetolive'],
  },
  LeaseLeases: {
    number: 14,
    route: 'proxy',
    overEtcd: 'leaderRead',
    http: ['lease/leases', 'kv/lease/leases'],
  },

  Authenticate: { number: 20, route: 'login', http: ['auth/authenticate'] },
  AuthEnable: authChange(21, 'auth/enable'),
  AuthDisable: authChange(22, 'auth/disable'),
  AuthStatus: authRead(23, 'auth/status'),
  UserAdd: authChange(24, 'auth/user/add'),
  UserGet: authRead(25, 'auth/user/get'),
  UserList: authRead(26, 'auth/user/list'),
  UserDelete: authChange(27, 'auth/user/delete'),
  UserChangePassword: authChange(28, 'auth/user/changepw'),
  UserGrantRole: authChange(29, 'auth/user/grant'),
  UserRevokeRole: authChange(30, 'auth/user/revoke'),
  RoleAdd: authChange(31, 'auth/role/add'),
  RoleGet: authRead(32, 'auth/role/get'),
  RoleList: authRead(33, 'auth/role/list'),
  RoleDelete: authChange(34, 'auth/role/delete'),
  RoleGrantPermission: authChange(35, 'auth/role/grant'),
  RoleRevokePermission: authChange(36, 'auth/role/revoke'),

  MemberAdd: clusterChange(40, 'cluster/member/add'),
  MemberRemove: clusterChange(41, 'cluster/member/remove'),
  MemberUpdate: clusterChange(42, 'cluster/member/update'),
  MemberList: clusterRead(43, 'cluster/member/list'),
  MemberPromote: clusterChange(44, 'cluster/member/promote'),
  Alarm: clusterChange(45, 'maintenance/alarm'),
  Status: clusterRead(46, 'maintenance/status'),
  Hash: clusterRead(47, 'maintenance/hash'),
  HashKV: clusterRead(48, 'maintenance/hashkv'),
  MoveLeader: clusterChange(49, 'maintenance/transfer-leadership'),
  Downgrade: clusterChange(50, 'maintenance/downgrade'),
  Defragment: { number: 51, route: 'proxy', http: ['maintenance/defragment'] },
  Snapshot: { number: 52, route: 'read', http: ['maintenance/snapshot'] },

  Lock: { number: 60, route: 'proxy', http: ['lock/lock'] },
  Unlock: { number: 61, route: 'proxy', http: ['lock/unlock'] },
  Campaign: { number: 62, route: 'proxy', http: ['election/campaign'] },
  Proclaim: { number: 63, route: 'proxy', http: ['election/proclaim'] },
  Leader: { number: 64, route: 'proxy', http: ['election/leader'] },
  Observe: { number: 65, route: 'proxy', http: ['election/observe'] },
  Resign: { number: 66, route: 'proxy', http: ['election/resign'] },

  OpenSession: { number: 70, route: 'proxy', http: ['relevo/session/open'] },
  ListLeases: { number: 71, route: 'leaderRead' },
  DescribeAuth: { number: 72, route: 'read' },
  CheckRights: { number: 73, route: 'read' },
  ListLeaseKeys: { number: 79, route: 'leaderRead' },
  DescribeCluster: { number: 80, route: 'read' },
  ListAlarms: { number: 81, route: 'read' },
  ChangeAlarm: { number: 82, route: 'write' },
  HeldRange: { number: 83, route: 'read' },
  RenewLeases: { number: 84, route: 'leaderRead' },
  DescribeRevisions: { number: 85, route: 'read', http: ['relevo/revision/describe'] },
  FindRevision: { number: 86, route: 'read', http: ['relevo/revision/find'] },
  DescribeMembers: { number: 87, route: 'read' },
  ChangeMember: { number: 88, route: 'write' },
  TransferLeadership: { number: 89, route: 'leaderRead' },
  Modify: { number: 90, route: 'write', http: ['relevo/kv/modify'] },
  SetReadOnly: { number: 91, route: 'write' },
} as const satisfies { readonly [Name in MethodName]: Row<RequestOf<Name>> };

function authChange(number: number, path: string) {
  return { number, route: 'write', overEtcd: 'sentOnce', http: [path] } as const;
}

function authRead(number: number, path: string) {
  return { number, route: 'read', overEtcd: 'leaderRead', http: [path] } as const;
}

function clusterChange(number: number, path: string) {
  return { number, route: 'proxy', overEtcd: 'sentOnce', http: [path] } as const;
}

function clusterRead(number: number, path: string) {
  return { number, route: 'proxy', overEtcd: 'leaderRead', http: [path] } as const;
}

function routeRange({ serializable }: Partial<Pick<RangeRequest, 'serializable'>>): Route {
  return serializable === true ? 'staleRead' : 'read';
}

/** What the route of a transaction depends on. */
interface TxnBranches {
  readonly success?: readonly TxnOperation[] | undefined;
  readonly failure?: readonly TxnOperation[] | undefined;
}

interface TxnOperation {
  readonly requestRange?: { readonly serializable?: boolean | undefined } | undefined;
  readonly requestTxn?: TxnBranches | undefined;
}

/**
 * A transaction with nothing but ranges is a read. The read may be stale if there is at least one range, and all ranges
 * are serializable.
 */
function routeTxn(txn: TxnBranches): Route {
  let route: Route | null = null;
  const pending = [txn];
  // The loop also visits the nested transactions that it appends.
  for (const { success = [], failure = [] } of pending) {
    for (const { requestRange, requestTxn } of [...success, ...failure]) {
      if (requestTxn !== undefined) pending.push(requestTxn);
      else if (requestRange === undefined) return 'write';
      else if (route !== 'read')
        route = routeRange({ serializable: requestRange.serializable === true });
    }
  }
  return route ?? 'read';
}

/** The methods that the proxy answers itself if the backend is Relevo, and those that the nodes answer. */
export type ProxyMethodName = {
  [Name in MethodName]: (typeof ROWS)[Name]['route'] extends 'proxy' ? Name : never;
}[MethodName];
export type NodeMethodName = Exclude<MethodName, ProxyMethodName>;

/** A method of any name. `METHODS` has the exact types. */
export interface Method extends Rpc, Row<never> {
  readonly name: MethodName;
}

export const METHODS = Object.fromEntries(
  Object.entries(ROWS).map(([name, row]) => [name, { name, ...RPCS[name as MethodName], ...row }]),
) as {
  readonly [Name in MethodName]: { readonly name: Name } & (typeof RPCS)[Name] &
    (typeof ROWS)[Name];
};

export const ALL_METHODS: readonly Method[] = Object.values(METHODS);

const BY_NUMBER = new Map(ALL_METHODS.map((method) => [method.number, method]));

/** Returns the method with this number, or undefined if this release has none. */
export const methodWithNumber = (number: number): Method | undefined => BY_NUMBER.get(number);
