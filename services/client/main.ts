/** The entry point of the program `relevo` on a host of the cluster. Unlike `package/main.ts`, it has all commands. */
import { COMMANDS } from './cli/commands/index.js';
import { runProgram } from './cli/program.js';

await runProgram(COMMANDS);
