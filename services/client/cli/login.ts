/** Asks for the password of `--user NAME`. After a refusal, it says how to log in, or which keys are permitted. */
import { LOGIN_ADVICE } from '#core/api/messages.js';
import { describeKeys } from '#core/kv/index.js';
import { hasCode, RelevoError, type Permission } from '#library/index.js';
import type { CliEnvironment } from './environment.js';
import { Interrupted, PreconditionFailed } from './exit-code.js';
import type { Invocation } from './invocation.js';
import type { Options } from './settings.js';

const LISTED_PERMISSIONS_MAX = 10;
/** The refusal is already known, so it must not wait long for its explanation. */
const PERMISSIONS_TIMEOUT_MS = 2_000;

/**
 * Returns the options with `--user NAME` completed to `NAME:PASSWORD`. Throws Interrupted if the person gives up, and a
 * PreconditionFailed without a terminal. It never prints the name, which may be a password that was given by mistake.
 */
export async function withPassword(
  options: Options,
  cli: CliEnvironment,
  signal: AbortSignal,
): Promise<Options> {
  const { user } = options;
  if (typeof user !== 'string' || user === '' || user.includes(':')) return options;
  if (cli.askSecret === undefined)
    throw new PreconditionFailed(
      '--user NAME needs a terminal to ask for the password; in a script or a pipe, leave it out and set RELEVO_USER=NAME:PASSWORD',
    );
  const password = await cli.askSecret('Password: ', signal);
  if (password === null) throw new Interrupted();
  return { ...options, user: `${user}:${password}` };
}

/** Replaces the library's advice to log in. A person at the prompt cannot set a variable. */
export function withLoginAdvice(message: string, { onLogin }: CliEnvironment): string {
  const advice =
    onLogin === undefined
      ? 'add --user NAME to the command, or set RELEVO_USER=NAME:PASSWORD'
      : 'add --user NAME once, and the prompt keeps that login';
  return message.replace(LOGIN_ADVICE, advice);
}

/** Adds the user's permissions to the error `permission-denied`, if they can be read. Other errors stay as they are. */
export async function withPermissions(error: unknown, invocation: Invocation): Promise<unknown> {
  if (!hasCode(error, 'permission-denied') || error.outcome !== 'refused') return error;
  const lines = [...new Set((await readOwnPermissions(invocation)).map(formatPermission))];
  if (lines.length === 0) return error;
  const omitted = lines.splice(LISTED_PERMISSIONS_MAX).length;
  if (omitted > 0) lines.push(`and ${omitted} more, which \`role list\` shows`);
  return new PreconditionFailed(`${error.message}\nThis user may:\n  ${lines.join('\n  ')}`);
}

async function readOwnPermissions(invocation: Invocation): Promise<Permission[]> {
  try {
    const { auth } = await invocation.client();
    const { signal } = invocation;
    const { all, roles } = await auth.status({ signal, timeoutMs: PERMISSIONS_TIMEOUT_MS });
    // Only root sees all roles. Other users see exactly their own.
    return all ? [] : roles.flatMap(({ permissions }) => permissions);
  } catch (error) {
    if (error instanceof RelevoError) return [];
    throw error;
  }
}

function formatPermission({ access, key, end }: Permission): string {
  const keys = describeKeys({ key: key.toString('latin1'), end: end?.toString('latin1') ?? null });
  const verbs = access === 'read-write' ? 'read and write' : access;
  return `${verbs} ${end === null ? 'the key ' : ''}${keys}`;
}
