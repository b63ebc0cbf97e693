/** Everything outside the program that the command line uses. A test can replace all of it. */
import type { Profile } from '../../../runtime/tls/index.js';
import type { ConnectOptions, RelevoClient } from '../index.js';
import type { StatusClient } from './cluster/status-client.js';
import type { Versions } from '../../../core/session/versions.js';

export interface Output {
  write(data: string | Uint8Array): void;
  /** A person reads the output, so it may have colours, tables and escapes. */
  readonly isTerminal: boolean;
  /** The width of the terminal; 80 if there is none. */
  readonly columns: number;
  /** If the output is a file: waits until it is on the disk. */
  sync?(): void;
  /** When the output can't be written any more, the program ends at once. After this call, `listener` is called instead. */
  whenClosed?(listener: () => void): void;
}

export type StatusReader = Pick<
  StatusClient,
  'read' | 'transfer' | 'members' | 'changeMember' | 'hashKeys' | 'close'
>;

export interface CliEnvironment {
  /** How the user runs a command, for advice: `relevo`, or `npm run client --`. */
  readonly command: string;
  /** `relevo 1.2.3, Node v20.1.0`. */
  readonly version: string;
  /** The versions of protocol and formats that a node of this release supports. */
  readonly program: Versions;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The folder that may contain a `.env`. */
  readonly directory: string;
  /** The user's folder. Its cluster is used unless a setting names another one. */
  readonly folder: string;
  readonly stdout: Output;
  readonly stderr: Output;
  readInput(): Promise<Uint8Array>;
  readonly connect: (
    endpoints: readonly string[],
    options: ConnectOptions,
  ) => Promise<RelevoClient>;
  /** `clusterId`: the cluster that must answer; null: any. */
  readonly openStatus: (
    endpoints: readonly string[],
    tls: Profile | null,
    clusterId: string | null,
  ) => StatusReader;
  /** In milliseconds, from any starting point. */
  now(): number;
}
