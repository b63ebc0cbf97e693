/**
 * The interface between the command line and the outside world: streams, variables, connections and the clock.
 * `terminal.ts` implements it for a real process, and tests run the commands in memory with their own implementation.
 */
import type { Profile } from '#runtime/tls/index.js';
import type { ConnectOptions, RelevoClient, User } from '#library/index.js';
import type { StatusClient } from './cluster/status-client.js';

/** Standard output or standard error. */
export interface Output {
  write(data: string | Uint8Array): void;
  /** True if a person reads the output, so it may have colours, tables and escapes. */
  readonly isTerminal: boolean;
  /**
   * True if the reader may garble any text that is not ASCII. PowerShell decodes a pipe with the console's code page,
   * also for `> FILE`.
   */
  readonly needsAscii?: boolean;
  /** The width of the terminal; 80 without a terminal. */
  readonly columns: number;
  /** Resolves when the reader has taken all bytes, or has left. */
  flush?(): Promise<void>;
  /** Waits until the output is on the disk, if it is a file. */
  sync?(): void;
  /**
   * Sets what happens when a write fails. The listener replaces the default, which for standard output ends the
   * program.
   */
  whenClosed?(listener: () => void): void;
}

export type StatusReader = Pick<StatusClient, 'read' | 'members' | 'hashKeys' | 'close'>;

export interface CliEnvironment {
  /** How the user runs a command, for advice: `relevo`, or `npm run client --`. */
  readonly command: string;
  /** The output of `--version`, such as `relevo 1.2.3, Node v20.1.0`. */
  readonly version: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The directory that may contain a `.env`. */
  readonly directory: string;
  /** The directory in which the user typed the command. A cluster that `npm start` runs there is the default target. */
  readonly userDirectory: string;
  /** The directory in which `undo` and `import` save their plans. It need not exist. */
  readonly planDirectory: string;
  readonly stdout: Output;
  readonly stderr: Output;
  /** Returns the bytes of standard input, in chunks. */
  openInput(): AsyncIterable<Uint8Array>;
  /**
   * Reads one line from the person at the terminal, if there is a terminal. The line is empty after Ctrl+D or the
   * signal.
   */
  readonly ask?: ((question: string, signal: AbortSignal) => Promise<string>) | undefined;
  /** Like `ask`, but does not show what is typed. It resolves with null after Ctrl+C, Ctrl+D or the signal. */
  readonly askSecret?:
    | ((question: string, signal: AbortSignal) => Promise<string | null>)
    | undefined;
  /** Only the prompt has this function. It gets each login that works at these endpoints, for the next lines. */
  readonly onLogin?: ((user: User, endpoints: readonly string[]) => void) | undefined;
  readonly connect: (
    endpoints: readonly string[],
    options: ConnectOptions,
  ) => Promise<RelevoClient>;
  /** Opens a client for admin requests. `clusterId` is the cluster that must answer, or null for any. */
  readonly openStatus: (
    address: string,
    tls: Profile | null,
    clusterId: string | null,
  ) => StatusReader;
  /** Returns the time of a monotonic clock in milliseconds. */
  now(): number;
}
