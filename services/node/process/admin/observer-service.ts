/**
 * Implements the gRPC service relevo.v1.Observer, which proxies call for the dashboard. It streams the status of
 * this node, shows its data files, and injects faults if the entry point allows that. With authentication, it
 * needs the role root.
 */
import { status, type sendUnaryData } from '@grpc/grpc-js';
import type {
  ObserverServer,
  ReadFileRequest,
} from '../../../../proto/generated/relevo/v1/observe.js';
import type { UnaryError } from '../../../../runtime/rpc/errors.js';
import {
  listDataFiles,
  readDataFile,
  allowedPath,
} from '../../../../runtime/rpc/admin/data-files.js';
import type { OperatorCall, Operators } from './operators.js';
import { SUBSCRIBERS_MAX, type Observation } from './observation.js';
import type { FaultInjector } from '../environment.js';
import { toEnglish } from '../../../../core/events/phrase.js';
import { COMMAND_NAMES } from '../../../../runtime/text/command-names.js';

export interface ObserverDependencies {
  readonly operators: Operators;
  readonly dataDirectory: string;
  readonly observation: Observation;
  /** It is null in a deployed node, which allows no fault injection. */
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
  const service: ObserverServer = {
    observe: (call) => {
      const refusal = operators.checkRightsLeniently(call, 'observe');
      // A stream that has already ended would never unsubscribe.
      if (refusal === null && call.cancelled) return;
      if (refusal !== null) call.emit('error', refusal);
      else if (observation.subscriberCount < SUBSCRIBERS_MAX) observation.add(call);
      else call.emit('error', TOO_MANY_SUBSCRIBERS);
    },
    listFiles: (call, callback) => {
      const authorize = () => operators.checkRights(call, 'list files');
      answerIfAllowed(callback, authorize, async () => ({
        files: await listDataFiles(dataDirectory),
      }));
    },
    readFile: (call, callback) => {
      const authorize = () => operators.checkRights(call, 'read file');
      answerIfAllowed(callback, authorize, () => readFile(dataDirectory, call.request));
    },
    inflict: (call, callback) => {
      const { request } = call;
      // The lenient check also works while the node is catching up. An injected fault may keep it from finishing.
      const denial = operators.checkRightsLeniently(call, 'inflict fault');
      if (denial !== null || faultInjector === null) {
        callback(denial ?? FAULT_INJECTION_DISABLED);
        return;
      }
      const refusal = faultInjector.inflict(request.fault, request.lastsMs);
      if (refusal !== null) {
        callback({ code: status.INVALID_ARGUMENT, details: refusal });
        return;
      }
      operators.auditSuccess(call, 'inflict fault', request.fault?.$case ?? '');
      callback(null, { faults: faultInjector.active().map(toEnglish) });
    },
  };

  /** A follower may get a call before it has applied the caller's login. A cancelled call is still audited. */
  function afterLogin(
    call: OperatorCall & { readonly cancelled: boolean },
    fail: (error: GrpcError) => void,
    answer: () => void,
  ): void {
    operators
      .awaitLogin(call)
      .then(answer)
      .catch((error: unknown) => fail(toGrpcError(error)));
  }

  return {
    observe: (call) =>
      afterLogin(
        call,
        (error) => call.emit('error', error),
        () => service.observe(call),
      ),
    listFiles: (call, done) => afterLogin(call, done, () => service.listFiles(call, done)),
    readFile: (call, done) => afterLogin(call, done, () => service.readFile(call, done)),
    inflict: (call, done) => afterLogin(call, done, () => service.inflict(call, done)),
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

/** Authorizes the call before and after reading, because authentication may be enabled in between. */
function answerIfAllowed<Response>(
  callback: sendUnaryData<Response>,
  authorize: () => UnaryError | null,
  readResponse: () => Promise<Response>,
): void {
  const ifAllowed = (next: () => void): void => {
    const refusal = authorize();
    if (refusal === null) next();
    else callback(refusal);
  };
  ifAllowed(() => {
    readResponse().then(
      (response) => ifAllowed(() => callback(null, response)),
      (error: unknown) => callback(toGrpcError(error)),
    );
  });
}

function toGrpcError(error: unknown): GrpcError {
  if (error instanceof Error && 'details' in error && 'code' in error)
    return error as Error & GrpcError;
  return { code: status.INTERNAL, details: error instanceof Error ? error.message : String(error) };
}
