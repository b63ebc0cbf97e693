/** Options that the parser accepts for more commands than use them. A command refuses an option that it would ignore. */
import { UsageError } from './exit-code.js';
import type { Options } from './command.js';

/** For each option: the commands that use it, as `command` or `command action`. `of`: it is an option of that command, and not a global one. */
export const OPTION_SCOPES: readonly { flag: string; of?: string; usedBy: string }[] = [
  {
    flag: '--request-id',
    usedBy:
      'set, cas, del, lease grant, lease revoke, auth disable, user add, user password, user remove, user grant, user revoke, ' +
      'role add, role remove, role permit, role forbid',
  },
  { flag: '--key64', usedBy: 'get, set, cas, del, ls, history, watch, role permit, role forbid' },
  { flag: '--value64', usedBy: 'set, cas, elect' },
  { flag: '--id', of: 'lease', usedBy: 'lease grant' },
  { flag: '--once', of: 'lease', usedBy: 'lease keep-alive' },
  { flag: '--keys', of: 'lease', usedBy: 'lease timetolive' },
  { flag: '--prefix', of: 'role', usedBy: 'role permit, role forbid' },
  { flag: '--wait', of: 'member', usedBy: 'member promote, member replace' },
];

/** Throws a UsageError. `command` is empty for a prompt or a script. `action`: the first argument. */
export function refuseUnusedOptions(options: Options, command = '', action = ''): void {
  for (const { flag, of = command, usedBy } of OPTION_SCOPES) {
    const name = flag.slice(2).replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
    if (of !== command || options[name] === undefined) continue;
    if (usedBy.split(', ').some((each) => each === command || each === `${command} ${action}`))
      continue;
    throw new UsageError(`${flag} has no effect here; it is an option of: ${usedBy}`);
  }
}
