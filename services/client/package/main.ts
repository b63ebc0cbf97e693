/**
 * The entry point of the program `relevo` in the npm package. It has only the commands that work over a connection to
 * the cluster.
 */
import { withRemoteCommands } from '../cli/commands/remote.js';
import { runProgram } from '../cli/program.js';

await runProgram(withRemoteCommands([]));
