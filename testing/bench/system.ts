/** A running system, as the benchmark uses it. `systems.ts` starts them. */
import type { Relevo } from '#library/index.js';
import type { ClusterProcess } from '#tools/cluster/index.js';
import type { HttpApi } from './callers.js';

export interface System {
  readonly endpoints: readonly string[];
  /** The best API that it has for HTTP. */
  readonly httpApi: HttpApi;
  /** The addresses for maintenance: all members of etcd, also behind a proxy. */
  readonly adminEndpoints: readonly string[];
  /** The certificates of a client, if the system has TLS. */
  readonly tlsDirectory: string | undefined;
  /** The built commit whose library a Node program uses. Null: the system is only etcd, so it uses `etcd3`. */
  readonly build: string | null;
  readonly nodes: readonly ClusterProcess[];
  readonly proxies: readonly ClusterProcess[];
  leader(): Promise<ClusterProcess | null>;
  /** Counts the watch streams at all members. Only etcd has it. */
  watchStreams?(): Promise<number>;
  /** Connects the library of the commit. This and `indexOf` exist only if the nodes are Relevo's. */
  connect?(): Promise<Relevo>;
  /** The index of the node's last such entry. Rejects if the node does not answer. */
  indexOf?(node: ClusterProcess, index: 'committed' | 'applied'): Promise<number>;
  /** Resolves when all nodes serve. */
  waitUntilReady(): Promise<unknown>;
  stop(): Promise<void>;
}
