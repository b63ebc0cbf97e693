/**
 * Implements the gRPC service relevo.v1.Observer, which proxies call for the dashboard. The service streams the status
 * of this node, shows its data files, and injects faults if the entry point allows that. While authentication is
 * enabled, a caller needs the role root.
 */
import { status, type sendUnaryData } from '@grpc/grpc-js';
import type { ObserverServer, ReadFileRequest } from '#proto/generated/relevo/v1/observe.js';
import type { Purpose } from '#core/api/purposes.js';
import { listDataFiles, readDataFile, allowedPath } from '#runtime/rpc/admin/data-files.js';
import type { OperatorCall, Operators } from './operators.js';
import { SUBSCRIBERS_MAX, type Observation } from './observation.js';
import type { FaultInjector } from '../environment.js';
import { toEnglish } from '#core/events/phrase.js';
import { COMMAND_NAMES } from '#runtime/text/command-names.js';

export interface ObserverDependencies {
  readonly operators: Operators;
  readonly dataDirectory: string;
  readonly observation: Observation;
  /** Null in a deployed node, which allows no fault injection. */
  readonly faultInjector: FaultInjector | null;
}

interface GrpcError {
  readonly code: status;
  readonly details: string;
}

const TOO_MANY_SUBSCRIBERS: GrpcError = {
  code: status.RESOURCE_EXHAUSTED,
  details: `this node has its maximum of ${SUBSCRIBERS_MAX} Observe streams; close one, or use the dashboard of a proxy that has one`,
};
const FAULT_INJECTION_DISABLED: GrpcError = {
  code: status.PERMISSION_DENIED,
  details: `this node does not accept injected faults; only the nodes of ${COMMAND_NAMES.start} do`,
};

export function observerService(dependencies: ObserverDependencies): ObserverServer {
  const { dataDirectory, observation, faultInjector, operators } = dependencies;

  function ifAllowed(
    call: OperatorCall,
    purpose: Purpose,
    fail: (error: GrpcError) => void,
    answer: () => unknown,
  ): void {
    operators
      .authorize(call, purpose)
      .then((denial) => (denial === null ? answer() : fail(denial)))
      .catch((error: unknown) => fail(toGrpcError(error)));
  }

  /** Authorizes the call before and after reading, because authentication may be enabled in between. */
  function readIfAllowed<Response>(
    call: OperatorCall,
    purpose: Purpose,
    callback: sendUnaryData<Response>,
    read: () => Promise<Response>,
  ): void {
    ifAllowed(call, purpose, callback, async () => {
      const response = await read();
      ifAllowed(call, purpose, callback, () => callback(null, response));
    });
  }

  return {
    observe: (call) => {
      const fail = (error: GrpcError): void => void call.emit('error', error);
      ifAllowed(call, 'observe', fail, () => {
        // A stream that has already ended would never unsubscribe.
        if (call.cancelled) return;
        if (observation.subscriberCount < SUBSCRIBERS_MAX) observation.add(call);
        else fail(TOO_MANY_SUBSCRIBERS);
      });
    },
    listFiles: (call, callback) =>
      readIfAllowed(call, 'list files', callback, async () => ({
        files: await listDataFiles(dataDirectory),
      })),
    readFile: (call, callback) =>
      readIfAllowed(call, 'read file', callback, () => readFile(dataDirectory, call.request)),
    inflict: (call, callback) =>
      ifAllowed(call, 'inflict fault', callback, () => {
        if (faultInjector === null) {
          callback(FAULT_INJECTION_DISABLED);
          return;
        }
        const { fault, lastsMs } = call.request;
        const refusal = faultInjector.inject(fault, lastsMs);
        if (refusal !== null) {
          callback({ code: status.INVALID_ARGUMENT, details: refusal });
          return;
        }
        operators.audit(call, 'inflict fault', fault?.$case ?? '');
        callback(null, { faults: faultInjector.active().map(toEnglish) });
      }),
  };
}

async function readFile(directory: string, { path, offset, bytesMax }: ReadFileRequest) {
  const found = await readDataFile(directory, path, offset, bytesMax);
  if (found !== null) return found;
  const details =
    allowedPath(path) === null
      ? 'this is not a file of the data directory; use a name from ListFiles'
      : 'the file does not exist; call ListFiles again';
  throw Object.assign(new Error(details), { code: status.NOT_FOUND, details });
}

function toGrpcError(error: unknown): GrpcError {
  if (error instanceof Error && 'details' in error && 'code' in error)
    return error as Error & GrpcError;
  return { code: status.INTERNAL, details: error instanceof Error ? error.message : String(error) };
}
