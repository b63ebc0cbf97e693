/** Calls the endpoints that gRPC uses too, so that admission, rights, retries and metrics are the same. */
import { METHODS, type NewRequest } from '#core/api/methods.js';
import { encode, type MessageType } from '#core/protobuf/index.js';
import type { CancelSignal } from '#library/index.js';
import type { KnownCaller } from '#runtime/rpc/caller.js';
import type { EncodedMessage } from '#runtime/rpc/transport/encoded-message.js';
import type { Endpoint } from '../dispatch.js';
import type { ApiCall, UnaryHandler } from '../handler.js';
import { OpenCall } from '../open-call.js';

type UsedMethod = 'Range' | 'Put' | 'DeleteRange' | 'Txn' | 'Modify' | 'Authenticate';

export type Send = <Name extends UsedMethod>(
  name: Name,
  request: NewRequest<Name>,
  call: ApiCall,
) => Promise<EncodedMessage>;

export function createSend(endpoints: readonly Endpoint[]): Send {
  const handlers = new Map(endpoints.map(({ method, handle }) => [method.name, handle]));
  return (name, request, call) => {
    const type: MessageType = METHODS[name].request;
    return (handlers.get(name) as UnaryHandler)(encode(type, request), call);
  };
}

/** A call that the proxy makes for some requests. It ends, and frees its response, when the last of them has left. */
export class SharedCall extends OpenCall {
  readonly isAdmitted: boolean;
  #members = 0;

  constructor(caller: KnownCaller, isAdmitted = false) {
    super(caller, Infinity, []);
    this.isAdmitted = isAdmitted;
  }

  /** Adds the request with this signal until it ends, or until the returned function is called. */
  join(signal: CancelSignal): () => void {
    let hasLeft = false;
    const leave = (): void => {
      if (hasLeft) return;
      hasLeft = true;
      signal.removeEventListener('abort', leave);
      if (--this.#members === 0) this.end();
    };
    this.#members += 1;
    if (signal.aborted) leave();
    else signal.addEventListener('abort', leave);
    return leave;
  }
}
