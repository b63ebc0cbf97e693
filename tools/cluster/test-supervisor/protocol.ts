/** The messages between `startCluster` and its supervisor process, on Node's IPC channel. */

export type Action = 'kill' | 'freeze' | 'resume' | 'restart';

export type Command =
  | {
      readonly type: 'start';
      readonly nodes: number;
      readonly settings: Readonly<Record<string, string>>;
    }
  | { readonly type: 'leader' }
  /** Without a name, the action applies to the leader. */
  | { readonly type: Action; readonly name: string | undefined };

/** The result of `start`. The result of each other command is the name of a process. */
export interface Started {
  readonly endpoint: string;
  readonly nodes: readonly string[];
  readonly directory: string;
}

export interface Request {
  readonly id: number;
  readonly command: Command;
}

export type Reply =
  | { readonly id: number; readonly result: Started | string }
  | { readonly id: number; readonly error: string };
