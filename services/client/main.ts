/** The program `relevo` on a host of the cluster, with all commands. */
import { COMMANDS } from './cli/commands/index.js';
import { runProgram } from './cli/program.js';

await runProgram(COMMANDS);
