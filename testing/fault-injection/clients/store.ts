/** A store as the callers use it; each kind of store has its own. */
import type { Action, Answer } from '#simulator/cluster/oracle/history.js';

/** The code of a call whose connection broke, so that the server sent no status. */
export const CONNECTION_LOST = 'connection-lost';

export interface StoreAnswer extends Answer {
  /** The value that a write replaced, if the response says it. Null: the key did not exist. */
  readonly before?: string | null;
}

export class CallFailed extends Error {
  override readonly name = 'CallFailed';

  constructor(
    readonly code: string,
    readonly outcome: 'none' | 'unknown',
    readonly requestId: string,
    message: string,
    /** `host:port` to which the call went; empty if the client does not say it. */
    readonly endpoint = '',
  ) {
    super(message);
  }
}

export interface Store<Step = Action> {
  /** Whether a read can accept stale data with a minimum revision. */
  readonly hasStaleReads: boolean;
  /** Rejects with `CallFailed`. */
  perform(action: Step, timeoutMs: number): Promise<StoreAnswer>;
  close(): Promise<void>;
}

export const NO_ANSWER: Answer = {
  revision: 0,
  servedBy: 0,
  status: null,
  succeeded: null,
  deleted: null,
};
