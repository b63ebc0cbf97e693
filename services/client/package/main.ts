/** The entry point of `relevo` in the npm package. It has only the commands that work over a connection. */
import { withRemoteCommands } from '../cli/commands/remote.js';
import { runProgram } from '../cli/program.js';

await runProgram(withRemoteCommands([]));
