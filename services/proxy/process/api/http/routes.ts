/** The routes of plain HTTP (docs/http.md). Each write is one request to the cluster, and so one entry of the log. */
import type { NewRequest } from '#core/api/methods.js';
import type { ByteString } from '#core/kv/index.js';
import { decodeViews, type ViewsOf } from '#core/protobuf/index.js';
import {
  DeleteRangeResponse,
  ModifyResponse,
  PutResponse,
  TxnResponse,
} from '#proto/generated/messages.js';
import { joined } from '#runtime/rpc/transport/encoded-message.js';
import type { ApiCall } from '../handler.js';
import { BadRequest, JSON_TYPE, refusal, type Answer } from './answers.js';
import type { Send } from './calls.js';
import {
  demandsAbsence,
  etag,
  listGuards,
  matches,
  MISSING_TAG,
  toCompares,
  type Conditions,
  type Guard,
} from './conditions.js';
import type { LongPolls, PollCall, Wait } from './long-polls.js';
import { OPENAPI } from './openapi.js';
import type { ParameterName, Query } from './parameters.js';
import {
  keySubject,
  missingKey,
  prefixSubject,
  valueAnswer,
  type Reading,
  type Subject,
} from './readings.js';

export interface Services {
  readonly send: Send;
  readonly polls: LongPolls;
}

export interface Input {
  readonly path: string;
  /** The key or the prefix. */
  readonly key: ByteString;
  readonly query: Query;
  readonly conditions: Conditions;
  readonly wait: Wait | null;
}

export interface Route {
  readonly parameters: readonly ParameterName[];
  /** Only the route of PUT gets a body. */
  readonly answer: (
    services: Services,
    input: Input,
    call: PollCall,
    body: Uint8Array,
  ) => Promise<Answer>;
}

export interface Resource {
  readonly path: string;
  /** The parameter that names the key or the prefix, unless the rest of the path does. */
  readonly named: 'key' | 'prefix' | null;
  /** By the method. HEAD takes the route of GET. */
  readonly routes: ReadonlyMap<string, Route>;
}

export const RESOURCES: readonly Resource[] = [
  {
    path: '/v1/kv',
    named: 'key',
    routes: new Map<string, Route>([
      ['GET', { parameters: ['wait'], answer: getKey }],
      ['PUT', { parameters: ['ttl', 'rev'], answer: putKey }],
      ['POST', { parameters: ['add', 'ttl', 'rev'], answer: modifyKey }],
      ['DELETE', { parameters: ['return', 'rev'], answer: deleteKey }],
    ]),
  },
  {
    path: '/v1/prefix',
    named: 'prefix',
    routes: new Map([['GET', { parameters: ['wait', 'limit', 'after'], answer: getPrefix }]]),
  },
  {
    path: '/v1/openapi.json',
    named: null,
    routes: new Map([['GET', { parameters: [], answer: describeApi }]]),
  },
];

const GUARD_FAILED = refusal(
  412,
  'conflict',
  'the key does not have the revision that the request demands; read it again',
);

function getKey(services: Services, input: Input, call: PollCall): Promise<Answer> {
  return get(services, keySubject(services.send, input.key), input, call);
}

function getPrefix(services: Services, input: Input, call: PollCall): Promise<Answer> {
  return get(
    services,
    prefixSubject(services.send, input.key, input.query, input.path),
    input,
    call,
  );
}

function get({ polls }: Services, subject: Subject, input: Input, call: PollCall): Promise<Answer> {
  const { ifMatch, ifNoneMatch } = input.conditions;
  // A 404 has priority over the conditions (RFC 9110, 13.2.1). Only a client that waits for the key gets a 304.
  const toAnswer = ({ tag, answer }: Reading): Answer =>
    ifMatch === undefined || tag === MISSING_TAG || matches(ifMatch, tag) ? answer : GUARD_FAILED;
  if (ifNoneMatch === undefined) return subject.read(call, false).then(toAnswer);
  const isKnown = (tag: string): boolean =>
    matches(ifNoneMatch, tag) && (tag !== MISSING_TAG || input.query.wait !== undefined);
  return polls.poll(subject, isKnown, input.wait, call).then(toAnswer);
}

async function putKey(
  { send }: Services,
  input: Input,
  call: ApiCall,
  value: Uint8Array,
): Promise<Answer> {
  const { key, query } = input;
  const guards = await findGuards(send, input, call);
  const compare = toCompares(key, guards);
  let response: { header?: { revision: number } | undefined; succeeded?: boolean };
  // Without a time to live, Modify would keep the old one, and etcd lacks that method.
  if (query.ttl !== undefined)
    response = await modify(send, { key, value, ttlMs: query.ttl, compare }, call);
  else if (compare.length > 0)
    response = await transact(send, { compare, success: [{ requestPut: { key, value } }] }, call);
  else response = decodeViews(PutResponse, joined(await send('Put', { key, value }, call)));

  if (response.succeeded === false) return GUARD_FAILED;
  // Only a guard tells that the key is new. To find it out otherwise would need the right to read.
  const status = demandsAbsence(guards) ? 201 : 204;
  return { status, headers: { etag: etag(response.header?.revision ?? 0) } };
}

async function modifyKey({ send }: Services, input: Input, call: ApiCall): Promise<Answer> {
  const { key, query } = input;
  const { add, ttl: ttlMs = 0 } = query;
  if (add === undefined && ttlMs === 0)
    throw new BadRequest('a POST needs ?add= or ?ttl=; to store a value, use PUT');
  const compare = toCompares(key, await findGuards(send, input, call));

  const { header, succeeded, sum } = await modify(send, { key, add, ttlMs, compare }, call);
  if (!succeeded) return GUARD_FAILED;
  const headers = { etag: etag(header?.revision ?? 0) };
  if (add === undefined) return { status: 204, headers };
  return { status: 200, headers: { 'content-type': 'text/plain', ...headers }, body: String(sum) };
}

async function deleteKey({ send }: Services, input: Input, call: ApiCall): Promise<Answer> {
  const { key, query } = input;
  const compare = toCompares(key, await findGuards(send, input, call));
  const request = { key, prevKv: query.return !== undefined };
  let result: ViewsOf<typeof DeleteRangeResponse> | undefined;
  if (compare.length === 0)
    result = decodeViews(DeleteRangeResponse, joined(await send('DeleteRange', request, call)));
  else {
    const success = [{ requestDeleteRange: request }];
    result = (await transact(send, { compare, success }, call)).responses[0]?.responseDeleteRange;
  }

  if (result === undefined) return GUARD_FAILED;
  if (result.deleted === 0) return missingKey(key);
  const [old] = result.prevKvs;
  return old === undefined ? { status: 204, headers: {} } : valueAnswer(old);
}

function describeApi(): Promise<Answer> {
  const body = `${JSON.stringify(OPENAPI, null, 2)}\n`;
  return Promise.resolve({ status: 200, headers: { 'content-type': JSON_TYPE }, body });
}

/** The cluster cannot test that one of several tags matches. So a read chooses the tag, and the write demands it. */
function findGuards(send: Send, input: Input, call: ApiCall): Guard[] | Promise<Guard[]> {
  const { key, conditions, query } = input;
  const { ifMatch = '*', ifNoneMatch } = conditions;
  const guards = listGuards(conditions, query.rev);
  if (ifMatch === '*' || ifMatch.length === 1) return guards;
  // A retry would choose another tag, and so be another write.
  if (call.requestId !== null)
    throw new BadRequest('If-Match has several tags; with a request id, give one');
  return keySubject(send, key)
    .read(call, true)
    .then(({ tag }) =>
      matches(ifMatch, tag) ? listGuards({ ifMatch: [tag], ifNoneMatch }, query.rev) : guards,
    );
}

const modify = (send: Send, request: NewRequest<'Modify'>, call: ApiCall) =>
  send('Modify', request, call).then((response) => decodeViews(ModifyResponse, joined(response)));

const transact = (send: Send, request: NewRequest<'Txn'>, call: ApiCall) =>
  send('Txn', request, call).then((response) => decodeViews(TxnResponse, joined(response)));
