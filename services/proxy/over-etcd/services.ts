/** etcd's API for clients, in front of an etcd cluster. Calls are passed on as they are (methods.ts says where to). */
import { EventEmitter } from 'node:events';
import {
  status,
  type Server,
  type ServerWritableStream,
  type ServiceDefinition,
} from '@grpc/grpc-js';
import { RequestKind } from '../../../core/call/frames.js';
import {
  AuthenticateRequest,
  AuthService,
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
  WatchService,
} from '../../../proto/generated/etcd/rpc.js';
import {
  Headed,
  LeaseLeasesResponse,
  MemberAddResponse,
  MemberListResponse,
  RangeStreamResponse,
  type Member,
} from '../../../proto/generated/etcd/passing.js';
import { callerOf } from '../../../runtime/rpc/login.js';
import { RelevoError } from '../../client/index.js';
import { unaryError, type UnaryError } from '../../../runtime/rpc/errors.js';
import type { EtcdApiDependencies } from '../backend.js';
import { EtcdError, failureOf as etcdFailureOf } from '../etcd/errors.js';
import type { Served } from '../etcd/gateway.js';
import { answerEach } from '../etcd/lease-service.js';
import { addOwnershipServices } from '../etcd/ownership-services.js';
import { serveWatches } from '../etcd/watch-service.js';
import type { Call, CallEnd } from '../unary-calls.js';
import { NOBODY, payloadOf } from './call.js';
import { statusIn } from './failures.js';
import type { EtcdMembers } from './members.js';
import { readRequest } from './methods.js';
import { isOurLease } from './records.js';
import { watchCodec } from './watch-codec.js';

const SERVICES: readonly ServiceDefinition[] = [
  KVService,
  WatchService,
  LeaseService,
  ClusterService,
  MaintenanceService,
  AuthService,
];

/** Returns the services, for the JSON gateway. */
export function passOnEtcdApi(
  server: Server,
  members: EtcdMembers,
  dependencies: EtcdApiDependencies,
): readonly Served[] {
  const { calls, watches, held, endpoints, isSecure } = dependencies;
  const codec = watchCodec(members);
  const pass = async (method: string, given: Uint8Array, call: CallEnd): Promise<Uint8Array> => {
    const isLax = callerOf(call).token !== undefined && !members.checksRightsWithinTransactions;
    const { message, way } = readRequest(method, given, isLax);
    const payload = payloadOf({ method, message });
    const response = await calls.pass(call, way, payload);
    if (way.kind === RequestKind.write) members.saw(Headed.decode(response).header);
    return response;
  };
  const urls = (): string[] => endpoints().map((at) => `${isSecure ? 'https' : 'http'}://${at}`);
  const unary = (method: string) =>
    calls.handler<Uint8Array, Uint8Array>(async (message, _ask, call: Call) => {
      if (method === 'Maintenance/Defragment') return defragment(members, call);
      if (method === 'Auth/Authenticate') {
        const { address, certificate } = callerOf(call);
        const attempt = { address, certificate, user: AuthenticateRequest.decode(message).name };
        return members.logins.run(attempt, () =>
          untilAnswered(call, (own) => pass(method, message, own)),
        );
      }
      const response = await pass(method, message, call);
      return forClients(method, response, urls());
    }, failureOf);
  const streams: Readonly<Record<string, unknown>> = {
    'Watch/Watch': serveWatches(watches, held, codec),
    'Lease/LeaseKeepAlive': (call: Parameters<typeof answerEach<Uint8Array, Uint8Array>>[0]) =>
      answerEach(
        call,
        (message, signal) =>
          withOwnEnd(call, signal, (own) => pass('Lease/LeaseKeepAlive', message, own)),
        failureOf,
      ),
    'KV/RangeStream': (call: Download) => {
      pass('KV/Range', call.request, call).then(
        (response) => {
          call.write(asField(response));
          call.end();
        },
        (error: unknown) => call.emit('error', failureOf(error)),
      );
    },
    'Maintenance/Snapshot': (call: Download) => passSnapshot(members, call),
  };
  const services = SERVICES.map((service): Served => {
    const definition = asBytes(service);
    const implementation = Object.fromEntries(
      Object.entries(service).map(([name, { path }]) => {
        const method = path.replace(/^.*\./, '');
        return [name, streams[method] ?? unary(method)];
      }),
    );
    server.addService(definition, implementation as never);
    return [definition, implementation];
  });
  return addOwnershipServices(server, services, dependencies, codec);
}

/** What clients get instead of this response of etcd: the addresses of the proxies, and no leases of theirs. */
function forClients(method: string, response: Uint8Array, clientUrls: string[]): Uint8Array {
  if (method === 'Lease/LeaseLeases') {
    const { header, leases } = LeaseLeasesResponse.decode(response);
    const theirs = leases.filter(({ id }) => !isOurLease(id));
    return LeaseLeasesResponse.encode({ header, leases: theirs }).finish();
  }
  const atProxies = (member: Member): Member => ({ ...member, clientUrls });
  if (method === 'Cluster/MemberAdd') {
    const { header, member, members: all } = MemberAddResponse.decode(response);
    const added = { header, member: member && atProxies(member), members: all.map(atProxies) };
    return MemberAddResponse.encode(added).finish();
  }
  if (!method.startsWith('Cluster/')) return response;
  const { header, members: all } = MemberListResponse.decode(response);
  return MemberListResponse.encode({ header, members: all.map(atProxies) }).finish();
}

/** For one message of a stream: what belongs to a call ends with its answer, and not with the stream. */
async function withOwnEnd<Answer>(
  call: Pick<CallEnd, 'metadata' | 'getPeer' | 'getDeadline'>,
  signal: AbortSignal,
  answer: (own: CallEnd) => Promise<Answer>,
): Promise<Answer> {
  const own = Object.assign(new EventEmitter(), {
    metadata: call.metadata,
    cancelled: signal.aborted,
    getPeer: () => call.getPeer(),
    getDeadline: () => call.getDeadline(),
  });
  const end = (): void => void own.emit('cancelled');
  signal.addEventListener('abort', end);
  try {
    return await answer(own);
  } finally {
    signal.removeEventListener('abort', end);
    end();
  }
}

/**
 * For a login that has its turn. If it ended with the call, a guesser could cancel each guess before it counts as wrong, and see the
 * right one in the commit index.
 */
function untilAnswered<Answer>(
  call: CallEnd,
  answer: (own: CallEnd) => Promise<Answer>,
): Promise<Answer> {
  if (call.cancelled) return answer(call);
  const steady = {
    metadata: call.metadata,
    getPeer: () => call.getPeer(),
    getDeadline: () => Infinity,
  };
  return withOwnEnd(steady, new AbortController().signal, answer);
}

type Download = ServerWritableStream<Uint8Array, Uint8Array>;

/** The messages stay encoded, except the requests of watches. */
function asBytes(service: ServiceDefinition): ServiceDefinition {
  const same = (message: Buffer): Buffer => message;
  const responseSerialize = (message: Uint8Array): Buffer => Buffer.from(message);
  const methods = Object.entries(service).map(([name, method]) => {
    const isWatch = method.path.endsWith('/Watch');
    const requestDeserialize = isWatch ? method.requestDeserialize : same;
    return [name, { ...method, requestDeserialize, responseSerialize }];
  });
  return Object.fromEntries(methods) as ServiceDefinition;
}

/** One member after the other, because it can't answer meanwhile. The leader is the last. */
async function defragment(members: EtcdMembers, call: Call): Promise<Uint8Array> {
  let response: Uint8Array = new Uint8Array(0);
  for (const node of members.leaderLast) {
    response = await members.ask(
      node,
      'Maintenance/Defragment',
      call.request as Uint8Array,
      tokenOf(call),
    );
  }
  return response;
}

/** From a follower, if there is one, because it has more time. */
function passSnapshot(members: EtcdMembers, call: Download): void {
  const [node] = members.leaderLast;
  const download = members.download(node, 'Maintenance/Snapshot', call.request, tokenOf(call));
  if (download === null) {
    const error = new EtcdError(status.UNAVAILABLE, 'etcdserver: no leader', 'not-done');
    call.emit('error', failureOf(error));
    return;
  }
  call.on('cancelled', () => download.cancel());
  call.on('drain', () => download.resume());
  download.on('data', (part: Uint8Array) => {
    if (!call.write(part)) download.pause();
  });
  download.on('error', (error) => call.emit('error', failureOf(error)));
  download.on('end', () => call.end());
}

function tokenOf(call: Pick<Call, 'metadata' | 'getPeer'>): string {
  return callerOf(call).token ?? NOBODY;
}

/** A RangeStreamResponse with this RangeResponse. */
function asField(response: Uint8Array): Uint8Array {
  return RangeStreamResponse.encode({ rangeResponse: response }).finish();
}

/** An error of etcd reaches the client as it is. */
function failureOf(error: unknown): UnaryError {
  if (!(error instanceof RelevoError)) return etcdFailureOf(error);
  const code = statusIn(error.code);
  if (code === undefined) return etcdFailureOf(error);
  return { ...unaryError(error), code, details: error.message };
}
