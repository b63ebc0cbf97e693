import fc from 'fast-check';
import { Auth } from './auth.js';
import { decodeCommand } from './command-decoding.js';
import { encodeCommand } from './command-encoding.js';
import { SnapshotRestorer } from './snapshot-restore.js';
import { Store } from './store.js';
import { AUTH_CHANGES } from './types.js';
import type { Applied, AuthChange, Operation, WriteOperation } from './types.js';

const NOTHING = { user: '', role: '', salt: '', verifier: '', login: '', permission: null };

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
      change('add-user', { user: 'root', salt: 's', verifier: 'v' }),
      change('grant-role', { user: 'root', role: 'root' }),
      change('add-user', { user: 'ada', salt: 's', verifier: 'w' }),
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

const put = (key: string, returnPrevious = false): Operation => ({
  ...{ kind: 'put', key, value: '1', lease: 0, returnPrevious },
});
const range = (key: string, end: string | null = null): Operation => ({
  ...{ kind: 'range', key, end, limit: 0, revision: 0, keysOnly: false, countOnly: false },
});
const remove = (key: string, end: string | null = null): Operation => ({
  ...{ kind: 'delete', key, end, returnPrevious: false },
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

test('a login needs the password, and ends when that changes', () => {
  const users = State.withUsers();
  const login = (verifier: string) => change('login', { user: 'ada', verifier, login: 'digest' });
  expect(users.told(login('wrong'))).toBe('login-failed');
  expect(users.store.auth.userOf('digest')).toBeUndefined();
  expect(users.told(login('w'))).toBe('auth');
  expect(users.store.auth.userOf('digest')).toBe('ada');
  users.write(change('set-password', { user: 'ada', salt: 't', verifier: 'x' }), 'root');
  expect(users.store.auth.userOf('digest')).toBeUndefined();
});

test('a write that was carried out is not called refused when its user loses the right', () => {
  const state = State.withUsers();
  expect(state.write(put('ab', true), 'ada', 1)).toMatchObject({ kind: 'put' });
  const { revision } = state.store;
  state.write(change('revoke-role', { user: 'ada', role: 'some' }), 'root');
  const again = { kind: 'put', revision, previous: null, readGone: true };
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
  const taken = [
    change('remove-user', { user: 'root' }),
    change('revoke-role', { user: 'root', role: 'root' }),
  ];
  for (const each of taken) expect(state.told(each, 'root')).toBe('invalid-auth-change');
  expect(state.told(change('disable'), 'root')).toBe('auth');
  expect(state.told(put('anything'))).toBe('put');
  for (const each of taken.toReversed()) expect(state.told(each)).toBe('auth');
  expect(state.told(change('enable'))).toBe('no-root-user');
});

test('what a user sees of the others', () => {
  const { auth } = State.withUsers().store;
  expect(auth.viewFor('root', '').users.map(({ name }) => name)).toEqual(['ada', 'root']);
  const own = auth.viewFor('ada', 'root');
  expect(own).toMatchObject({ all: false, salt: 's', users: [{ name: 'ada', roles: ['some'] }] });
  expect(own.roles).toHaveLength(1);
  expect(auth.viewFor(undefined, '')).toMatchObject({ users: [], roles: [], enabled: true });
});

const name = fc.constantFrom('root', 'ada', 'bob', '');
const someChange = fc
  .record({
    change: fc.constantFrom(...AUTH_CHANGES),
    user: name,
    role: name,
    salt: fc.constantFrom('', 's'),
    verifier: fc.constantFrom('', 'v'),
    login: fc.constantFrom('d1', 'd2'),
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
      const state = new State();
      for (const each of changes) state.write(each, state.store.auth.enabled ? 'root' : undefined);
      const lines = [...state.store.lines()];
      const restorer = new SnapshotRestorer();
      for (const line of lines) restorer.add(line);
      const restored = Store.restored(restorer, state.store.appliedIndex);
      expect([...restored.lines()]).toEqual(lines);
      expect(restored.auth.tables).toEqual(state.store.auth.tables);
      expect(restored.memory).toBe(state.store.memory);
    }),
  );
});

test('the number of logins is limited: the oldest one ends', () => {
  const logins = new Map(Array.from({ length: 10_000 }, (_, n) => [`d${n}`, 'ada']));
  const { tables } = State.withUsers().store.auth;
  const full = new Auth({ ...tables, logins });
  const after = full.changed(change('login', { user: 'ada', verifier: 'w', login: 'new' }));
  if (!(after instanceof Auth)) throw new Error(after.message);
  expect([after.userOf('d0'), after.userOf('d1'), after.userOf('new')]).toEqual([
    undefined,
    'ada',
    'ada',
  ]);
});
