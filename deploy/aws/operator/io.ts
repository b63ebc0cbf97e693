/**
 * Everything through which relevo-aws reaches the outside: the command `aws`, other programs, the terminal and the clock. The
 * commands use only this interface, so the tests can run them against a fake AWS in simulated time.
 */
import { spawn } from 'node:child_process';
import process from 'node:process';
import { createInterface } from 'node:readline/promises';
import { setTimeout as pause } from 'node:timers/promises';

export interface OperatorIo {
  /** Runs `aws`, and returns its output. Rejects with its error output. */
  aws(args: readonly string[]): Promise<string>;
  /** Runs a program, and returns its output. */
  runProgram(command: string, args: readonly string[]): Promise<string>;
  /** Runs `aws` interactively on this terminal. Returns its exit status. */
  awsInteractive(args: readonly string[]): Promise<number>;
  /** Asks the user for confirmation. Returns false if there is no terminal. */
  askYesNo(question: string): Promise<boolean>;
  print(line: string): void;
  sleep(milliseconds: number): Promise<void>;
  /** A clock in ms, with an arbitrary origin. */
  now(): number;
}

/** An error that the operator can fix. Only its message is shown. */
export class OperatorError extends Error {}

/**
 * Runs `aws`, and returns the JSON that it printed. AWS leaves out empty lists, so every field is optional. An error
 * whose text contains `notFoundCode` counts as an empty response.
 */
export async function queryAws<Response>(
  io: OperatorIo,
  args: readonly string[],
  notFoundCode?: string,
): Promise<Partial<Response>> {
  try {
    const out = await io.aws([...args, '--output', 'json']);
    return out.trim() === '' ? {} : (JSON.parse(out) as Partial<Response>);
  } catch (error) {
    if (
      notFoundCode !== undefined &&
      error instanceof OperatorError &&
      error.message.includes(notFoundCode)
    )
      return {};
    throw error;
  }
}

/** Asks before a destructive or costly step, unless `yes` (--yes) is set. Rejects with an OperatorError if the user declines. */
export async function confirm(io: OperatorIo, question: string, yes: boolean): Promise<void> {
  if (!yes && !(await io.askYesNo(question)))
    throw new OperatorError('cancelled; nothing was changed');
}

/** Creates or overwrites a value in the parameter store. For a value `file://PATH`, `aws` reads that file. */
export async function putParameter(
  io: OperatorIo,
  name: string,
  value: string,
  type: 'String' | 'SecureString' = 'String',
): Promise<void> {
  await io.aws([
    'ssm',
    'put-parameter',
    '--overwrite',
    '--type',
    type,
    '--name',
    name,
    '--value',
    value,
  ]);
}

/** Formats a command of this tool for a message, as a user types it in deploy/aws. */
export const formatCommand = (cluster: string, args: string): string =>
  `./relevo-aws ${args}${cluster === 'relevo' ? '' : ` --cluster ${cluster}`}`;

export function createRealIo(): OperatorIo {
  return {
    aws: (args) => captureOutput('aws', args),
    runProgram: captureOutput,
    awsInteractive: (args) =>
      new Promise((resolve, reject) => {
        // Ctrl-C reaches both processes. In a shell it is meant for the host, so this process must stay.
        // The handler comes before the child and outlasts it, because the signal may arrive at any time.
        process.on('SIGINT', () => undefined);
        const child = spawn('aws', [...args], { stdio: 'inherit' });
        child.on('error', (error) => {
          reject(new OperatorError(`cannot start aws: ${error.message}`));
        });
        child.on('close', (status) => {
          resolve(status ?? 1);
        });
      }),
    askYesNo: async (question) => {
      if (!process.stdin.isTTY) return false;
      const prompt = createInterface({ input: process.stdin, output: process.stderr });
      const answer = await prompt.question(`${question} [y/N] `);
      prompt.close();
      return /^y(es)?$/i.test(answer.trim());
    },
    print: (line) => process.stdout.write(`${line}\n`),
    sleep: (milliseconds) => pause(milliseconds),
    now: () => performance.now(),
  };
}

function captureOutput(command: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, [...args], { stdio: ['ignore', 'pipe', 'pipe'] });
    let out = '';
    let errorOutput = '';
    child.stdout.on('data', (data: Buffer) => (out += data.toString()));
    child.stderr.on('data', (data: Buffer) => (errorOutput += data.toString()));
    child.on('error', (error) => {
      reject(new OperatorError(`cannot start ${command}: ${error.message}`));
    });
    child.on('close', (status) => {
      if (status === 0) resolve(out);
      else
        reject(
          new OperatorError(`${command} ${args.slice(0, 2).join(' ')}: ${errorOutput.trim()}`),
        );
    });
  });
}
