/**
 * The functions with which a node handles any operation: parse the request, check the rights, and encode the response.
 * Each function finds the definition of the operation in `table.ts`, so a new operation needs no change here.
 */
import { METHODS, type Method, type NodeMethodName } from '../../api/methods.js';
import { countedBytesOfWrite, receivedBytesMax } from '../../api/sizes.js';
import {
  decode,
  encode,
  MalformedMessage,
  TooManyParts,
  type MessageType,
} from '../../protobuf/index.js';
import { LOGIN_ENDED, NO_LOGIN, type RequestUser } from '../auth/auth.js';
import type { RequestLimits } from './limits.js';
import { loginExpired, notAuthenticated, refused } from '../refusal.js';
import { Rights } from '../auth/rights.js';
import type { State } from '../state.js';
import type { Refused, Watch } from '../types.js';
import { isReadOnly } from '../validation.js';
import type {
  GuardedDefinition,
  QueryContext,
  AnyQueryDefinition,
  AnyWriteDefinition,
} from './definition.js';
import { saveSnapshot, type SaveSnapshot } from './snapshot.js';
import { OTHERS, QUERIES, WRITES } from './table.js';
import { watch } from './watch.js';

const DEFINITIONS = [...WRITES, ...QUERIES, ...OTHERS];
type Definition = (typeof DEFINITIONS)[number];

/** These two types extract the method names, and the parsed operation, from a definition. */
type MethodsOf<Each> = Each extends { parse: infer Parsers } ? keyof Parsers : never;
type OperationOf<Each> = Each extends { parse: Record<string, (...input: never) => infer Parsed> }
  ? Exclude<Parsed, Refused>
  : never;

export type WriteOperation = OperationOf<(typeof WRITES)[number]>;
export type WriteResult = Parameters<(typeof WRITES)[number]['remember']>[0];
export type Query = OperationOf<(typeof QUERIES)[number]>;
export type AnyOperation = OperationOf<Definition>;
/** An operation that needs a permission check. */
export type Guarded = WriteOperation | Query | Watch | SaveSnapshot;

type Parser = (request: unknown, limits: RequestLimits) => AnyOperation | Refused;

/** If this does not compile, the method that the error names has no operation in `table.ts`. */
const PARSERS: Readonly<Record<NodeMethodName, Parser>> = Object.fromEntries(
  DEFINITIONS.flatMap(({ parse }) => Object.entries(parse)),
) as Record<MethodsOf<Definition>, Parser>;

const indexByKind = <Each extends { kind: string }>(
  all: readonly Each[],
): ReadonlyMap<string, Each> => new Map(all.map((each) => [each.kind, each]));

const WRITES_BY_KIND = indexByKind<AnyWriteDefinition<WriteOperation, WriteResult>>(WRITES);
const QUERIES_BY_KIND = indexByKind<AnyQueryDefinition<Query>>(QUERIES);
const GUARDED_BY_KIND = indexByKind<GuardedDefinition<Guarded, never>>([
  ...WRITES,
  ...QUERIES,
  watch,
  saveSnapshot,
]);

/**
 * An operation may have several gRPC methods. The first method is enough here, because all methods of an operation
 * share route and response fields.
 */
const METHOD_BY_KIND = new Map<string, Method>(
  DEFINITIONS.map(({ kind, parse }) => [kind, METHODS[Object.keys(parse)[0] as NodeMethodName]]),
);

/**
 * A node can't divide the work for one request, and 12,000 nested puts take long enough to cause an election.
 * So a request may have this many parts (`decode`), which is about 1,600 puts, or three full lists if
 * MAX_TXN_OPS allows more.
 */
const PARTS_MIN = 16_384;
const PARTS_PER_OPERATION = 3 * 16;

/** Returns the operation that a request asks for, or why it is refused. Never throws, whatever the bytes. */
export function parseRequest(
  method: Method,
  payload: Uint8Array,
  limits: RequestLimits,
): AnyOperation | Refused {
  const parse = (PARSERS as Partial<Record<string, Parser>>)[method.name];
  if (parse === undefined) {
    return refused(
      'unimplemented',
      `only a proxy answers ${method.name}; call it there, with gRPC.`,
    );
  }
  const partsMax = Math.max(PARTS_MIN, PARTS_PER_OPERATION * limits.txnOperationsMax);
  let request: unknown;
  try {
    request = decode(method.request, payload, partsMax);
  } catch (error) {
    if (error instanceof TooManyParts && method.name === 'Txn') {
      const message = `the transaction has too many parts for MAX_TXN_OPS ${limits.txnOperationsMax}. Split it.`;
      return refused('too-many-operations', message);
    }
    if (!(error instanceof MalformedMessage)) throw error;
    return refused(
      'malformed',
      `the request is not a valid ${method.request.name}: ${error.message}.`,
    );
  }
  const operation = parse(request, limits);
  if (operation.kind === 'refused') return operation;
  return checkSize(operation, payload.length, limits) ?? operation;
}

/** As in etcd, a request that only reads may be a little larger than a write. So a read can name the longest key. */
function checkSize(
  operation: AnyOperation,
  bytes: number,
  { requestBytesMax }: RequestLimits,
): Refused | null {
  const bytesAsWrite = countedBytesOfWrite(bytes);
  if (bytesAsWrite <= requestBytesMax) return null;
  const onlyReads =
    operation.kind === 'range' || operation.kind === 'txn'
      ? isReadOnly(operation)
      : ['watch', 'describe-revisions', 'list-lease-keys'].includes(operation.kind);
  if (onlyReads && bytes <= receivedBytesMax(requestBytesMax)) return null;
  const advice = 'Split it, or raise the limit on all nodes and proxies.';
  return refused(
    'too-large',
    `the request has ${bytesAsWrite} bytes, the limit is MAX_REQUEST_BYTES ${requestBytesMax}. ${advice}`,
  );
}

export const isWrite = (operation: AnyOperation): operation is WriteOperation =>
  WRITES_BY_KIND.has(operation.kind);

export const isQuery = (operation: AnyOperation): operation is Query =>
  QUERIES_BY_KIND.has(operation.kind);

export function writeDefinition({
  kind,
}: WriteOperation): AnyWriteDefinition<WriteOperation, WriteResult> {
  return WRITES_BY_KIND.get(kind) ?? throwUnknownKind(kind);
}

export function guardedDefinition({ kind }: Guarded): GuardedDefinition<Guarded, never> {
  return GUARDED_BY_KIND.get(kind) ?? throwUnknownKind(kind);
}

export const needsLeader = ({ kind }: Query): boolean =>
  METHOD_BY_KIND.get(kind)?.route === 'leaderRead';

/** Returns the refusal, or null if permitted. */
export function checkPermission(
  operation: Guarded,
  user: RequestUser,
  state: State,
): Refused | null {
  if (!state.auth.enabled) return null;
  if (user === LOGIN_ENDED) return loginExpired();
  if (user === NO_LOGIN)
    return QUERIES_BY_KIND.get(operation.kind)?.isPublic ? null : notAuthenticated();
  if (state.auth.isRoot(user)) return null;
  return guardedDefinition(operation).authorize(operation, new Rights(user, state));
}

export function encodeResponse(operation: WriteOperation, result: WriteResult): Uint8Array {
  return encode(responseType(operation), writeDefinition(operation).respond(result, operation));
}

/** Returns the encoded response to a query, or null if the caller must try again later. */
export function answerQuery(query: Query, context: QueryContext): Uint8Array | Refused | null {
  const definition = QUERIES_BY_KIND.get(query.kind) ?? throwUnknownKind(query.kind);
  const response = definition.answer(query, context);
  // Only a refusal has a `kind`.
  if (response === null || 'kind' in response) return response as Refused | null;
  return encode(responseType(query), response);
}

function responseType({ kind }: AnyOperation): MessageType {
  return METHOD_BY_KIND.get(kind)?.response ?? throwUnknownKind(kind);
}

function throwUnknownKind(kind: string): never {
  throw new Error(`the table of operations has no ${kind}.`);
}
