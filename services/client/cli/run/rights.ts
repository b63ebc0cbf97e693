/** Checks the rights of `run`, `register` and `rollout`, and tells the user how to get a missing one. */
import {
  hasCode,
  RelevoError,
  type Permission,
  type ReadOptions,
  type RelevoClient,
  type TxnOperation,
} from '#library/index.js';
import { permitCommand, type Right } from '#library/permit-command.js';
import { readSnapshot, type Snapshot, type Source } from '#library/settings/layers.js';
import { PreconditionFailed } from '../exit-code.js';

/** An outage delays the program's start by this time, and no more. */
const TRY_TIMEOUT_MS = 3_000;
/** The refusal is already known, so it must not wait long for its explanation. */
const ROLES_TIMEOUT_MS = 2_000;

export interface Need extends Right {
  /** The part of `access` without which the command does not start. Default: all of it. */
  readonly tried?: 'write';
}

/** Throws if a right is missing, and names the commands that give it. Resolves with the error of an outage, or null. */
export async function requireRights(
  client: RelevoClient,
  needs: readonly Need[],
): Promise<RelevoError | null> {
  const errors = await Promise.all(needs.map((need) => tryRight(client, need)));
  const denied = errors.find((error) => hasCode(error, 'permission-denied'));
  if (denied === undefined) {
    const error = errors.find((each) => each !== null) ?? null;
    if (error?.outcome === 'refused') throw error;
    return error;
  }
  const missing = needs.filter((_, at) => hasCode(errors[at], 'permission-denied'));
  // The right to read must not replace a wider one.
  const widest = missing.filter((need) => missing.find(({ key }) => key === need.key) === need);
  const commands = await Promise.all(widest.map((need) => commandFor(client, need)));
  throw new PreconditionFailed(
    `${denied.reason}; to give the missing rights:\n  ${commands.join('\n  ')}`,
  );
}

/** Like `readSnapshot`. After a refusal, it names the commands for all missing rights, also for `others`. */
export async function readPermitted(
  client: RelevoClient,
  sources: readonly Source[],
  options: ReadOptions,
  others: readonly Need[] = [],
): Promise<Snapshot> {
  try {
    return await readSnapshot(client, sources, options);
  } catch (error) {
    const reads = sources.map(({ prefix }): Need => ({
      key: prefix,
      isPrefix: true,
      access: 'read',
    }));
    if (hasCode(error, 'permission-denied')) await requireRights(client, [...others, ...reads]);
    throw error;
  }
}

/** The cluster checks the rights for both branches of a transaction, but runs only the empty one. */
async function tryRight(client: RelevoClient, need: Need): Promise<RelevoError | null> {
  const { key, isPrefix, access, tried = access } = need;
  const selector = isPrefix ? { prefix: key } : { key };
  const failure: TxnOperation[] = [];
  if (tried !== 'write') failure.push({ kind: 'range', ...selector });
  if (tried !== 'read') failure.push({ kind: 'delete', ...selector });
  try {
    await client.txn({ failure }, { timeoutMs: TRY_TIMEOUT_MS });
    return null;
  } catch (error) {
    if (error instanceof RelevoError) return error;
    throw error;
  }
}

/** Returns the command for one of the user's roles, if possible for one that already has a right to the key. */
export async function commandFor({ auth }: RelevoClient, right: Right): Promise<string> {
  const status = await auth.status({ timeoutMs: ROLES_TIMEOUT_MS }).catch(() => null);
  const wanted = Buffer.from(right.key);
  const covers = ({ key, end }: Permission): boolean =>
    key.equals(wanted) || (key.compare(wanted) < 0 && end !== null && wanted.compare(end) < 0);
  const roles = status?.roles ?? [];
  const role = roles.find(({ permissions }) => permissions.some(covers)) ?? roles[0];
  return permitCommand(right, role?.name);
}
