/** The entry point of relevo-aws, the tool that deploys and operates a cluster on AWS. commands.ts lists its commands. */
import { join } from 'node:path';
import process from 'node:process';
import { runOperator } from './commands.js';
import { createRealIo, OperatorError } from './io.js';

const directory = join(process.cwd(), 'relevo-certificates');
try {
  process.exitCode = await runOperator(process.argv.slice(2), createRealIo(), directory);
} catch (error) {
  if (!(error instanceof OperatorError)) throw error;
  process.stderr.write(`relevo-aws: ${error.message}\n`);
  process.exitCode = 1;
}
