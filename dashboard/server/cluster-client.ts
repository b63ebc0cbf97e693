/**
 * Calls the cluster on behalf of one user of the dashboard. Each call carries that user's login, so the nodes check the
 * user's rights and name the user in their audit logs. These calls are rare, so each has a connection of its own.
 */
import { endOfPrefix } from '#core/api/prefix.js';
import { NodeObserver } from '#runtime/rpc/admin/observer.js';
import { networkTransport, Relevo, type Transport } from '#library/index.js';
import { withAnswerLimit } from './answer-limit.js';
import type { ClusterAccess } from './status/cluster-watch.js';

/** A call must end before the HTTP server closes the browser's connection (server.ts). */
const CALL_TIMEOUT_MS = 20_000;
const REPLICA_KEYS_MAX = 100;
const CLOSE_WAIT_MS = 0;
const ANY_CLUSTER_ID = '';

/** Where a request goes: through this proxy, or directly to the node with this id. */
export type Via = 'proxy' | number;

export class ClusterClient {
  /** `proxyTransport` reaches this proxy. `token` is undefined if the user needs no login. */
  constructor(
    readonly access: ClusterAccess,
    private readonly proxyTransport: Transport,
    private readonly token: string | undefined,
  ) {}

  /** Runs `use` with a client of the key-value API, and closes the client afterwards. */
  async withClient<Result>(via: Via, use: (relevo: Relevo) => Promise<Result>): Promise<Result> {
    const address = via === 'proxy' ? 'this proxy' : this.#findAddress(via);
    const network = networkTransport('relevo dashboard', ANY_CLUSTER_ID, this.access.identity);
    // Omit `network.close`, because it would close the TLS identity that the proxy still uses.
    const toNode: Transport = { dial: (endpoint, events) => network.dial(endpoint, events) };
    const transport = withAnswerLimit(via === 'proxy' ? this.proxyTransport : toNode);
    // The page says which way a request took, so the client must take no other.
    const options = { timeoutMs: CALL_TIMEOUT_MS, token: this.token, proxyOnly: true };
    const relevo = await Relevo.over(transport, [address], options);
    try {
      return await use(relevo);
    } finally {
      void relevo.close(CLOSE_WAIT_MS);
    }
  }

  /** Runs `use` with a client of the node's service `Observer`, which reads files and injects faults. */
  async withObserver<Result>(
    node: number,
    use: (observer: NodeObserver) => Promise<Result>,
  ): Promise<Result> {
    const observer = new NodeObserver(this.#findAddress(node), this.access.identity, this.token);
    try {
      return await use(observer);
    } finally {
      observer.close();
    }
  }

  /**
   * Counts the keys with a prefix, and lists the first ones in base64. Unless `from` is empty, it begins at that key.
   * A stale read shows one replica's own data.
   */
  async readReplicaKeys(via: Via, prefix: string, from: Buffer) {
    const end = Buffer.from(endOfPrefix(Buffer.from(prefix).toString('latin1')) ?? '\0', 'latin1');
    const keys = from.length === 0 ? { prefix } : { key: from, end };
    const options = { consistency: 'stale', keysOnly: true, limit: REPLICA_KEYS_MAX } as const;
    const { count, pairs } = await this.withClient(via, (relevo) => relevo.range(keys, options));
    return {
      count,
      pairs: pairs.map(({ key, modRevision }) => ({
        key: Buffer.from(key).toString('base64'),
        modRevision,
      })),
    };
  }

  #findAddress(node: number): string {
    const address = this.access.nodes().find(({ id }) => id === node)?.address;
    if (address === undefined) throw new Error(`there is no node ${node}`);
    return address;
  }
}
