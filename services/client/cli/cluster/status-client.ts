/**
 * The client of the gRPC service `Admin` at one address: cluster status, members and key checksums. `ClusterStatus`
 * chooses the address.
 */
import { promisify } from 'node:util';
import { Metadata, status, type CallOptions, type ServiceError } from '@grpc/grpc-js';
import type { Profile, TlsIdentity } from '#runtime/tls/index.js';
import { loadIdentity } from '#library/tls.js';
import { adminClient, evaluateHealth, type ClusterView } from '#runtime/rpc/admin/admin.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { OUTCOME_TRAILER } from '#runtime/rpc/errors.js';
import { explainWrongServer, streamEnd } from '#runtime/rpc/transport/stream-end.js';
import type {
  AdminClient,
  ClusterResponse,
  HashKeysRequest,
  HashKeysResponse,
  MemberList,
  NodeView,
} from '#proto/generated/relevo/v1/admin.js';
import { matchesCluster } from '#core/identity/cluster-id.js';
import { NodeRole, type NodeState } from '#proto/generated/relevo/v1/envelope.js';
import { printable } from '#core/text/safe-text.js';

/**
 * The endpoint belongs to a different cluster than expected, or does not serve our clients.
 * No other request was sent to that endpoint.
 */
export class WrongCluster extends Error {
  override readonly name = 'WrongCluster';
}

/** No endpoint answered; `cause` is the error of the last one. */
export class StatusUnavailable extends Error {
  override readonly name = 'StatusUnavailable';
}

/** Each endpoint is gone or silent. None has answered with an error, or has rejected this client. */
export class NoAnswer extends StatusUnavailable {
  /** True if the call has timed out. */
  get isSilent(): boolean {
    return (this.cause as ServiceError | undefined)?.code === status.DEADLINE_EXCEEDED;
  }
}

export const describeSilence = (address: string): string => `${address} does not answer`;

/** The cluster refused the request. The message says why. */
export class AdminRefused extends Error {
  override readonly name = 'AdminRefused';
}

type UnaryCall<Response> = (
  client: AdminClient,
  options: CallOptions,
  done: (error: Error | null, response: Response) => void,
) => unknown;

export class StatusClient {
  readonly #address: string;
  readonly #clusterId: string | null;
  readonly #identity: TlsIdentity | null;
  readonly #client: AdminClient;

  /**
   * `tls` is null for plaintext connections. `clusterId` is the cluster that must answer, or null for any. Throws a
   * TlsProblem if the TLS files are not valid.
   */
  constructor(address: string, tls: Profile | null = null, clusterId: string | null = null) {
    this.#address = address;
    this.#clusterId = clusterId;
    this.#identity = tls === null ? null : loadIdentity(tls);
    this.#client = adminClient(address, this.#identity);
  }

  /**
   * All texts in the answer are safe for a terminal. Rejects with a
   * `StatusUnavailable`, or with a `WrongCluster`.
   */
  async read(timeoutMs: number): Promise<ClusterView> {
    const response = await this.#call<ClusterResponse>(timeoutMs, (client, options, done) =>
      client.cluster({}, new Metadata(), options, done),
    );
    const view = toClusterView(response);
    if (matchesCluster(response.clusterId, this.#clusterId ?? '')) return view;
    throw new WrongCluster(
      `${this.#address} belongs to cluster ${view.clusterId}, but the cluster of this directory ` +
        `is ${this.#clusterId}; choose one with --endpoints HOST:PORT`,
    );
  }

  /** Lists the members as the answering node knows them. */
  async members(timeoutMs: number, token?: string): Promise<MemberList> {
    // `read` throws if the endpoint belongs to another cluster.
    if (this.#clusterId !== null) await this.read(timeoutMs);
    return this.#call(timeoutMs, (client, options, done) =>
      client.listMembers({}, metadataOf({ token }), options, done),
    );
  }

  /** Gets the checksum of one node's keys. Rejects with `StatusUnavailable` or `AdminRefused`. */
  hashKeys(request: HashKeysRequest, timeoutMs: number, token?: string): Promise<HashKeysResponse> {
    return this.#call(timeoutMs, (client, options, done) =>
      client.hashKeys(request, metadataOf({ token }), options, done),
    );
  }

  close(): void {
    this.#client.close();
    this.#identity?.close();
  }

  async #call<Response>(timeoutMs: number, call: UnaryCall<Response>): Promise<Response> {
    try {
      return escapeStrings(
        await promisify(call)(this.#client, { deadline: Date.now() + timeoutMs }),
      );
    } catch (cause) {
      if (readOutcome(cause) === 'refused') throw new AdminRefused(describeError(cause), { cause });
      const advice = explainWrongServer(
        this.#address,
        (cause as Partial<ServiceError>).details ?? '',
      );
      if (advice !== null) throw new WrongCluster(advice);
      const outage = describeOutage(this.#address, cause as ServiceError);
      if (outage !== null) throw new NoAnswer(outage, { cause });
      throw new StatusUnavailable(describeError(cause), { cause });
    }
  }
}

/** Says in plain words that a server is gone or silent. Returns null for any other error, such as one of TLS. */
function describeOutage(address: string, error: ServiceError): string | null {
  if (readOutcome(error) !== undefined) return null;
  if (error.code === status.DEADLINE_EXCEEDED) return describeSilence(address);

  const isBroken = error.code === status.UNAVAILABLE || error.code === status.CANCELLED;
  if (!isBroken || /certificate|SSL routines|Protocol /.test(error.details)) return null;
  if (error.details.includes('Name resolution')) return `the name of ${address} does not resolve`;
  const { refused, message } = streamEnd(address, error);
  return refused ? message : `there is no connection to ${address}`;
}

/** Returns the connected node that claims to lead in the highest term, or null if there is none. */
export function findLeader(response: ClusterResponse): NodeState | null {
  let leader: NodeState | null = null;
  for (const { state, connected } of response.nodes) {
    if (!connected || state?.role !== NodeRole.NODE_ROLE_LEADER) continue;
    if (leader === null || state.term > leader.term) leader = state;
  }
  return leader;
}

/** Returns the name of a node, or `node ID` if the node has not reported a name. */
export function findNodeName({ nodes }: ClusterResponse, id: number): string {
  return nodes.find(({ state }) => state?.nodeId === id)?.state?.name || `node ${id}`;
}

/** Names a node by its name, or else by its address or its id. */
export function describeNode({ state, address }: NodeView): string {
  return state?.name || address || `node ${state?.nodeId}`;
}

/** Replaces `#7` and `node 7` in the message of a node by the name of that node. */
export function withNodeNames(message: string, nameOf: (id: number) => string): string {
  return message.replace(/(?:#|\bnode )(\d+)\b/g, (_, id: string) => nameOf(Number(id)));
}

/** Makes all texts safe for a terminal, because they come from another program. */
function escapeStrings<Answer>(answer: Answer): Answer {
  return JSON.parse(JSON.stringify(answer), (_name, value: unknown) =>
    typeof value === 'string' ? printable(value) : value,
  ) as Answer;
}

function toClusterView({ health, ...view }: ClusterResponse): ClusterView {
  // Protobuf cannot require a field. If the health is missing, it follows from the states of the nodes.
  return health === undefined ? { ...view, ...evaluateHealth(view.nodes) } : { ...view, health };
}

/** Returns the outcome that the server put into the trailers, or undefined if the error comes from gRPC itself. */
function readOutcome(error: unknown): unknown {
  return (error as Partial<ServiceError>).metadata?.get(OUTCOME_TRAILER)[0];
}

function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code, details } = error as Partial<ServiceError>;
  if (code === status.UNIMPLEMENTED) {
    return 'this endpoint does not support the request; use another with --endpoints HOST:PORT or --node PORT';
  }
  return details ?? error.message;
}
