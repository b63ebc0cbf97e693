/** All commands of `relevo`, in the order of the help: those of `remote.ts`, and then those for operators. */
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
