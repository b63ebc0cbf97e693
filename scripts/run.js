// `node scripts/run.js [--pack|--dev] FILE [ARGUMENTS]`: runs setup.js, and then the program in FILE. The program runs in this
// process, so it gets the signals and sets the exit status. Like setup.js, this file must parse on Node 12.
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import process from 'node:process';
import { fileURLToPath, pathToFileURL, URL } from 'node:url';

const setupOptions = ['--pack', '--dev'].includes(process.argv[2]) ? process.argv.splice(2, 1) : [];
const setup = fileURLToPath(new URL('setup.js', import.meta.url));
const { status } = spawnSync(process.execPath, [setup, ...setupOptions], { stdio: 'inherit' });
// The status 1 is left to the program, where it means that a check has failed.
if (status !== 0) process.exit(2);

const program = resolve(process.argv[2]);
process.argv.splice(1, 2, program);
void import(pathToFileURL(program).href);
