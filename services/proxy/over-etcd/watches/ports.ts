/** What the watches at one member of etcd need from the process, or from the simulator. */
import type { SeenRevision } from '#core/kv/index.js';
import type { ClientMemory } from '#core/memory/client-memory.js';
import type { Reply } from '#core/envelope/frames.js';
import type { ResponseHeader } from '#proto/generated/messages.js';

/** None of these events comes before `openCall` has returned. */
export interface WatchCallEvents {
  /** Gets an encoded WatchResponse. */
  readonly received: (response: Uint8Array) => void;
  /** Reports the memory of the responses that are not delivered yet. */
  readonly buffered: (bytes: number) => void;
  /** `result` is for each watch of the call. Its id has no meaning. */
  readonly ended: (result: Reply) => void;
}

/** A call of etcd's method Watch. */
export interface WatchCall {
  /** Sends an encoded WatchRequest. */
  send(request: Uint8Array): void;
  /** Resumes or pauses the delivery of responses. No response is delivered before this method returns. */
  read(isReading: boolean): void;
  cancel(): void;
}

export interface WatchPorts {
  readonly pool: ClientMemory;
  openCall(token: string, events: WatchCallEvents): WatchCall;
  /** Runs the task in the next turn of the event loop. */
  nextTurn(task: () => void): void;
  /** Returns the newest revision that a client can know, and its epoch (../history.ts). */
  seen(): SeenRevision;
  /** Whether the member answers a progress request only after it has sent the events (../releases.ts). */
  readonly hasOrderedProgress: boolean;
  /** Gets the header of each response, as the member has sent it. */
  recordHeader(header: ResponseHeader): void;
  /** Gives the router a message or the result of a watch. */
  readonly reply: (reply: Reply) => void;
  /** Like `reply`, if etcd refuses a watch. The cause may be that `token` has expired. */
  replyRefused(result: Reply, token: string, isNew: boolean): void;
}
