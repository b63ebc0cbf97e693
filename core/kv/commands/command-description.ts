/**
 * Describes a command for people, such as `put x = 1`. `relevo inspect` prints the log in this form. A description
 * omits sequence numbers and all secrets, such as session ids and password hashes.
 */
import type { Command } from './command.js';
import { writeDefinition } from '../operations/index.js';
import { describeKeys } from '../text/descriptions.js';
import { formatTime } from '../text/time.js';

/** Returns one line. Keys and values are escaped as in keys.txt. The caller must escape names before it prints them. */
export function describeCommand(command: Command): string {
  switch (command.kind) {
    case 'write':
      return (
        writeDefinition(command.operation).describe(command.operation) +
        (command.user === undefined ? '' : ` (by ${command.user})`)
      );
    case 'open-session':
      return `open a session${command.owner === undefined ? '' : ` for ${command.owner}`}`;
    case 'close-session':
      return 'close a session';
    case 'expire-session':
      return 'expire an idle session';
    case 'expire-lease':
      return `expire lease ${command.lease}`;
    case 'expire-keys':
      return `expire keys that are due at ${formatTime(command.timeMs)}`;
    case 'expire-key':
      return `expire ${describeKeys({ key: command.key, end: null })} if it is due at ${formatTime(command.timeMs)}`;
    case 'login':
      return `log in ${command.user}`;
    case 'expire-login':
      return `expire the login of entry ${command.login}`;
    case 'member': {
      const name = command.name === '' ? '' : ` ${command.name}`;
      return `member ${command.node} is${name}${command.address === '' ? '' : ` at ${command.address}`}`;
    }
    case 'begin-epoch':
      return `${command.leader ?? 'a node'} leads, and begins epoch ${command.id}`;
  }
}
