/** Tells the user of `run` and `register` how to get a missing right. */
import type { Permission, RelevoClient } from '#library/index.js';
import { permitCommand, type Right } from '#library/permit-command.js';

/** The refusal is already known, so it must not wait long for its explanation. */
const ROLES_TIMEOUT_MS = 2_000;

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
