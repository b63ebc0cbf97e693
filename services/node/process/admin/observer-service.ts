/** The gRPC service that shows this node, and injects faults if its entry point allows that (relevo.v1.Observer). */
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
import { WATCHERS_MAX, type Observation } from './observation.js';
import type { FaultInjector } from '../environment.js';
import { toEnglish } from '../../../../core/events/phrase.js';

export interface ObserverDependencies {
  readonly operators: Operators;
  readonly dataDirectory: string;
  readonly observation: Observation;
  /** Null if this process allows no fault injection. */
  readonly faultInjector: FaultInjector | null;
}

interface Refusal {
  readonly code: status;
  readonly details: string;
}

export function observerService(dependencies: ObserverDependencies): ObserverServer {
  const { dataDirectory, observation, faultInjector, operators } = dependencies;
  return {
    observe: (call) => {
      const refusal = operators.checkRightsSoFar(call, 'observe');
      if (refusal !== null) call.emit('error', refusal);
      else if (observation.watchers.size < WATCHERS_MAX) observation.add(call);
      else call.emit('error', tooManyWatchers());
    },
    listFiles: (call, callback) => {
      const check = () => operators.checkRights(call, 'list files');
      answer(callback, check, async () => ({ files: await listDataFiles(dataDirectory) }));
    },
    readFile: (call, callback) => {
      const check = () => operators.checkRights(call, 'read file');
      answer(callback, check, () => readFile(dataDirectory, call.request));
    },
    inflict: (call, callback) => {
      const { request } = call;
      // An injected fault may be the reason why the state is incomplete, so it must be possible to end it.
      const notRoot = operators.checkRightsSoFar(call, 'inflict fault');
      if (notRoot !== null) {
        callback(notRoot);
        return;
      }
      if (faultInjector === null) {
        callback(notAllowed());
        return;
      }
      const refusal = faultInjector.inflict(request.fault, request.lastsMs);
      if (refusal !== null) {
        callback({ code: status.INVALID_ARGUMENT, details: refusal });
        return;
      }
      operators.done(call, 'inflict fault', request.fault?.$case ?? '');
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
function answer<Response>(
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
      (error: unknown) => callback(grpcErrorOf(error)),
    );
  });
}

function grpcErrorOf(error: unknown): Refusal {
  if (error instanceof Error && 'details' in error && 'code' in error)
    return error as Error & Refusal;
  return { code: status.INTERNAL, details: error instanceof Error ? error.message : String(error) };
}

function tooManyWatchers(): Refusal {
  const details = `${WATCHERS_MAX} watch this node already; a proxy needs one stream for all its pages`;
  return { code: status.RESOURCE_EXHAUSTED, details };
}

function notAllowed(): Refusal {
  const details = 'this node does not accept injected faults; only the nodes of npm start do';
  return { code: status.PERMISSION_DENIED, details };
}
