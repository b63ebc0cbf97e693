/**
 * The operation behind etcd's `Txn` call. A transaction evaluates its compares, and then executes one of its two
 * branches in one revision. A branch is a list of steps: puts, ranges, deletes and nested transactions. Most parts of
 * this definition (`definition.ts`) delegate to the definitions of the steps.
 */
import type { RequestOp, TxnRequest } from '#proto/generated/messages.js';
import { describeForAudit } from '../text/descriptions.js';
import { transact } from '../execution.js';
import { Malformed } from '../text/json-readers.js';
import type { RequestLimits } from './limits.js';
import * as text from '../text/json-fields.js';
import { buildOutline } from '../sessions/outline.js';
import { refused } from '../refusal.js';
import type { KeyRange, Operation, OperationResult, Refused, Txn, TxnResult } from '../types.js';
import { DEPTH_MAX, validateOperation } from '../validation.js';
import { COMPARE_CODEC, describeCompare, parseCompare } from './compare.js';
import type { AnyWriteDefinition, Response, WriteDefinition } from './definition.js';
import { deleteRange } from './delete.js';
import { put } from './put.js';
import { range } from './range.js';

/**
 * The maximum number of ranges in the audit log for a refused transaction. For an executed transaction, the audit log
 * lists all ranges.
 */
const AUDITED_RANGES_MAX = 10;

const STEP_CODEC: text.FieldCodec<Operation> = {
  write: (step) => stepDefinition(step).text.write(step),
  read(json, depth) {
    const definition = Object.values(STEP_DEFINITIONS).find(({ kind }) => json[kind] !== undefined);
    if (definition === undefined) throw new Malformed('has a step that is unknown');
    if (definition.kind !== 'txn' || depth < DEPTH_MAX) return definition.text.read(json, depth);
    throw new Malformed(`nests transactions more than ${DEPTH_MAX} deep`);
  },
};

export const txn: WriteDefinition<Txn, TxnResult, 'Txn'> = {
  kind: 'txn',
  parse: {
    Txn(request, limits) {
      const parsed = parseTxn(request, limits, limits.txnOperationsMax);
      return parsed.kind === 'refused' ? parsed : (validateOperation(parsed) ?? parsed);
    },
  },

  /** Both branches must be permitted, whichever is taken. */
  authorize({ compares, success, failure }, rights) {
    let problem: Refused | null = null;
    for (const compare of compares) problem ??= rights.read(compare);
    for (const step of [...success, ...failure])
      problem ??= stepDefinition(step).authorize(step, rights);
    return problem;
  },
  isAudited: ({ success, failure }) =>
    [...success, ...failure].some((step) => stepDefinition(step).isAudited(step)),
  subject(operation, refusal) {
    const all = listChangedRanges(operation);
    const listed = refusal === null ? all : all.slice(0, AUDITED_RANGES_MAX);
    const keys = listed.map((each) => describeForAudit(each, refusal)).join(', ');
    const rest = all.length > listed.length ? `, and ${all.length - listed.length} more` : '';
    // The message names the key for which the right is missing.
    return refusal === null ? keys : `${keys}${rest} (${refusal.message})`.trim();
  },

  text: text.operation<Txn>('txn', {
    compares: text.list('if', COMPARE_CODEC),
    success: text.list('then', STEP_CODEC),
    failure: text.list('else', STEP_CODEC),
  }),
  describe({ compares, success, failure }) {
    if (compares.length === 0) return describeBranch(success);
    const otherwise = failure.length === 0 ? '' : ` else ${describeBranch(failure)}`;
    return `if ${compares.map(describeCompare).join(' and ')} then ${describeBranch(success)}${otherwise}`;
  },

  execute: transact,
  // For a retry, the session stores only details: the count of each delete, and the branch of each transaction.
  remember(result) {
    const counts: number[] = [];
    const branches: boolean[] = [];
    collectDetails(result, counts, branches);
    // `push` leaves spare capacity in an array. `slice` drops that capacity, so that the memory estimate is correct.
    return { revision: result.revision, counts: counts.slice(), branches: branches.slice() };
  },
  detailsMax: ({ success, failure }) => 1 + Math.max(countDetails(success), countDetails(failure)),
  recall: buildOutline,
  respond({ revision, succeeded, results }, { success, failure }) {
    const taken = succeeded ? success : failure;
    const responses = results.map((result, at) => respondToStep(result, taken[at] as Operation));
    return { header: { revision }, succeeded, responses };
  },
};

const STEP_DEFINITIONS = { put, range, delete: deleteRange, txn };

function stepDefinition({ kind }: Operation): AnyWriteDefinition<Operation, OperationResult> {
  return STEP_DEFINITIONS[kind];
}

/** `operationsMax` limits the longest of the three lists. As in etcd, nested transactions get the rest of the limit. */
function parseTxn(
  request: TxnRequest,
  limits: RequestLimits,
  operationsMax: number,
): Txn | Refused {
  const size = Math.max(request.compare.length, request.success.length, request.failure.length);
  if (size > operationsMax) {
    const message =
      `the transaction has ${size} operations, the limit is MAX_TXN_OPS ${limits.txnOperationsMax} ` +
      'with those of the transactions within it. Split it.';
    return refused('too-many-operations', message);
  }
  const compares = parseAll(request.compare, parseCompare);
  if (isRefused(compares)) return compares;
  const parseNested = (step: RequestOp) => parseStep(step, limits, operationsMax - size);
  const success = parseAll(request.success, parseNested);
  if (isRefused(success)) return success;
  const failure = parseAll(request.failure, parseNested);
  return isRefused(failure) ? failure : { kind: 'txn', compares, success, failure };
}

const isRefused = (parsed: object): parsed is Refused => 'code' in parsed;

function parseAll<Request, Parsed extends object>(
  requests: readonly Request[],
  parse: (request: Request) => Parsed | Refused,
): Parsed[] | Refused {
  const all: Parsed[] = [];
  for (const request of requests) {
    const parsed = parse(request);
    if (isRefused(parsed)) return parsed;
    all.push(parsed);
  }
  return all;
}

function parseStep(
  request: RequestOp,
  limits: RequestLimits,
  operationsMax: number,
): Operation | Refused {
  const { requestPut, requestRange, requestDeleteRange, requestTxn } = request;
  if (requestPut) return put.parse.Put(requestPut, limits);
  if (requestRange) {
    const parsed = range.parse.Range(requestRange, limits);
    const { revision } = requestRange;
    // Parsing turns a negative revision into 0. Within a transaction, etcd may refuse a negative revision as compacted,
    // so keep the original number.
    return parsed.kind === 'range' && revision < 0
      ? { ...parsed, negativeRevision: revision }
      : parsed;
  }
  if (requestDeleteRange) return deleteRange.parse.DeleteRange(requestDeleteRange, limits);
  if (requestTxn) return parseTxn(requestTxn, limits, operationsMax);
  // etcd also answers an empty step with "key not found".
  return refused('key-not-found', 'an operation of the transaction is empty; leave it out.');
}

type StepResponse = NonNullable<Response<'Txn'>['responses']>[number];

function respondToStep(result: OperationResult, step: Operation): StepResponse {
  const response = stepDefinition(step).respond(result, step);
  switch (step.kind) {
    case 'put':
      return { responsePut: response };
    case 'range':
      return { responseRange: response };
    case 'delete':
      return { responseDeleteRange: response };
    case 'txn':
      // As in etcd, a transaction within another has an empty header.
      return { responseTxn: Object.assign(response, { header: {} }) };
  }
}

/** An outer transaction comes before its inner ones, as `buildOutline` expects. */
function collectDetails(result: OperationResult, counts: number[], branches: boolean[]): void {
  if (result.kind === 'delete') counts.push(result.deleted);
  if (result.kind !== 'txn') return;
  branches.push(result.succeeded);
  for (const each of result.results) collectDetails(each, counts, branches);
}

function countDetails(branch: readonly Operation[]): number {
  let details = 0;
  for (const step of branch) details += stepDefinition(step).detailsMax?.(step) ?? 0;
  return details;
}

function listChangedRanges(operation: Operation): KeyRange[] {
  switch (operation.kind) {
    case 'txn':
      return [...operation.success, ...operation.failure].flatMap(listChangedRanges);
    case 'put':
      return [{ key: operation.key, end: null }];
    case 'delete':
      return [operation];
    case 'range':
      return [];
  }
}

function describeBranch(steps: readonly Operation[]): string {
  if (steps.length === 0) return 'nothing';
  return `{ ${steps.map((step) => stepDefinition(step).describe(step)).join('; ')} }`;
}
