/** `npm run test:long`: runs one test program if the first argument is its name, and otherwise the stages. */
import { resolve } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { PROGRAMS } from './programs.js';

const [, , first] = process.argv;
const program = PROGRAMS.find(({ name }) => name === first);
if (program !== undefined) {
  const file = resolve(program.file);
  process.argv.splice(1, 2, file);
  await import(pathToFileURL(file).href);
} else if (first === undefined || first.startsWith('-')) {
  await import('./run-stages.js');
} else {
  console.error(
    `There is no test program "${first}". npm run test:long -- --list shows the programs and the stages; ` +
      'npm run test:long -- --only NAME runs a stage.',
  );
  process.exitCode = 2;
}
