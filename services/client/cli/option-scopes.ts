/**
 * Refuses an option that the command would ignore. The parser accepts a global option for every command, and the option
 * of a command for all its actions. A user who adds `--request-id` to the wrong command must not believe that the
 * option had an effect.
 */
import { UsageError } from './exit-code.js';
import type { Options } from './settings.js';

/**
 * `usedBy` lists the commands in which the option has an effect. `owner` is the command that declares the option; a
 * global option has no owner.
 */
export const OPTION_SCOPES: readonly { flag: string; owner?: string; usedBy: string }[] = [
  {
    flag: '--request-id',
    usedBy:
      'set, cas, del, incr, expire, lease grant, lease revoke, auth disable, user add, user password, user remove, user grant, user revoke, ' +
      'role add, role remove, role permit, role forbid',
  },
  {
    flag: '--key64',
    usedBy:
      'get, set, cas, del, incr, expire, ls, history, undo, export, import, watch, run, register, role permit, role forbid',
  },
  { flag: '--via', usedBy: 'set, get, del, ls, cas, probe, cluster' },
  { flag: '--value64', usedBy: 'set, cas, elect, register' },
  { flag: '--archive-interval', owner: 'archive', usedBy: 'archive run' },
  { flag: '--archive-days', owner: 'archive', usedBy: 'archive run' },
  { flag: '--id', owner: 'lease', usedBy: 'lease grant' },
  { flag: '--once', owner: 'lease', usedBy: 'lease keep-alive' },
  { flag: '--keys', owner: 'lease', usedBy: 'lease timetolive' },
  { flag: '--prefix', owner: 'role', usedBy: 'role permit, role forbid' },
  { flag: '--wait', owner: 'member', usedBy: 'member promote, member replace' },
];

/**
 * Throws a UsageError for an unused option. `command` is empty for a prompt or a script, and `action` is the command's
 * first argument.
 */
export function refuseUnusedOptions(options: Options, command = '', action = ''): void {
  for (const { flag, owner = command, usedBy } of OPTION_SCOPES) {
    // Commander stores `--request-id` as `requestId`.
    const name = flag.slice(2).replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
    if (owner !== command || options[name] === undefined) continue;
    const commands = usedBy.split(', ');
    if (commands.includes(command) || commands.includes(`${command} ${action}`)) continue;
    throw new UsageError(`${flag} has no effect here; it is an option of: ${usedBy}`);
  }
}
