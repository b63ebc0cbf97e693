/** The program `relevo` of the npm package: the commands that need nothing but a connection to the cluster. */
import { withRemoteCommands } from '../cli/commands/remote.js';
import { runProgram } from '../cli/program.js';

await runProgram(withRemoteCommands([]));
