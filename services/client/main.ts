/**
 * The client as a program. It reaches the cluster through the client library, which is in `library/`: begin with
 * `library/relevo.ts` for the calls, and with `library/session/` for retries and connections.
 *
 * The entry point of the program `relevo` on a host of the cluster. `tools/command/main.ts` adds the launcher to it.
 */
import { startProgram } from './cli/start.js';

await startProgram();
