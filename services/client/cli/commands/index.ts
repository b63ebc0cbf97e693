/**
 * Lists all commands of `relevo` on a host of the cluster, in the order of the help. It adds the commands for operators
 * to those of `remote.ts`, which the npm package has too.
 */
import { certs } from './certs.js';
import { doctor } from './doctor.js';
import { files } from './files.js';
import { inspect } from './inspect.js';
import { recover } from './recover.js';
import { withRemoteCommands } from './remote.js';
import { restore } from './restore.js';
import { rolling } from './rolling.js';

export const COMMANDS = withRemoteCommands([
  restore,
  recover,
  files,
  inspect,
  rolling,
  doctor,
  certs,
]);
