/** `relevo auth`, `relevo user` and `relevo role` manage logins and permissions, with the same model as etcd. */
import { setTimeout as sleep } from 'node:timers/promises';
import { STATE_INTERVAL_MS } from '#core/envelope/frames.js';
import { decodeText } from '#runtime/text/encoding.js';
import type { Access, Auth, KeySelector, Permission, WriteOptions } from '#library/index.js';
import { describeNode } from '../cluster/status-client.js';
import { formatBytes } from '../output/bytes.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { requireUtf8 } from '../command.js';
import { listOption } from '../prefix-options.js';
import { isPrefixRange, parseRights, setServiceUser, type RightOptions } from '../service-user.js';
import { withSubcommands, type Actions } from '../subcommands.js';

interface ActionContext {
  readonly invocation: Invocation;
  readonly auth: Auth;
  readonly options: WriteOptions;
  /** Whether the user gave `--prefix`. */
  readonly isPrefix: boolean;
  readonly rights: RightOptions;
}

type Action = (context: ActionContext, ...args: string[]) => Promise<unknown>;

/** These actions print their own output. After any other action, `runAction` prints OK. */
const QUERIES: readonly Action[] = [showStatus, showUsers, showRoles];

/** `auth enable` asks this often whether all members have the change. */
const STATUS_ATTEMPTS = 10;

const ACCESS_LEVELS: readonly Access[] = ['read', 'write', 'read-write'];

const AUTH_ACTIONS: Actions<Action> = {
  status: ['', showStatus],
  enable: ['[ROOT-PASSWORD]', enable],
  disable: ['', ({ auth, options }) => auth.disable(options)],
};

const USER_ACTIONS: Actions<Action> = {
  list: ['', showUsers],
  set: ['NAME [PASSWORD]', setUser],
  add: ['NAME [PASSWORD]', addUser],
  password: ['NAME PASSWORD', setPassword],
  remove: ['NAME', ({ auth, options }, name) => auth.removeUser(name, options)],
  grant: ['NAME ROLE', ({ auth, options }, name, role) => auth.grantRole(name, role, options)],
  revoke: ['NAME ROLE', ({ auth, options }, name, role) => auth.revokeRole(name, role, options)],
};

const ROLE_ACTIONS: Actions<Action> = {
  list: ['', showRoles],
  add: ['NAME', ({ auth, options }, name) => auth.addRole(name, options)],
  remove: ['NAME', ({ auth, options }, name) => auth.removeRole(name, options)],
  permit: ['NAME ACCESS KEY', permit],
  forbid: ['NAME KEY', forbid],
};

export const auth = withSubcommands(
  'auth',
  'show or change whether requests need a login',
  AUTH_ACTIONS,
  runAction,
  {
    help: `
auth enable SECRET      gives the user root this password, and from then on every request needs a user
--user root             asks for the password, and sends a command as this user (or set RELEVO_USER=root:SECRET)
A prompt that was started without a user keeps the last login, also that of auth enable.
Give - as the password to read it from standard input.`,
  },
);

export const user = withSubcommands('user', 'show or change the users', USER_ACTIONS, runAction, {
  help: `
user set shop PASSWORD --read app/ --read-write rate/
This adds or updates a user, and a role of that name with exactly these rights. You can repeat it.
A user who is added without a password cannot log in by password, and cannot get a password later. Give - as the password to read it from standard input.`,
  options(parser) {
    for (const access of ACCESS_LEVELS)
      parser.addOption(
        listOption(`--${access} <keys>`, 'a key, or a prefix that ends with / (set)'),
      );
  },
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

async function runAction(
  run: Action,
  invocation: Invocation,
  args: string[],
  { prefix, ...rights }: { prefix?: true } & RightOptions,
): Promise<ExitCode> {
  const { print } = invocation;
  if (run !== setUser && parseRights(invocation, rights).length > 0)
    throw new UsageError('only user set takes rights; nothing was changed');
  const { auth } = await invocation.client();
  const options = invocation.writeOptions();
  await run({ invocation, auth, options, isPrefix: prefix === true, rights }, ...args);
  if (QUERIES.includes(run)) return ExitCode.ok;
  if (print.isJson) print.json({ ok: true });
  else print.line('OK');
  return ExitCode.ok;
}

async function enable({ invocation, auth }: ActionContext, argument?: string): Promise<void> {
  const password = argument === undefined ? undefined : await readPassword(invocation, argument);
  await auth.enable(password, invocation.callOptions());
  if (password !== undefined)
    invocation.cli.onLogin?.({ name: 'root', password }, invocation.settings.endpoints);
  for (const name of await findMembersWithoutLogins(invocation)) {
    invocation.print.note(
      `warning: ${name} does not have this change yet, so it may answer stale reads without a login; let it catch up with the leader, or remove it`,
    );
  }
}

/** Gives the members that run a moment to apply the change. Logins are enabled, so a failure is only a note. */
async function findMembersWithoutLogins(invocation: Invocation): Promise<string[]> {
  for (let attempt = 1; ; attempt++) {
    const view = await invocation.status().catch(() => null);
    if (view === null) {
      invocation.print.note(
        `warning: some members may lack this change; check them with: ${invocation.cli.command} cluster`,
      );
      return [];
    }
    // A node knows only the health of its peers, and so does a proxy in front of etcd.
    const lacking = view.nodes.filter(
      ({ state, problem }) => !(state?.authEnabled ?? problem === ''),
    );
    if (attempt === STATUS_ATTEMPTS || !lacking.some(({ connected }) => connected))
      return lacking.map(describeNode);
    await sleep(STATE_INTERVAL_MS);
  }
}

async function addUser(context: ActionContext, name: string, argument?: string): Promise<void> {
  refuseColon('add', name, argument);
  // Without a password, only a certificate logs root in. `auth enable` would then lock everybody out.
  if (name === 'root' && argument === undefined && context.invocation.settings.tls === null) {
    throw new UsageError('without TLS, root needs a password to log in: user add root PASSWORD');
  }

  const password = argument === undefined ? null : await readPassword(context.invocation, argument);
  await context.auth.addUser(name, password, context.options);
}

async function setUser(context: ActionContext, name: string, argument?: string): Promise<void> {
  const { invocation, auth } = context;
  refuseColon('set', name, argument);
  const rights = parseRights(invocation, context.rights);
  const password = argument === undefined ? null : await readPassword(invocation, argument);
  await setServiceUser(auth, { name, password, rights }, invocation.callOptions());
}

/** etcdctl accepts NAME:PASSWORD. Here the password would become a part of the name. */
function refuseColon(action: string, name: string, password: string | undefined): void {
  if (name.includes(':') && password === undefined)
    throw new UsageError(`expected user ${action} NAME PASSWORD, with a space and not a colon`);
}

async function setPassword(context: ActionContext, name: string, argument: string): Promise<void> {
  const password = await readPassword(context.invocation, argument);
  await context.auth.setPassword(name, password, context.options);
  const { cli, settings } = context.invocation;
  if (name === settings.user?.name) cli.onLogin?.({ name, password }, settings.endpoints);
}

function permit(context: ActionContext, name: string, access: string, key: string): Promise<void> {
  const accessLevel = ACCESS_LEVELS.find((each) => each === access);
  if (accessLevel === undefined)
    throw new UsageError(`"${access}": use ${ACCESS_LEVELS.join(', ')}`);
  return context.auth.permit(name, accessLevel, parseSelector(context, key), context.options);
}

function forbid(context: ActionContext, name: string, key: string): Promise<void> {
  return context.auth.forbid(name, parseSelector(context, key), context.options);
}

async function showStatus({ invocation, auth }: ActionContext): Promise<void> {
  const { print } = invocation;
  const { enabled, users, roles } = await auth.status(invocation.readOptions());
  if (print.isJson) print.json({ enabled, users: users.length, roles: roles.length });
  else print.line(enabled ? 'enabled: every request needs a user' : 'not enabled');
}

async function showUsers({ invocation, auth }: ActionContext): Promise<void> {
  const { print } = invocation;
  const { users, all: isComplete } = await auth.status(invocation.readOptions());
  if (print.isJson) print.json({ users });
  else {
    const rows = users.map(({ name, roles, hasPassword }) => {
      return [name, roles.join(', '), hasPassword ? 'yes' : 'no'];
    });
    print.table(['USER', 'ROLES', 'PASSWORD'], rows);
    if (!isComplete) print.note('only users with the role root see all users');
  }
}

async function showRoles({ invocation, auth }: ActionContext): Promise<void> {
  const { print } = invocation;
  const { roles, all: isComplete } = await auth.status(invocation.readOptions());
  if (print.isJson) {
    const toJson = (each: Permission) => ({ access: each.access, keys: formatRange(each) });
    print.json({
      roles: roles.map(({ name, permissions }) => ({ name, permissions: permissions.map(toJson) })),
    });
    return;
  }
  const rows = roles.flatMap(({ name, permissions }) =>
    permissions.length === 0
      ? [[name, '', '']]
      : permissions.map((each) => [
          name,
          each.access,
          isPrefixRange(each) ? `prefix ${formatBytes(each.key)}` : formatRange(each),
        ]),
  );
  print.table(['ROLE', 'ACCESS', 'KEYS'], rows);
  if (!isComplete) print.note('only users with the role root see all roles');
}

function formatRange({ key, end }: Permission): string {
  if (end === null) return formatBytes(key);
  // As in etcd, a single zero byte means no upper bound.
  return end.length === 1 && end[0] === 0
    ? `from ${formatBytes(key)} on`
    : `${formatBytes(key)} to ${formatBytes(end)}`;
}

function parseSelector({ invocation, isPrefix }: ActionContext, argument: string): KeySelector {
  const key = invocation.key(argument);
  return isPrefix ? { prefix: key } : { key };
}

/** Returns the argument, or standard input for `-`, without a final line break. */
async function readPassword(invocation: Invocation, argument: string): Promise<string> {
  const text = argument === '-' ? decodeText(Buffer.from(await invocation.value('-'))) : argument;
  const password = text.replace(/\r?\n$/, '');
  requireUtf8(password);
  // An unset variable would lock the user out, or let everybody in.
  if (password === '') throw new UsageError('the password is empty; nothing was changed');
  return password;
}
