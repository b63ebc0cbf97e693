/** The tool's environment: the aws command, the project's programs, the user and the clock. */
import { spawn } from 'node:child_process';
import process from 'node:process';
import { createInterface } from 'node:readline/promises';
import { setTimeout as pause } from 'node:timers/promises';

export interface World {
  /** Runs `aws`, and returns its output. Rejects with its error output. */
  aws(words: readonly string[]): Promise<string>;
  /** Runs a program, and returns its output. */
  program(command: string, words: readonly string[]): Promise<string>;
  /** Runs `aws` interactively on this terminal. Returns its exit status. */
  terminal(words: readonly string[]): Promise<number>;
  /** Asks the user for confirmation. Returns false if there is no terminal. */
  agrees(question: string): Promise<boolean>;
  say(line: string): void;
  sleep(milliseconds: number): Promise<void>;
  /** A clock in ms, with an arbitrary origin. */
  now(): number;
}

/** An error that the operator can fix. Only its message is shown. */
export class Complaint extends Error {}

/**
 * Runs `aws`, and returns the JSON that it printed. AWS leaves out empty lists, so every field is optional. An error
 * whose text contains `absent` counts as an empty response.
 */
export async function ask<Response>(
  world: World,
  words: readonly string[],
  absent?: string,
): Promise<Partial<Response>> {
  try {
    const out = await world.aws([...words, '--output', 'json']);
    return out.trim() === '' ? {} : (JSON.parse(out) as Partial<Response>);
  } catch (error) {
    if (absent !== undefined && error instanceof Complaint && error.message.includes(absent))
      return {};
    throw error;
  }
}

/** A command of this tool for a cluster, as a user types it in deploy/aws. */
export const commandFor = (cluster: string, words: string): string =>
  `./relevo-aws ${words}${cluster === 'relevo' ? '' : ` --cluster ${cluster}`}`;

export function realWorld(): World {
  return {
    aws: (words) => captured('aws', words),
    program: captured,
    terminal: (words) =>
      new Promise((resolve, reject) => {
        // Ctrl-C reaches both processes. In a shell it is meant for the host, so this process must stay.
        // The handler comes before the child and outlasts it, because the signal may arrive at any time.
        process.on('SIGINT', () => undefined);
        const child = spawn('aws', [...words], { stdio: 'inherit' });
        child.on('error', (error) => {
          reject(new Complaint(`cannot start aws: ${error.message}`));
        });
        child.on('close', (status) => {
          resolve(status ?? 1);
        });
      }),
    agrees: async (question) => {
      if (!process.stdin.isTTY) return false;
      const terminal = createInterface({ input: process.stdin, output: process.stderr });
      const answer = await terminal.question(`${question} [y/N] `);
      terminal.close();
      return /^y(es)?$/i.test(answer.trim());
    },
    say: (line) => process.stdout.write(`${line}\n`),
    sleep: (milliseconds) => pause(milliseconds),
    now: () => performance.now(),
  };
}

function captured(command: string, words: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, [...words], { stdio: ['ignore', 'pipe', 'pipe'] });
    let out = '';
    let complaint = '';
    child.stdout.on('data', (data: Buffer) => (out += data.toString()));
    child.stderr.on('data', (data: Buffer) => (complaint += data.toString()));
    child.on('error', (error) => {
      reject(new Complaint(`cannot start ${command}: ${error.message}`));
    });
    child.on('close', (status) => {
      if (status === 0) resolve(out);
      else reject(new Complaint(`${command} ${words.slice(0, 2).join(' ')}: ${complaint.trim()}`));
    });
  });
}
