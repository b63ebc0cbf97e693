/**
 * Calls the Admin service of a node (admin.proto). Only the leader can transfer the leadership or change the members, so other
 * nodes and proxies forward such requests with these functions.
 */
import {
  connectivityState,
  status,
  type Metadata,
  type ServerUnaryCall,
  type ServiceError,
} from '@grpc/grpc-js';
import type { TlsIdentity } from '../../tls/index.js';
import {
  AdminClient,
  type NodeView,
  type MemberList,
} from '../../../proto/generated/relevo/v1/admin.js';
import { NodeState } from '../../../proto/generated/relevo/v1/session.js';
import { OUTCOME_TRAILER, unaryError, type UnaryError } from '../errors.js';
import { ANONYMOUS, NO_BYTES } from '../../../core/session/frames.js';
import { callerOf, metadataOf, type Caller } from '../caller.js';
import { clientTlsOptions } from '../transport/client-tls.js';
import { openClient } from '../transport/open-client.js';

/** The longest timeout of a forwarded request. It also applies if the caller sets no deadline. */
export const ADMIN_TIMEOUT_MS_MAX = 10_000;

/** Metadata key that a node sets when it forwards a request. The receiver must not forward the request again. */
export const FORWARDED_KEY = 'relevo-passed-on';

/** The state of a node that has not reported yet: only its id, and perhaps its name, are known. */
export function unknownNodeState(nodeId: number, name: string): NodeState {
  return { ...NodeState.decode(NO_BYTES), nodeId, name };
}

export type { NodeView };
export {
  healthText,
  evaluateHealth,
  isHalted,
  type ClusterView,
  type ReportedNode,
  type EvaluatedCluster,
} from './cluster-health.js';

export interface ForwardOptions {
  /** The client that sent the request. It is absent if this process calls for itself. */
  readonly caller?: Caller;
  /** The `host:port` of the leader. If it is empty, the call fails with `no-leader`. */
  readonly address: string;
  readonly timeoutMs: number;
  /** The TLS identity that this process presents, or null for a plaintext connection. */
  readonly identity: TlsIdentity | null;
  /** True if a node forwards the request. The leader then must not forward it again. */
  readonly lastHop: boolean;
}

/** Connects to the Admin service at `address`. The caller must close the client. */
export function adminClient(address: string, identity: TlsIdentity | null): AdminClient {
  return openClient(AdminClient, address, clientTlsOptions(identity, address));
}

export type AdminCall<Response> = (
  client: AdminClient,
  metadata: Metadata,
  options: { readonly deadline: number },
  done: (error: ServiceError | null, response: Response) => void,
) => unknown;

/** Makes one call on a new connection, and passes its response or its error to `callback`. */
function callOnce<Response>(
  call: AdminCall<Response>,
  { address, timeoutMs, identity, lastHop, caller = ANONYMOUS }: ForwardOptions,
  callback: (error: UnaryError | null, response?: Response) => void,
): void {
  if (address === '') {
    callback(noLeaderError('there is no leader at the moment; try again'));
    return;
  }
  const client = adminClient(address, identity);
  const metadata = metadataOf(caller);
  if (lastHop) metadata.set(FORWARDED_KEY, 'yes');
  const options = { deadline: Date.now() + timeoutMs };
  call(client, metadata, options, (error, response) => {
    // TRANSIENT_FAILURE proves that connecting failed, so nothing was sent. If an open connection breaks, the state is IDLE.
    const isUnreachable =
      error?.code === status.UNAVAILABLE &&
      client.getChannel().getConnectivityState(false) === connectivityState.TRANSIENT_FAILURE;
    client.close();
    if (error === null) callback(null, response);
    else callback(explainError(error, address, isUnreachable));
  });
}

/** Forwards a client's call to the leader, with the client's login and deadline. `send` makes the same call there. */
export function forwardToLeader<Response>(
  send: AdminCall<Response>,
  call: ServerUnaryCall<unknown, Response>,
  leader: Pick<ForwardOptions, 'address' | 'identity' | 'lastHop'>,
  callback: (error: UnaryError | null, response?: Response) => void,
): void {
  const forwarding = { ...leader, caller: callerOf(call), timeoutMs: timeLeft(call.getDeadline()) };
  callOnce(send, forwarding, callback);
}

/** Makes one call to a node. Rejects with an `AdminFailed`. */
export function askNode<Response>(
  call: AdminCall<Response>,
  forwarding: ForwardOptions,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    callOnce(call, forwarding, (error, response) => {
      if (error === null) resolve(response as Response);
      else reject(new AdminFailed(error));
    });
  });
}

/** The node did not do what was asked, or did not answer. The message says why. */
export class AdminFailed extends Error implements UnaryError {
  override readonly name = 'AdminFailed';
  readonly code: status;
  readonly details: string;
  readonly metadata: Metadata;

  constructor({ code, details, metadata }: UnaryError) {
    super(details);
    this.code = code;
    this.details = details;
    this.metadata = metadata;
  }
}

/** Asks a node for the members of its cluster. Rejects with an `AdminFailed`. */
export function listMembers(
  address: string,
  identity: TlsIdentity | null,
  timeoutMs: number,
): Promise<MemberList> {
  const forwarding = { address, timeoutMs, identity, lastHop: false };
  return askNode((client, ...others) => client.listMembers({}, ...others), forwarding);
}

export function wasForwarded(metadata: Metadata): boolean {
  return metadata.get(FORWARDED_KEY).length > 0;
}

/** The milliseconds until a call's deadline, at most `ADMIN_TIMEOUT_MS_MAX`. */
export function timeLeft(deadline: Date | number): number {
  return Math.max(1, Math.min(Number(deadline) - Date.now(), ADMIN_TIMEOUT_MS_MAX));
}

function noLeaderError(message: string): UnaryError {
  return unaryError({ code: 'no-leader', outcome: 'not-done', message });
}

/** Keeps an error that the leader itself sent, recognised by its trailer. Adds the leader's address to a transport error. */
function explainError(error: ServiceError, address: string, isUnreachable: boolean): UnaryError {
  const { code, details, metadata } = error;
  const message = `the request to the leader at ${address} failed: ${details}`;
  if (isUnreachable) return noLeaderError(message);
  return { code, metadata, details: metadata.get(OUTCOME_TRAILER).length > 0 ? details : message };
}
