/** The command `relevo` of the package: the client, and `relevo start`, which runs the launcher of a local cluster. */
import { pathToFileURL } from 'node:url';
import {
  commandsWith,
  runProgram,
  UsageError,
  type Command,
} from '../../services/client/cli/index.js';
import { programFile } from '../cluster/programs.js';

/** The launcher has its own options, signals and prompt, so it cannot run inside the client. */
const start: Command = {
  name: 'start',
  usage: '',
  summary: 'start a cluster on this machine, with a dashboard and a prompt',
  options: (parser) => void parser.allowUnknownOption().allowExcessArguments(),
  run() {
    throw new UsageError('start works only in a shell, and before all options: relevo start');
  },
};

if (process.argv[2] === 'help' && process.argv[3] === start.name) {
  process.argv.splice(2, 2, start.name, '--help');
}
if (process.argv[2] === start.name) {
  process.argv.splice(2, 1);
  await import(pathToFileURL(programFile('tools/cluster')).href);
} else {
  await runProgram(commandsWith([start]));
}
