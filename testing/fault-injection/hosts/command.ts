/** Runs an external program. */
import { execFile } from 'node:child_process';

const TIMEOUT_MS = 20_000;

export class CommandFailed extends Error {
  override readonly name = 'CommandFailed';
}

/** Resolves with its standard output. Rejects with its error output if the exit status is not 0. */
export function run(program: string, args: readonly string[], input = ''): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, { timeout: TIMEOUT_MS }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new CommandFailed(`${program} ${args.join(' ')}: ${stderr || error.message}`));
    });
    child.stdin?.on('error', () => undefined);
    child.stdin?.end(input);
  });
}
