/**
 * Sends the requests of the API to an etcd cluster, through the router. Requests and responses pass unchanged, except
 * that the proxy hides the keys that it reserves for deduplication. This class also decides whether a write may be
 * retried, or is sent only once.
 */
import { ERRORS } from '#core/api/errors.js';
import type { Method } from '#core/api/methods.js';
import { decodeViews } from '#core/protobuf/index.js';
import type { Reply } from '#core/envelope/frames.js';
import { MemberListRequest, type ResponseHeader } from '#proto/generated/messages.js';
import { ONCE, RelevoError } from '#library/index.js';
import { apiError } from '../api/errors.js';
import type { ApiCall, Cluster } from '../api/handler.js';
import { REQUEST_ID } from '../api/open-call.js';
import { createEnvelope, type Upstream } from '../api/upstream.js';
import { invokeAny, readAlarms } from './direct-calls.js';
import { ONLY_ETCD } from './failures.js';
import type { EtcdMembers } from './members.js';
import { hideReservedKeys } from './reserved-keys.js';
import { routeOverEtcd } from './routes.js';
import { AnyResponse, decodeTxn, type Txn } from './transactions.js';
import { ReadingCaller } from './incoming-responses.js';

const NO_REQUEST_IDS =
  `this proxy stands in front of an etcd cluster, which has no sessions for ${REQUEST_ID}; send the request without it. ` +
  'Nothing was changed';

/** The prefix of the gRPC paths of Relevo's extensions, which etcd does not have. */
export const RELEVO_PACKAGE = '/relevo.v1.';

export class EtcdCluster implements Cluster {
  readonly hasExtensions = false;
  readonly #upstream: Upstream;
  readonly #members: EtcdMembers;

  constructor(upstream: Upstream, members: EtcdMembers) {
    this.#upstream = upstream;
    this.#members = members;
  }

  get revision(): number {
    return this.#members.history.revisions.newest;
  }

  get highestRevisionEver(): number {
    return this.#members.history.revisions.highestEver;
  }

  header(revision: number): ResponseHeader {
    return this.#members.header(revision);
  }

  async send(method: Method, clientRequest: Uint8Array, call: ApiCall): Promise<Uint8Array> {
    if (method.path.startsWith(RELEVO_PACKAGE)) throw apiError('unimplemented', ONLY_ETCD);
    if (call.requestId !== null) throw apiError('unimplemented', NO_REQUEST_IDS);
    const request = hideReservedKeys(method.name, clientRequest);
    if (!this.#members.hasLeader && needsNoLeader(method, request)) {
      return invokeAny(this.#members, method.name, request, call);
    }
    // Older releases of etcd skip some permission checks within transactions (proxy/over-etcd/releases.ts).
    const hasWeakChecks =
      call.caller.token !== undefined && !this.#members.checksRightsWithinTransactions;
    const route =
      call.page?.isForLeader === true
        ? 'leaderRead'
        : routeOverEtcd(method, request, hasWeakChecks);
    const envelope = createEnvelope(method, route === 'sentOnce' ? 'write' : route, request);
    const upstream = this.#upstream;
    if (route !== 'write' && route !== 'sentOnce') {
      return upstream.unread.read(call, (reserve) => {
        reserve(call.page?.expectedBytes ?? 0, /* isComplete */ true);
        const caller = new ReadingCaller(call.caller, reserve, call.page?.canShrink === true);
        const read = { caller, deadline: call.deadline, signal: call.signal, requestId: null };
        return upstream
          .send(envelope, read)
          .then(this.#recordHeader)
          .catch((error: unknown) => caller.rethrow(error));
      });
    }
    // The request id `ONCE` sends the write without a session, so the write is never retried.
    const sendOnce = () =>
      upstream.send(envelope, { ...call, requestId: ONCE }).then(this.#recordHeader);
    if (route === 'sentOnce') return sendOnce();
    const response = upstream.send(envelope, call).then(this.#recordHeader);
    if (method.name !== 'DeleteRange' && method.name !== 'Txn') return response;
    // Over its quota, etcd refuses the put of the deduplication key. Deletes free space, so resend them without the
    // deduplication key.
    return response.catch((error: unknown) => {
      if (!isRefusedForSpace(error)) throw error;
      if (method.name === 'Txn' && hasPut(decodeTxn(request))) throw error;
      return sendOnce();
    });
  }

  readonly watch: Cluster['watch'] = (request, ...args) =>
    this.#upstream.watch(this.revision, hideReservedKeys('Watch', request), ...args);

  readonly alarms: Cluster['alarms'] = (...args) => readAlarms(this.#members, ...args);

  /**
   * Records the revision of a response, because a watch that begins afterwards must not get the events up to that
   * revision.
   */
  readonly #recordHeader = ({ payload }: Reply): Uint8Array => {
    this.#members.recordHeader(decodeViews(AnyResponse, payload).header);
    return payload;
  };
}

function needsNoLeader({ name }: Method, request: Uint8Array): boolean {
  return (
    name === 'Status' ||
    (name === 'MemberList' && !decodeViews(MemberListRequest, request).linearizable)
  );
}

function isRefusedForSpace(error: unknown): boolean {
  return (
    error instanceof RelevoError &&
    error.outcome !== 'unknown' &&
    error.message === ERRORS['no-space'].etcdText
  );
}

function hasPut({ success, failure }: Txn): boolean {
  return [...success, ...failure].some(
    ({ requestPut, requestTxn }) =>
      requestPut !== undefined || (requestTxn !== undefined && hasPut(requestTxn)),
  );
}
