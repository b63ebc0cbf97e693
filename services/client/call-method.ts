/** Calls a method of the API by its name. The table of methods (core/api/methods.ts) has everything else. */
import { METHODS, type NewRequest, type NodeMethodName } from '../../core/api/methods.js';
import { RequestKind } from '../../core/call/frames.js';
import type { MessageType, ViewsOf } from '../../core/protobuf/index.js';
import { DEFAULT_CALL, type Calls, type CallSettings } from './calls.js';
import { encodeRequest } from './core/encoded-request.js';
import { ONCE } from './core/session-types.js';
import {
  decodeResponse,
  parseRequestId,
  writtenAt,
  type Done,
  type WithHeader,
} from './results.js';
import type { TxnOptions, Written } from './types.js';

export interface Called<Response> {
  /** Its bytes are views of a larger message. Copy those that you return. */
  readonly response: Response;
  /** The revision, the node that answered, and the request id. The result of each write has these. */
  readonly written: Written;
  /** For a long range: the encoded responses before the last one. */
  readonly messages: readonly Uint8Array[];
}

/**
 * Rejects with a `RelevoError`. It throws at once for a wrong argument, so call it in an `async` function. `options`: those of
 * the program. A write and a read each use the ones that apply to them. `settings` replace what follows from `options`.
 */
export function callMethod<Name extends NodeMethodName>(
  calls: Calls,
  name: Name,
  request: NoInfer<NewRequest<Name>>,
  options: TxnOptions,
  settings?: Partial<CallSettings>,
): Promise<Called<ViewsOf<(typeof METHODS)[Name]['response']>>> {
  const type: MessageType<unknown, WithHeader> = METHODS[name].response;
  const read = (done: Done) => {
    const response = decodeResponse(type, done.payload);
    return { response, written: writtenAt(done, response), messages: done.messages };
  };
  return callAndRead(calls, name, request, options, read, settings);
}

/** The same for `put` and `get`, which make their result in `read`. An `async` function would add a fifth to their garbage. */
export function callAndRead<Name extends NodeMethodName, Result>(
  calls: Calls,
  name: Name,
  request: NoInfer<NewRequest<Name>>,
  options: TxnOptions,
  read: (done: Done) => Result,
  settings?: Partial<CallSettings>,
): Promise<Result> {
  const encoded = encodeRequest(name, request, options.consistency === 'stale');
  const usual = encoded.kind === RequestKind.write ? writeSettings(options) : readSettings(options);
  return calls.call(encoded, settings === undefined ? usual : { ...usual, ...settings }, read);
}

function writeSettings({ timeoutMs, signal, requestId, once }: TxnOptions): CallSettings {
  if ((timeoutMs ?? signal ?? requestId ?? once) === undefined) return DEFAULT_CALL;
  const id = requestId === undefined ? null : parseRequestId(requestId);
  return {
    timeoutMs: timeoutMs ?? 0,
    minRevision: 0,
    requestId: once === true ? ONCE : id,
    signal,
  };
}

function readSettings({ timeoutMs, signal, minRevision }: TxnOptions): CallSettings {
  if ((timeoutMs ?? signal ?? minRevision) === undefined) return DEFAULT_CALL;
  return { timeoutMs: timeoutMs ?? 0, minRevision: minRevision ?? 0, requestId: null, signal };
}
