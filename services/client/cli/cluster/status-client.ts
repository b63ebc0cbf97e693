/**
 * The client of the gRPC service `Admin`: cluster status, members and key checksums. These unary
 * calls do not use the library's envelope stream, so this class does its own failover between the endpoints.
 */
import { promisify } from 'node:util';
import {
  connectivityState,
  Metadata,
  status,
  type CallOptions,
  type ServiceError,
} from '@grpc/grpc-js';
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

/** No endpoint answered; `cause` is the error of the last endpoint. */
export class StatusUnavailable extends Error {
  override readonly name = 'StatusUnavailable';
}

/** Each endpoint is gone or silent. None has answered with an error, or has rejected this client. */
export class NoAnswer extends StatusUnavailable {
  /** True if the call has timed out. */
  get isSilent(): boolean {
    return (this.cause as ServiceError).code === status.DEADLINE_EXCEEDED;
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

/** An endpoint that accepts no connection within this time is asked after the others. */
const CONNECT_TIMEOUT_MS = 700;

export class StatusClient {
  readonly #endpoints: readonly string[];
  readonly #clusterId: string | null;
  readonly #identity: TlsIdentity | null;
  readonly #clients: readonly AdminClient[];
  /** The endpoint that answered last. It is asked first. */
  #preferredIndex = 0;

  /**
   * `tls` is null for plaintext connections. `clusterId` is the cluster that must answer, or null for any. Throws a
   * TlsProblem if the TLS files are not valid.
   */
  constructor(
    endpoints: readonly string[],
    tls: Profile | null = null,
    clusterId: string | null = null,
  ) {
    this.#endpoints = endpoints;
    this.#clusterId = clusterId;
    this.#identity = tls === null ? null : loadIdentity(tls);
    this.#clients = endpoints.map((endpoint) => adminClient(endpoint, this.#identity));
  }

  /**
   * Waits at most `timeoutMs` for each endpoint. All texts in the answer are safe for a terminal. Rejects with a
   * `StatusUnavailable`, or with a `WrongCluster`.
   */
  async read(timeoutMs: number): Promise<ClusterView> {
    const response = await this.#callWithFailover<ClusterResponse>(
      timeoutMs,
      (client, options, done) => client.cluster({}, new Metadata(), options, done),
    );
    const view = toClusterView(response);
    if (matchesCluster(response.clusterId, this.#clusterId ?? '')) return view;
    throw new WrongCluster(
      `${this.#endpoints[this.#preferredIndex] ?? ''} belongs to cluster ${view.clusterId}, but the cluster of this directory ` +
        `is ${this.#clusterId}; choose one with --endpoints HOST:PORT`,
    );
  }

  /** Lists the members as the answering node knows them. */
  async members(timeoutMs: number, token?: string): Promise<MemberList> {
    // `read` throws if the endpoint belongs to another cluster.
    if (this.#clusterId !== null) await this.read(timeoutMs);
    return this.#callWithFailover(timeoutMs, (client, options, done) =>
      client.listMembers({}, metadataOf({ token }), options, done),
    );
  }

  /** Gets the checksum of one node's keys. Rejects with `StatusUnavailable` or `AdminRefused`. */
  hashKeys(request: HashKeysRequest, timeoutMs: number, token?: string): Promise<HashKeysResponse> {
    return this.#callWithFailover(timeoutMs, (client, options, done) =>
      client.hashKeys(request, metadataOf({ token }), options, done),
    );
  }

  close(): void {
    for (const client of this.#clients) client.close();
    this.#identity?.close();
  }

  /** Tries the endpoints in turn until one answers. An endpoint that is slow to connect is tried last. */
  async #callWithFailover<Response>(
    timeoutMs: number,
    call: UnaryCall<Response>,
  ): Promise<Response> {
    let lastError: unknown = 'there are no endpoints';
    const failures: { isOutage: boolean; text: string }[] = [];
    const endpointCount = this.#clients.length;
    const clients = [...this.#clients.entries()];
    const order = [
      ...clients.slice(this.#preferredIndex),
      ...clients.slice(0, this.#preferredIndex),
    ];
    for (const [attempt, [index, client]] of order.entries()) {
      // The loop also visits the slow endpoints that it appends. At that second visit they get the whole timeout.
      const isLastChance = endpointCount === 1 || attempt >= endpointCount;
      if (!isLastChance && (await isSlowToConnect(client, timeoutMs))) {
        order.push([index, client]);
        continue;
      }
      try {
        const response = await promisify(call)(client, { deadline: Date.now() + timeoutMs });
        this.#preferredIndex = index;
        return escapeStrings(response);
      } catch (error) {
        // The next endpoint would refuse too.
        if (readOutcome(error) === 'refused')
          throw new AdminRefused(describeError(error), { cause: error });
        const advice = explainWrongServer(
          this.#endpoints[index] ?? '',
          (error as Partial<ServiceError>).details ?? '',
        );
        const outage = describeOutage(this.#endpoints[index] ?? '', error as ServiceError);
        failures.push({ isOutage: outage !== null, text: outage ?? describeError(error) });
        lastError = advice === null ? error : new WrongCluster(advice);
      }
    }
    if (lastError instanceof WrongCluster) throw lastError;
    const Failure = failures.every(({ isOutage }) => isOutage) ? NoAnswer : StatusUnavailable;
    throw new Failure(failures.map(({ text }) => text).join('; '), { cause: lastError });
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

/** Whether the endpoint neither accepts nor refuses a connection in time. */
async function isSlowToConnect(client: AdminClient, timeoutMs: number): Promise<boolean> {
  const channel = client.getChannel();
  const deadline = Date.now() + Math.min(CONNECT_TIMEOUT_MS, timeoutMs);
  for (;;) {
    const state = channel.getConnectivityState(/* tryToConnect */ true);
    if (state !== connectivityState.IDLE && state !== connectivityState.CONNECTING) return false;
    const timeoutFailure = await new Promise((resolve) =>
      channel.watchConnectivityState(state, deadline, resolve),
    );
    if (timeoutFailure !== undefined) return true;
  }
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
