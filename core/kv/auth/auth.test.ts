import fc from 'fast-check';
import { decodeCommand, encodeCommand } from '../commands/command-text.js';
import { SnapshotRestorer } from '../snapshot/snapshot-restorer.js';
import { Store } from '../store.js';
import { AUTH_CHANGES } from '../types.js';
import type { Applied } from '../commands/command.js';
import type { WriteOperation } from '../operations/index.js';
import type { AuthChange, Operation } from '../types.js';

const NOTHING = { user: '', role: '', verifier: '', permission: null };

function change(name: AuthChange['change'], details: Partial<AuthChange> = {}): AuthChange {
  return { kind: 'auth', change: name, ...NOTHING, ...details };
}

/** Applies each write through its text, as every node does. */
class State {
  store = new Store();

  write(operation: WriteOperation, user?: string, sequence = 0): Applied {
    const session = sequence === 0 ? 0 : 1;
    const numbers = { session, sequence, lowestAwaited: session };
    const command = { kind: 'write', ...numbers, operation, ...(user && { user }) } as const;
    const text = encodeCommand(command);
    expect(decodeCommand(text)).toEqual(command);
    return this.store.apply(this.store.appliedIndex + 1, text);
  }

  /** As the leader proposes it after it has checked the present password. */
  logIn(user: string, digest: string): Applied {
    const checkedAt = this.store.auth.tables.revision;
    const command = { kind: 'login', user, digest, checkedAt } as const;
    expect(decodeCommand(encodeCommand(command))).toEqual(command);
    return this.store.apply(this.store.appliedIndex + 1, encodeCommand(command));
  }

  /** The code of the refusal, or the kind of the result. */
  told(operation: WriteOperation, user?: string): string {
    const applied = this.write(operation, user);
    return applied.kind === 'refused' ? applied.code : applied.kind;
  }

  /** Root, and ada, who may read all keys that start with `a`, and write `ab`. */
  static withUsers(): State {
    const state = new State();
    state.store.apply(1, '"open-session":{}');
    for (const each of [
      change('add-user', { user: 'root', verifier: 'v' }),
      change('grant-role', { user: 'root', role: 'root' }),
      change('add-user', { user: 'ada', verifier: 'w' }),
      change('add-role', { role: 'some' }),
      change('grant-permission', {
        role: 'some',
        permission: { key: 'a', end: 'b', access: 'read' },
      }),
      change('grant-permission', {
        role: 'some',
        permission: { key: 'ab', end: null, access: 'write' },
      }),
      change('grant-role', { user: 'ada', role: 'some' }),
      change('enable'),
    ]) {
      expect(state.told(each)).toBe('auth');
    }
    return state;
  }
}

const put = (key: string, prevKv = false): Operation => ({
  kind: 'put',
  key,
  value: '1',
  lease: 0,
  prevKv,
});
const range = (key: string, end: string | null = null): Operation => ({
  kind: 'range',
  key,
  end,
  limit: 0,
  revision: 0,
  keysOnly: false,
  countOnly: false,
});
const remove = (key: string, end: string | null = null): Operation => ({
  kind: 'delete',
  key,
  end,
  prevKv: false,
});
const txn = (success: Operation[], failure: Operation[] = []): Operation => {
  return { kind: 'txn', compares: [], success, failure };
};

test('a user may do what the roles permit, and nothing else', () => {
  const state = State.withUsers();
  const table: readonly (readonly [WriteOperation, string, string])[] = [
    // What is done, by nobody, and by ada. Root may do everything.
    [put('ab'), 'not-authenticated', 'put'],
    [put('ab', true), 'not-authenticated', 'put'],
    [put('a'), 'not-authenticated', 'permission-denied'],
    [put('b'), 'not-authenticated', 'permission-denied'],
    [range('a', 'b'), 'not-authenticated', 'range'],
    [range('a', 'b\0'), 'not-authenticated', 'permission-denied'],
    [range('aa', '\0'), 'not-authenticated', 'permission-denied'],
    [range('b'), 'not-authenticated', 'permission-denied'],
    [remove('ab'), 'not-authenticated', 'delete'],
    [remove('ab', 'ac'), 'not-authenticated', 'permission-denied'],
    [txn([put('ab'), range('a')]), 'not-authenticated', 'txn'],
    // The other branch is checked as well.
    [txn([put('ab')], [range('b')]), 'not-authenticated', 'permission-denied'],
    [txn([txn([put('b')])]), 'not-authenticated', 'permission-denied'],
    [change('add-user', { user: 'eve' }), 'not-authenticated', 'permission-denied'],
    [change('disable'), 'not-authenticated', 'permission-denied'],
  ];
  for (const [operation, nobody, ada] of table) {
    expect([state.told(operation), state.told(operation, 'ada')]).toEqual([nobody, ada]);
  }
  expect(state.told(put('b'), 'root')).toBe('put');
  expect(state.told(put('ab'), 'eve')).toBe('permission-denied');
});

test('neighbouring permissions cover a range together', () => {
  const state = State.withUsers();
  const permission = { key: 'b', end: 'd', access: 'read-write' } as const;
  expect(state.told(range('a', 'd'), 'ada')).toBe('permission-denied');
  state.write(change('grant-permission', { role: 'some', permission }), 'root');
  expect(state.told(range('a', 'd'), 'ada')).toBe('range');
  expect(state.told(remove('a', 'd'), 'ada')).toBe('permission-denied');
  expect(state.told(remove('b', 'd'), 'ada')).toBe('delete');
  state.write(change('revoke-permission', { role: 'some', permission }), 'root');
  expect(state.told(range('a', 'd'), 'ada')).toBe('permission-denied');
});

test.each([
  change('set-password', { user: 'ada', verifier: 'x' }),
  change('remove-user', { user: 'ada' }),
  change('disable'),
])('a login counts for the quota, and ends with $change', (ending) => {
  const state = State.withUsers();
  const { memory } = state.store;
  state.logIn('ada', 'digest');
  expect(state.store.auth.userOf('digest')).toBe('ada');
  expect(state.store.memory).toBeGreaterThan(memory);
  state.write(ending, 'root');
  expect(state.store.auth.userOf('digest')).toBeUndefined();
});

test('a snapshot has the logins of its beginning', () => {
  const state = State.withUsers();
  state.logIn('ada', 'old');
  const lines = [...state.store.lines()];
  const cursor = state.store.beginSnapshot();
  const login = state.store.appliedIndex;
  state.store.apply(login + 1, encodeCommand({ kind: 'expire-login', login }));
  state.logIn('ada', 'new');
  const written: string[] = [];
  for (let next = cursor.next(5); next !== null; next = cursor.next(5)) written.push(...next);
  expect(written).toEqual(lines);
  expect(state.store.auth.logins.all()).toMatchObject([{ digest: 'new' }]);
});

test('a write that was carried out is not called refused when its user loses the right', () => {
  const state = State.withUsers();
  expect(state.write(put('ab', true), 'ada', 1)).toMatchObject({ kind: 'put' });
  const { revision } = state.store;
  state.write(change('revoke-role', { user: 'ada', role: 'some' }), 'root');
  const again = { kind: 'put', revision, previous: null, pairsOmitted: true };
  expect(state.write(put('ab', true), 'ada', 1)).toEqual(again);
  // Another one is refused, and changes nothing: not even which answers the session awaits.
  const before = state.store.hash();
  for (const user of ['ada', undefined]) {
    expect(state.write(put('ab'), user, 2 ** 40)).toMatchObject({ kind: 'refused' });
  }
  expect(state.store.hash()).toBe(before);
  state.write(change('grant-role', { user: 'ada', role: 'some' }), 'root');
  expect(state.write(put('ab'), 'ada', 2)).toMatchObject({ kind: 'put' });
});

test('root keeps its rights while authentication is enabled', () => {
  const state = State.withUsers();
  state.write(change('add-role', { role: 'root' }), 'root');
  const taken = [
    change('remove-role', { role: 'root' }),
    change('remove-user', { user: 'root' }),
    change('revoke-role', { user: 'root', role: 'root' }),
  ];
  for (const each of taken) expect(state.told(each, 'root')).toBe('invalid-auth-change');
  expect(state.told(change('disable'), 'root')).toBe('auth');
  expect(state.told(put('anything'))).toBe('put');
  for (const each of taken.toReversed()) expect(state.told(each)).toBe('auth');
  expect(state.told(change('enable'))).toBe('no-root-user');
});

test('a new role with the name of a removed role has no users', () => {
  const state = State.withUsers();
  for (const name of ['remove-role', 'add-role'] as const)
    state.write(change(name, { role: 'some' }), 'root');
  expect(state.store.auth.viewFor('ada')).toMatchObject({ users: [{ roles: [] }], roles: [] });
});

test('a login is refused if authentication was disabled while its password was checked', () => {
  const state = State.withUsers();
  state.write(change('disable'), 'root');
  expect(state.logIn('ada', 'late')).toMatchObject({ code: 'auth-disabled' });
});

test('no permission covers the empty key', () => {
  const state = State.withUsers();
  const permission = { key: '\0', end: '\0', access: 'read' } as const;
  state.write(change('grant-permission', { role: 'some', permission }), 'root');
  expect(['', '\0'].map((key) => state.store.auth.mayRead('ada', { key, end: null }))).toEqual([
    false,
    true,
  ]);
});

test('what a user sees of the others', () => {
  const { auth } = State.withUsers().store;
  expect(auth.viewFor('root').users.map(({ name }) => name)).toEqual(['ada', 'root']);
  const own = auth.viewFor('ada', true);
  expect(own).toMatchObject({
    all: false,
    users: [{ name: 'ada', roles: ['some'], verifier: '' }],
  });
  expect(own.roles).toHaveLength(1);
  expect(auth.viewFor(undefined, true)).toMatchObject({ users: [], roles: [], enabled: true });
});

const name = fc.constantFrom('root', 'ada', 'bob', '');
const someChange = fc
  .record({
    change: fc.constantFrom(...AUTH_CHANGES),
    user: name,
    role: name,
    verifier: fc.constantFrom('', 'v'),
    permission: fc.option(
      fc.record({
        key: fc.constantFrom('', 'a', 'b\xff'),
        end: fc.constantFrom(null, 'b', '\0'),
        access: fc.constantFrom('read', 'write', 'read-write'),
      }),
    ),
  })
  .map((each): AuthChange => ({ kind: 'auth', ...each }));

test('any users survive a snapshot', () => {
  fc.assert(
    fc.property(fc.array(someChange, { maxLength: 40 }), (changes) => {
      const state = State.withUsers();
      for (const [at, each] of changes.entries()) {
        state.write(each, state.store.auth.enabled ? 'root' : undefined);
        state.logIn(each.role, `digest ${at}`);
      }
      const lines = [...state.store.lines()];
      const restorer = new SnapshotRestorer();
      for (const line of lines) restorer.add(line);
      const restored = Store.restored(restorer, state.store.appliedIndex);
      expect([...restored.lines()]).toEqual(lines);
      expect(restored.auth.contents()).toEqual(state.store.auth.contents());
      expect(restored.memory).toBe(state.store.memory);
    }),
  );
});

test.each<[AuthChange['change'], Partial<AuthChange>, Applied['kind']]>([
  ['add-user', { user: '' }, 'refused'],
  ['add-user', { user: 'ada', verifier: 'other' }, 'refused'],
  ['add-role', { role: '' }, 'refused'],
  ['grant-role', { user: 'ada', role: 'unknown' }, 'refused'],
  ['grant-role', { user: 'ada', role: 'some' }, 'auth'],
  ['revoke-role', { user: 'ada', role: 'root' }, 'refused'],
  [
    'revoke-permission',
    { role: 'some', permission: { key: 'a', end: 'c', access: 'read' } },
    'refused',
  ],
  ['enable', {}, 'auth'],
])('%s %j changes nothing', (name, details, kind) => {
  const state = State.withUsers();
  const { tables } = state.store.auth;
  expect(state.write(change(name, details), 'root').kind).toBe(kind);
  expect(state.store.auth.tables).toEqual(tables);
});
