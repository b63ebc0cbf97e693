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
import type { Operators } from './operators.js';
import { SUBSCRIBERS_MAX, type Observation } from './observation.js';
import type { FaultInjector } from '../environment.js';
import { toEnglish } from '../../../../core/events/phrase.js';

export interface ObserverDependencies {
  readonly operators: Operators;
  readonly dataDirectory: string;
  readonly observation: Observation;
  /** It is null in a deployed node, which allows no fault injection. */
  readonly faultInjector: FaultInjector | null;
}

interface Refusal {
  readonly code: status;
  readonly details: string;
}

const TOO_MANY_SUBSCRIBERS: Refusal = {
  code: status.RESOURCE_EXHAUSTED,
  details: `this node has its maximum of ${SUBSCRIBERS_MAX} Observe streams; close one, or use the dashboard of a proxy that has one`,
};
const NO_FAULTS: Refusal = {
  code: status.PERMISSION_DENIED,
  details: 'this node does not accept injected faults; only the nodes of npm start do',
};

export function observerService(dependencies: ObserverDependencies): ObserverServer {
  const { dataDirectory, observation, faultInjector, operators } = dependencies;
  return {
    observe: (call) => {
      const refusal = operators.checkRightsLeniently(call, 'observe');
      if (refusal !== null) call.emit('error', refusal);
      else if (observation.subscriberCount < SUBSCRIBERS_MAX) observation.add(call);
      else call.emit('error', TOO_MANY_SUBSCRIBERS);
    },
    listFiles: (call, callback) => {
      const check = () => operators.checkRights(call, 'list files');
      answerIfAllowed(callback, check, async () => ({
        files: await listDataFiles(dataDirectory),
      }));
    },
    readFile: (call, callback) => {
      const check = () => operators.checkRights(call, 'read file');
      answerIfAllowed(callback, check, () => readFile(dataDirectory, call.request));
    },
    inflict: (call, callback) => {
      const { request } = call;
      // An injected fault may be the reason why the state is incomplete, so it must be possible to end it.
      const denial = operators.checkRightsLeniently(call, 'inflict fault');
      if (denial !== null || faultInjector === null) {
        callback(denial ?? NO_FAULTS);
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

/** Checks the rights before and after the work, because the files may get newer data meanwhile. */
function answerIfAllowed<Response>(
  callback: sendUnaryData<Response>,
  check: () => UnaryError | null,
  work: () => Promise<Response>,
): void {
  const ifAllowed = (next: () => void): void => {
    const refusal = check();
    if (refusal === null) next();
    else callback(refusal);
  };
  ifAllowed(() => {
    work().then(
      (response) => ifAllowed(() => callback(null, response)),
      (error: unknown) => callback(toGrpcError(error)),
    );
  });
}

function toGrpcError(error: unknown): Refusal {
  if (error instanceof Error && 'details' in error && 'code' in error)
    return error as Error & Refusal;
  return { code: status.INTERNAL, details: error instanceof Error ? error.message : String(error) };
}
