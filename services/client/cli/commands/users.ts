/**
 * `relevo auth`, `relevo user` and `relevo role` manage logins and permissions, with the same model as etcd. Each
 * action calls the library's `Auth`.
 */
import type { Access, Auth, KeySelector, Permission, WriteOptions } from '../../index.js';
import { shown } from '../output/bytes.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, UsageError } from '../exit-code.js';
import type { Options } from '../command.js';
import { withSubcommands, type Actions, type Words } from './subcommands.js';

/** An action resolves with true if it has printed its own output. Otherwise `runAction` prints OK. */
type Action = (auth: Auth, given: Words, write: WriteOptions) => Promise<unknown>;

const ACCESS: readonly Access[] = ['read', 'write', 'read-write'];

const AUTH: Actions<Action> = {
  status: ['', showStatus],
  enable: [
    '[ROOT-PASSWORD]',
    async (auth, { invocation, words: [password] }) =>
      auth.enable(
        password === undefined ? undefined : await secret(invocation, password),
        invocation.callOptions(),
      ),
  ],
  disable: ['', (auth, _, write) => auth.disable(write)],
};

const USER: Actions<Action> = {
  list: ['', showUsers],
  add: [
    'NAME [PASSWORD]',
    async (auth, { invocation, words: [name = '', password] }, write) => {
      // In etcdctl, this gives the user a password. Here the password would become a part of the name.
      if (name.includes(':') && password === undefined) {
        throw new UsageError('expected user add NAME PASSWORD, with a space and not a colon');
      }
      await auth.addUser(
        name,
        password === undefined ? null : await secret(invocation, password),
        write,
      );
    },
  ],
  password: [
    'NAME PASSWORD',
    async (auth, { invocation, words: [name = '', password = ''] }, write) =>
      auth.setPassword(name, await secret(invocation, password), write),
  ],
  remove: ['NAME', (auth, { words: [name = ''] }, write) => auth.removeUser(name, write)],
  grant: [
    'NAME ROLE',
    (auth, { words: [name = '', role = ''] }, write) => auth.grantRole(name, role, write),
  ],
  revoke: [
    'NAME ROLE',
    (auth, { words: [name = '', role = ''] }, write) => auth.revokeRole(name, role, write),
  ],
};

const ROLE: Actions<Action> = {
  list: ['', showRoles],
  add: ['NAME', (auth, { words: [name = ''] }, write) => auth.addRole(name, write)],
  remove: ['NAME', (auth, { words: [name = ''] }, write) => auth.removeRole(name, write)],
  permit: [
    'NAME ACCESS KEY',
    (auth, { invocation, words: [name = '', access = '', key = ''], options }, write) => {
      const known = ACCESS.find((each) => each === access);
      if (known === undefined) throw new UsageError(`"${access}": use ${ACCESS.join(', ')}`);
      return auth.permit(name, known, keysOf(invocation, key, options), write);
    },
  ],
  forbid: [
    'NAME KEY',
    (auth, { invocation, words: [name = '', key = ''], options }, write) =>
      auth.forbid(name, keysOf(invocation, key, options), write),
  ],
};

export const auth = withSubcommands(
  'auth',
  'show or change whether requests need a login',
  AUTH,
  carryOut,
  {
    help: `
auth enable SECRET      adds the user root with this password, and from then on every request needs a user
relevo --user root:SECRET ...   sends a command as this user (or set RELEVO_USER)
Give - as the password to read it from standard input.`,
  },
);

export const user = withSubcommands('user', 'show or change the users', USER, carryOut, {
  help: '\nA user without a password cannot log in with one, and cannot get one later. Give - as the password to read it from standard input.',
});

export const role = withSubcommands(
  'role',
  'show or change the roles, which give users access to keys',
  ROLE,
  carryOut,
  {
    help: `
role permit app read config/ --prefix      users with the role app may read all keys that start with config/
role permit app read-write lock            and read and write the key lock
The role root permits everything.`,
    options: (parser) =>
      parser.option('--prefix', 'all keys that start with this text (permit, forbid)'),
  },
);

async function carryOut(run: Action, given: Words): Promise<ExitCode> {
  const { print } = given.invocation;
  const client = await given.invocation.client();
  const isShown = (await run(client.auth, given, given.invocation.writeOptions())) === true;
  if (!isShown && print.isJson) print.json({ ok: true });
  else if (!isShown) print.line('OK');
  return ExitCode.ok;
}

async function showStatus(auth: Auth, { invocation }: Words): Promise<true> {
  const { print } = invocation;
  const { enabled, users, roles } = await auth.status(invocation.readOptions());
  if (print.isJson) print.json({ enabled, users: users.length, roles: roles.length });
  else print.line(enabled ? 'enabled: every request needs a user' : 'not enabled');
  return true;
}

async function showUsers(auth: Auth, { invocation }: Words): Promise<true> {
  const { print } = invocation;
  const { users, all } = await auth.status(invocation.readOptions());
  if (print.isJson) print.json({ users });
  else {
    const rows = users.map(({ name, roles, hasPassword }) => {
      return [name, roles.join(', '), hasPassword ? 'yes' : 'no'];
    });
    print.table(['USER', 'ROLES', 'PASSWORD'], rows);
    if (!all) print.note('only users with the role root see the others');
  }
  return true;
}

async function showRoles(auth: Auth, { invocation }: Words): Promise<true> {
  const { print } = invocation;
  const { roles, all } = await auth.status(invocation.readOptions());
  if (print.isJson) {
    const permissionsOf = (permissions: readonly Permission[]) =>
      permissions.map((each) => ({ access: each.access, keys: shownRange(each) }));
    print.json({
      roles: roles.map(({ name, permissions }) => ({
        name,
        permissions: permissionsOf(permissions),
      })),
    });
    return true;
  }
  const rows = roles.flatMap(({ name, permissions }) =>
    permissions.length === 0
      ? [[name, '', '']]
      : permissions.map((each) => [name, each.access, shownRange(each)]),
  );
  print.table(['ROLE', 'ACCESS', 'KEYS'], rows);
  if (!all) print.note('only users with the role root see the others');
  return true;
}

function shownRange({ key, end }: Permission): string {
  if (end === null) return shown(key);
  return end.length === 1 && end[0] === 0
    ? `from ${shown(key)} on`
    : `${shown(key)} to ${shown(end)}`;
}

function keysOf(invocation: Invocation, word: string, options: Options): KeySelector {
  const key = invocation.key(word);
  return options['prefix'] === true ? { prefix: key } : { key };
}

/** Returns the argument, or standard input for `-`, without a final line break. */
async function secret(invocation: Invocation, word: string): Promise<string> {
  const text = word === '-' ? Buffer.from(await invocation.value('-')).toString('utf8') : word;
  return text.replace(/\r?\n$/, '');
}
