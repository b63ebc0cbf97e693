/** The program `relevo` on a host of the cluster, with all commands. */
import { VERBS } from './cli/commands/index.js';
import { runProgram } from './cli/program.js';

await runProgram(VERBS);
