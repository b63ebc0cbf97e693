/**
 * The rights that each request needs, written down independently of the operations. Each right of a row is necessary,
 * and together they are sufficient.
 */
import { ALL_METHODS, METHODS, type MethodName, type NewRequest } from '../../api/methods.js';
import { PURPOSES } from '../../api/purposes.js';
import { encode } from '../../protobuf/index.js';
import {
  isQuery,
  isWrite,
  parseRequest,
  type Guarded,
  type WriteOperation,
} from '../operations/index.js';
import { Driver, put } from '../testing/driver.js';
import type { AuthChange } from '../types.js';
import { LOGIN_ENDED, NO_LOGIN, type RequestUser } from './auth.js';

const LIMITS = { requestBytesMax: 999, txnOperationsMax: 9 };
const WRITE = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, timeMs: 1 } as const;
const [LEASE_OF_B, LEASE_OF_C_AND_D] = [1, 2];

const KEYS = ['a', 'b', 'c', 'd'] as const;
/** The right for all keys that begin with this letter. */
type Right = `${'read' | 'write'} ${(typeof KEYS)[number]}`;
const ALL_RIGHTS = KEYS.flatMap((key): Right[] => [`read ${key}`, `write ${key}`]);

/** An empty list means that any user may send the request. With `nothing`, it does not even need a login. */
type Needs = 'nothing' | 'root' | readonly Right[];

function row<Name extends MethodName>(name: Name, request: NewRequest<Name>, needs: Needs) {
  const payload = encode(METHODS[name].request, request as never);
  return { name, text: JSON.stringify(request), payload, needs };
}

const A = { key: 'a' };
const A_AND_B = { key: 'a', rangeEnd: 'c' };
const STEPS = [
  row('Range', A_AND_B, ['read a', 'read b']),
  row('Range', { ...A, countOnly: true }, ['read a']),
  row('Put', A, ['write a']),
  row('Put', { ...A, prevKv: true }, ['write a', 'read a']),
  row('Put', { ...A, lease: LEASE_OF_C_AND_D }, ['write a', 'write c', 'write d']),
  row('DeleteRange', A_AND_B, ['write a', 'write b']),
  row('DeleteRange', { ...A, prevKv: true }, ['write a', 'read a']),
  row('Txn', { compare: [A_AND_B, { key: 'c' }] }, ['read a', 'read b', 'read c']),
];

/** A step needs the same rights anywhere in a transaction, also in the branch that does not run. */
const TRANSACTIONS = STEPS.flatMap(({ name, text, needs }) => {
  const step = { [`request${name}`]: JSON.parse(text) as object };
  return [
    row('Txn', { success: [step, { requestTxn: {} }] }, needs),
    row('Txn', { failure: [{ requestTxn: {} }, { requestTxn: { success: [step] } }] }, needs),
  ];
});

const ROWS = [
  ...STEPS,
  ...TRANSACTIONS,
  row('HeldRange', A_AND_B, ['read a', 'read b']),
  row('Watch', { createRequest: A_AND_B }, ['read a', 'read b']),
  row('Modify', { ...A, value: '1' }, ['write a']),
  row('Modify', { ...A, add: 1 }, ['write a', 'read a']),
  row('Modify', { ...A, value: '1', compare: [A, { key: 'b' }] }, ['write a', 'read a', 'read b']),
  row('Modify', { ...A, value: '1', lease: LEASE_OF_B }, ['write a', 'write b']),
  row('DescribeRevisions', { revisions: [{}, A, { key: 'b' }] }, ['read a', 'read b']),
  row('FindRevision', {}, []),

  row('LeaseGrant', { TTL: 9 }, []),
  row('LeaseRevoke', { ID: LEASE_OF_C_AND_D }, ['write c', 'write d']),
  row('LeaseKeepAlive', { ID: LEASE_OF_B }, ['write b']),
  row('RenewLeases', { leases: [{ ID: LEASE_OF_B }, { ID: LEASE_OF_C_AND_D }] }, [
    'write b',
    'write c',
    'write d',
  ]),
  row('LeaseTimeToLive', { ID: LEASE_OF_B }, []),
  row('LeaseTimeToLive', { ID: LEASE_OF_B, keys: true }, ['read b']),
  row('ListLeaseKeys', { lease: LEASE_OF_C_AND_D }, ['read c', 'read d']),
  row('ListLeases', {}, ['read b', 'read c', 'read d']),

  row('AuthStatus', {}, 'nothing'),
  row('DescribeAuth', {}, 'nothing'),
  row('AuthEnable', {}, 'root'),
  row('AuthDisable', {}, 'root'),
  row('UserGet', { name: 'ada' }, []),
  row('UserGet', { name: 'root' }, 'root'),
  row('UserList', {}, 'root'),
  row('UserAdd', { name: 'eve', password: 'new' }, 'root'),
  row('UserChangePassword', { name: 'ada', password: 'new' }, 'root'),
  row('UserDelete', { name: 'ada' }, 'root'),
  row('UserGrantRole', { user: 'ada', role: 'root' }, 'root'),
  row('UserRevokeRole', { name: 'ada', role: 'read' }, 'root'),
  row('RoleGet', { role: 'read' }, []),
  row('RoleGet', { role: 'root' }, 'root'),
  row('RoleList', {}, 'root'),
  row('RoleAdd', { name: 'new' }, 'root'),
  row('RoleDelete', { role: 'read' }, 'root'),
  row('RoleGrantPermission', { name: 'read', perm: A }, 'root'),
  row('RoleRevokePermission', { role: 'read', key: 'a', rangeEnd: 'b' }, 'root'),

  row('ListAlarms', {}, 'nothing'),
  row('DescribeMembers', {}, 'nothing'),
  row('DescribeCluster', {}, []),
  row('Compact', { revision: 2 }, 'root'),
  row('Snapshot', {}, 'root'),
  row('ChangeAlarm', { action: 1, alarm: 1 }, 'root'),
  row('ChangeMember', { action: 'remove', id: 2 }, 'root'),
  row('SetReadOnly', { isReadOnly: true }, 'root'),
  row('TransferLeadership', {}, 'root'),
  ...Object.keys(PURPOSES).map((purpose) =>
    row('CheckRights', { purpose }, purpose === 'status' ? [] : 'root'),
  ),
];

/** Returns a state in which ada has these rights, through her roles `read` and `write`. */
function stateWith(rights: readonly Right[]): Driver {
  const driver = new Driver();
  const apply = (operation: WriteOperation) => driver.apply({ ...WRITE, operation });
  const change = (kind: AuthChange['change'], details: Partial<AuthChange> = {}) =>
    apply({
      kind: 'auth',
      change: kind,
      user: '',
      role: '',
      verifier: '',
      permission: null,
      ...details,
    });
  for (const lease of [LEASE_OF_B, LEASE_OF_C_AND_D]) apply({ kind: 'grant', lease, ttl: 9 });
  apply(put('b', '1', { lease: LEASE_OF_B }));
  for (const key of 'cd') apply(put(key, '1', { lease: LEASE_OF_C_AND_D }));
  for (const user of ['root', 'ada']) change('add-user', { user });
  for (const role of ['root', 'read', 'write']) {
    change('add-role', { role });
    change('grant-role', { user: role === 'root' ? 'root' : 'ada', role });
  }
  for (const right of rights) {
    const [access, key] = right.split(' ') as ['read' | 'write', string];
    const end = String.fromCharCode(key.charCodeAt(0) + 1);
    change('grant-permission', { role: access, permission: { key, end, access } });
  }
  change('enable');
  return driver;
}

/** Asks the store in each way that a node does, and returns the distinct answers: `ok`, or the code of a refusal. */
function verdictOf(
  operation: Guarded,
  user: RequestUser,
  rights = ALL_RIGHTS as readonly Right[],
): string {
  const driver = stateWith(rights);
  const { store } = driver;
  const context = { user, deadlines: null, audit: () => undefined };
  const answers: (object | null)[] = [
    store.authorizeRead(operation, user) ??
      (isQuery(operation) ? store.answer(operation, context) : null),
  ];
  if (isWrite(operation)) {
    const write = { ...WRITE, operation, ...(user !== NO_LOGIN && { user }) };
    answers.push(store.authorizeWrite(write), store.answerUnlessNew(write), driver.apply(write));
  }
  return [
    ...new Set(answers.map((answer) => (answer && 'code' in answer ? answer.code : 'ok'))),
  ].join();
}

test('each method of a node has a row, except the login', () => {
  const methods = ALL_METHODS.filter(({ route }) => route !== 'proxy' && route !== 'login');
  expect(new Set(ROWS.map(({ name }) => name))).toEqual(new Set(methods.map(({ name }) => name)));
});

test.each(ROWS)('$name $text needs $needs', ({ name, payload, needs }) => {
  const parsed = parseRequest(METHODS[name], payload, LIMITS);
  const operation = (parsed.kind === 'new-password' ? parsed.change : parsed) as Guarded;
  expect(verdictOf(operation, 'root')).toBe('ok');
  expect(verdictOf(operation, LOGIN_ENDED)).toBe('login-expired');
  expect(verdictOf(operation, NO_LOGIN)).toBe(needs === 'nothing' ? 'ok' : 'not-authenticated');
  if (needs === 'root') {
    expect(verdictOf(operation, 'ada')).toBe('permission-denied');
    return;
  }
  const rights = needs === 'nothing' ? [] : needs;
  expect(verdictOf(operation, 'ada', rights)).toBe('ok');
  for (const missing of rights) {
    const others = ALL_RIGHTS.filter((right) => right !== missing);
    expect([missing, verdictOf(operation, 'ada', others)]).toEqual([missing, 'permission-denied']);
  }
});
