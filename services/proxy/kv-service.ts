/** The unary API (relevo.v1.Kv), for grpcurl and other languages. It uses the proxy's own session. */
import { NO_BYTES } from '../../core/call/frames.js';
import { RelevoError, type CallSettings } from '../client/index.js';
import { unaryError, type UnaryError } from '../../runtime/rpc/errors.js';
import { callerOf } from '../../runtime/rpc/login.js';
import { internalError } from '../../runtime/rpc/transport/call-boundary.js';
import type { GetResponse, KvServer, RequestId } from '../../proto/generated/relevo/v1/kv.js';
import {
  isReadOnly,
  query,
  read,
  timeoutOf,
  write,
  type Ask,
  type Call,
  type UnaryCalls,
  type WireOperation,
} from './unary-calls.js';
import type { UnarySessions } from './unary-sessions.js';

/** How many answers of a session are kept for repeated writes (kv.proto, RequestId). */
const ANSWERS_KEPT = 100;

export interface KvDependencies {
  readonly calls: UnaryCalls;
  readonly sessions: Pick<UnarySessions, 'open'>;
  /** How long a session without writes lives. */
  readonly sessionTimeoutMs: () => number;
  readonly nameOf: (node: number) => string;
}

export function kvService({ calls, sessions, sessionTimeoutMs, nameOf }: KvDependencies): KvServer {
  return {
    openSession: unary(async (_request, _ask, call) => ({
      session: await sessions.open(callerOf(call), timeoutOf(call)),
      timeoutMs: sessionTimeoutMs(),
    })),
    put: unary(({ requestId, ...value }, ask) =>
      ask(write({ $case: 'put', value }, idOf(requestId)), 'put'),
    ),
    delete: unary(({ requestId, ...value }, ask) =>
      ask(write({ $case: 'delete', value }, idOf(requestId)), 'delete'),
    ),
    range: unary((value, ask) =>
      ask(read({ $case: 'range', value: { ...value, stale: false } }, value.stale), 'range'),
    ),
    txn: unary(({ requestId, ...value }, ask) => {
      const operation: WireOperation = { $case: 'txn', value };
      const isRead = isReadOnly(value);
      return ask(isRead ? read(operation, false) : write(operation, idOf(requestId)), 'txn');
    }),
    leaseGrant: unary(({ requestId, ...value }, ask) =>
      ask(write({ $case: 'leaseGrant', value }, idOf(requestId)), 'leaseGrant'),
    ),
    leaseRevoke: unary(({ requestId, ...value }, ask) =>
      ask(write({ $case: 'leaseRevoke', value }, idOf(requestId)), 'leaseRevoke'),
    ),
    leaseKeepAlive: unary((value, ask) =>
      ask(query({ $case: 'leaseKeepAlive', value }), 'leaseKeepAlive'),
    ),
    leaseTimeToLive: unary((value, ask) =>
      ask(query({ $case: 'leaseTimeToLive', value }), 'leaseTimeToLive'),
    ),
    leaseList: unary((value, ask) => ask(query({ $case: 'leaseList', value }), 'leaseList')),
    get: unary(async ({ key, revision, stale }, ask): Promise<GetResponse> => {
      const value = { key, rangeEnd: NO_BYTES, limit: 0, revision, stale: false };
      const range = { ...value, keysOnly: false, countOnly: false };
      const found = await ask(read({ $case: 'range', value: range }, stale), 'range');
      const [pair] = found.pairs;
      const answer = { found: pair !== undefined, revision: found.revision };
      return { ...answer, pair, servedBy: nameOf(found.servedBy) };
    }),
  };

  function unary<Request, Response>(
    answer: (request: Request, ask: Ask, call: Call) => Promise<Response>,
  ) {
    return calls.handler(answer, failureOf);
  }
}

/** Null: the proxy numbers the write in its own session. */
function idOf(id: RequestId | undefined): CallSettings['requestId'] {
  if (id === undefined) return null;
  if (id.session === 0 || id.sequence === 0) {
    const text = 'a request id needs a session from OpenSession, and a sequence number from 1 on';
    throw new RelevoError('invalid', 'refused', text);
  }
  return { ...id, lowestAwaited: Math.max(1, id.sequence - ANSWERS_KEPT) };
}

function failureOf(error: unknown): UnaryError {
  if (error instanceof RelevoError && error.code === 'session-expired') {
    // The caller would repeat the write for ever if the outcome was `unknown`.
    const text = 'the session of this request id has ended, so this request was refused';
    const message = `${text}; it is not known whether an earlier one with the same id was carried out`;
    return unaryError({ code: error.code, outcome: 'refused', message });
  }
  if (error instanceof RelevoError) return unaryError(error);
  return internalError('relevo.v1.Kv', error);
}
