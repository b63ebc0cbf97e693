/** The entry point of the program `relevo` on a host of the cluster. `tools/command/main.ts` adds `start` to it. */
import { COMMANDS } from './cli/commands/index.js';
import { runProgram } from './cli/program.js';

await runProgram(COMMANDS);
