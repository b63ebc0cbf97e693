/**
 * `relevo auth`, `relevo user` and `relevo role` manage logins and permissions, with the same model as etcd. Each
 * action calls the library's `Auth`.
 */
import type { Access, Auth, KeySelector, Permission, WriteOptions } from '../../index.js';
import { formatBytes } from '../output/bytes.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, UsageError } from '../exit-code.js';
import type { Options } from '../command.js';
import { withSubcommands, type Actions, type ActionInput } from '../subcommands.js';

/** An action resolves with true if it has printed its own output. Otherwise `runAction` prints OK. */
type Action = (auth: Auth, input: ActionInput, writeOptions: WriteOptions) => Promise<unknown>;

const ACCESS: readonly Access[] = ['read', 'write', 'read-write'];

const AUTH_ACTIONS: Actions<Action> = {
  status: ['', showStatus],
  enable: [
    '[ROOT-PASSWORD]',
    async (auth, { invocation, words: [password] }) =>
      auth.enable(
        password === undefined ? undefined : await readPassword(invocation, password),
        invocation.callOptions(),
      ),
  ],
  disable: ['', (auth, _, writeOptions) => auth.disable(writeOptions)],
};

const USER_ACTIONS: Actions<Action> = {
  list: ['', showUsers],
  add: [
    'NAME [PASSWORD]',
    async (auth, { invocation, words: [name = '', password] }, writeOptions) => {
      // In etcdctl, this gives the user a password. Here the password would become a part of the name.
      if (name.includes(':') && password === undefined) {
        throw new UsageError('expected user add NAME PASSWORD, with a space and not a colon');
      }
      await auth.addUser(
        name,
        password === undefined ? null : await readPassword(invocation, password),
        writeOptions,
      );
    },
  ],
  password: [
    'NAME PASSWORD',
    async (auth, { invocation, words: [name = '', password = ''] }, writeOptions) =>
      auth.setPassword(name, await readPassword(invocation, password), writeOptions),
  ],
  remove: [
    'NAME',
    (auth, { words: [name = ''] }, writeOptions) => auth.removeUser(name, writeOptions),
  ],
  grant: [
    'NAME ROLE',
    (auth, { words: [name = '', role = ''] }, writeOptions) =>
      auth.grantRole(name, role, writeOptions),
  ],
  revoke: [
    'NAME ROLE',
    (auth, { words: [name = '', role = ''] }, writeOptions) =>
      auth.revokeRole(name, role, writeOptions),
  ],
};

const ROLE_ACTIONS: Actions<Action> = {
  list: ['', showRoles],
  add: ['NAME', (auth, { words: [name = ''] }, writeOptions) => auth.addRole(name, writeOptions)],
  remove: [
    'NAME',
    (auth, { words: [name = ''] }, writeOptions) => auth.removeRole(name, writeOptions),
  ],
  permit: [
    'NAME ACCESS KEY',
    (auth, { invocation, words: [name = '', access = '', key = ''], options }, writeOptions) => {
      const known = ACCESS.find((each) => each === access);
      if (known === undefined) throw new UsageError(`"${access}": use ${ACCESS.join(', ')}`);
      return auth.permit(name, known, parseSelector(invocation, key, options), writeOptions);
    },
  ],
  forbid: [
    'NAME KEY',
    (auth, { invocation, words: [name = '', key = ''], options }, writeOptions) =>
      auth.forbid(name, parseSelector(invocation, key, options), writeOptions),
  ],
};

export const auth = withSubcommands(
  'auth',
  'show or change whether requests need a login',
  AUTH_ACTIONS,
  runAction,
  {
    help: `
auth enable SECRET      adds the user root with this password, and from then on every request needs a user
relevo --user root:SECRET ...   sends a command as this user (or set RELEVO_USER)
Give - as the password to read it from standard input.`,
  },
);

export const user = withSubcommands('user', 'show or change the users', USER_ACTIONS, runAction, {
  help: '\nA user without a password cannot log in with one, and cannot get one later. Give - as the password to read it from standard input.',
});

export const role = withSubcommands(
  'role',
  'show or change the roles, which give users access to keys',
  ROLE_ACTIONS,
  runAction,
  {
    help: `
role permit app read config/ --prefix      users with the role app may read all keys that start with config/
role permit app read-write lock            and read and write the key lock
The role root permits everything.`,
    options: (parser) =>
      parser.option('--prefix', 'all keys that start with this text (permit, forbid)'),
  },
);

async function runAction(run: Action, input: ActionInput): Promise<ExitCode> {
  const { print } = input.invocation;
  const client = await input.invocation.client();
  const hasPrinted = (await run(client.auth, input, input.invocation.writeOptions())) === true;
  if (!hasPrinted && print.isJson) print.json({ ok: true });
  else if (!hasPrinted) print.line('OK');
  return ExitCode.ok;
}

async function showStatus(auth: Auth, { invocation }: ActionInput): Promise<true> {
  const { print } = invocation;
  const { enabled, users, roles } = await auth.status(invocation.readOptions());
  if (print.isJson) print.json({ enabled, users: users.length, roles: roles.length });
  else print.line(enabled ? 'enabled: every request needs a user' : 'not enabled');
  return true;
}

async function showUsers(auth: Auth, { invocation }: ActionInput): Promise<true> {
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

async function showRoles(auth: Auth, { invocation }: ActionInput): Promise<true> {
  const { print } = invocation;
  const { roles, all } = await auth.status(invocation.readOptions());
  if (print.isJson) {
    const toJson = (permissions: readonly Permission[]) =>
      permissions.map((each) => ({ access: each.access, keys: formatRange(each) }));
    print.json({
      roles: roles.map(({ name, permissions }) => ({
        name,
        permissions: toJson(permissions),
      })),
    });
    return true;
  }
  const rows = roles.flatMap(({ name, permissions }) =>
    permissions.length === 0
      ? [[name, '', '']]
      : permissions.map((each) => [name, each.access, formatRange(each)]),
  );
  print.table(['ROLE', 'ACCESS', 'KEYS'], rows);
  if (!all) print.note('only users with the role root see the others');
  return true;
}

function formatRange({ key, end }: Permission): string {
  if (end === null) return formatBytes(key);
  return end.length === 1 && end[0] === 0
    ? `from ${formatBytes(key)} on`
    : `${formatBytes(key)} to ${formatBytes(end)}`;
}

function parseSelector(invocation: Invocation, argument: string, options: Options): KeySelector {
  const key = invocation.key(argument);
  return options['prefix'] === true ? { prefix: key } : { key };
}

/** Returns the argument, or standard input for `-`, without a final line break. */
async function readPassword(invocation: Invocation, argument: string): Promise<string> {
  const text =
    argument === '-' ? Buffer.from(await invocation.value('-')).toString('utf8') : argument;
  return text.replace(/\r?\n$/, '');
}
