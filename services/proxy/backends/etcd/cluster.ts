/** An etcd cluster as the back end of the API. Requests and responses pass as they are, except for the proxies' own records. */
import { ERRORS } from '../../../../core/api/errors.js';
import type { Method } from '../../../../core/api/methods.js';
import { decodeViews } from '../../../../core/protobuf/index.js';
import {
  MemberListRequest,
  TxnRequest,
  type ResponseHeader,
} from '../../../../proto/generated/messages.js';
import { ONCE, RelevoError, type Done } from '../../../client/index.js';
import { apiError } from '../../api/errors.js';
import type { ApiCall, Cluster } from '../../api/handler.js';
import { REQUEST_ID } from '../../api/open-call.js';
import { envelopeOf, type Upstream } from '../../api/upstream.js';
import { ONLY_ETCD } from '../backend.js';
import type { EtcdMembers } from './members.js';
import { cutRecords } from './reserved-keys.js';
import { routeOverEtcd } from './routes.js';
import { AnyResponse } from './transactions.js';

const NO_REQUEST_IDS =
  `this proxy stands in front of an etcd cluster, which has no sessions for ${REQUEST_ID}; send the request without it. ` +
  'Nothing was changed';

/** The prefix of the paths that etcd does not have. */
export const OUR_PACKAGE = '/relevo.v1.';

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

  get highestRevision(): number {
    return this.#members.history.revisions.highest;
  }

  header(revision: number): ResponseHeader {
    return this.#members.header(revision);
  }

  async send(method: Method, given: Uint8Array, call: ApiCall): Promise<Uint8Array> {
    if (method.path.startsWith(OUR_PACKAGE)) throw apiError('unimplemented', ONLY_ETCD);
    if (call.requestId !== null) throw apiError('unimplemented', NO_REQUEST_IDS);
    const request = cutRecords(method.name, given);
    if (!this.#members.hasLeader && isLocal(method, request)) {
      return this.#members.askAny(method.name, request, call);
    }
    const isLax = call.caller.token !== undefined && !this.#members.checksRightsWithinTransactions;
    const route = routeOverEtcd(method, request, isLax);
    const envelope = envelopeOf(method, route === 'sentOnce' ? 'write' : route, request);
    const upstream = this.#upstream;
    if (route !== 'write' && route !== 'sentOnce') {
      return upstream.held.read(call, () => upstream.send(envelope, call, payloadOf));
    }
    // The response to a write can't wait for memory, because etcd sends it only once.
    if (upstream.held.memory.isOverdrawn(call.caller.address)) throw apiError('overloaded');
    if (route === 'sentOnce') {
      return upstream.send(envelope, { ...call, requestId: ONCE }, this.#written);
    }
    const response = this.#upstream.send(envelope, call, this.#written);
    if (method.name !== 'DeleteRange' && method.name !== 'Txn') return response;
    // A full etcd refuses the put of the record, but deletes must still make room.
    return response.catch((error: unknown) => {
      if (
        !isRefusedForSpace(error) ||
        (method.name === 'Txn' && hasPut(decodeViews(TxnRequest, request)))
      )
        throw error;
      return this.#upstream.send(envelope, { ...call, requestId: ONCE }, this.#written);
    });
  }

  readonly watch: Cluster['watch'] = (request, ...others) =>
    this.#upstream.watch(this.revision, cutRecords('Watch', request), ...others);

  /** A watch that begins after a write must not get its event. */
  readonly #written = ({ payload }: Done): Uint8Array => {
    this.#members.saw(decodeViews(AnyResponse, payload).header);
    return payload;
  };
}

/** Each member answers these by itself, also without a leader. */
function isLocal({ name }: Method, request: Uint8Array): boolean {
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

interface Branches {
  readonly success: readonly Step[];
  readonly failure: readonly Step[];
}

interface Step {
  readonly requestPut?: unknown;
  readonly requestTxn?: Branches | undefined;
}

function hasPut({ success, failure }: Branches): boolean {
  return [...success, ...failure].some(
    ({ requestPut, requestTxn }) =>
      requestPut !== undefined || (requestTxn !== undefined && hasPut(requestTxn)),
  );
}

const payloadOf = ({ payload }: Done): Uint8Array => payload;
