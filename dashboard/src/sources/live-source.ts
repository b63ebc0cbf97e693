/** The `Source` for a running cluster. It uses the HTTP API of the proxy (dashboard/server/server.ts). */
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import type { Action } from '#simulator/playground/index.js';
import type { Bytes } from '../data/bytes.js';
import { Etcd } from '../data/etcd.js';
import { t } from '../texts/translations.js';
import { Refusal, type ProxyApi } from './proxy-api.js';
import type {
  ActionAnswer,
  DataFile,
  ForkedNode,
  ReplicaKeys,
  Source,
  SourceEvents,
} from './source.js';
import { StatusPoller } from './status-poller.js';

/** The response of `/api/about`. */
interface About {
  /** Whether the proxy allows changes (its setting CONTROL). */
  readonly control: boolean;
  /** The viewer lacks the token, which is the one that the proxy has made (`not-set`), or DASHBOARD_TOKEN. */
  readonly tokenProblem?: 'not-set' | 'not-given';
  /** Whether the picture of the cluster, which has no keys or values, needs no token. */
  readonly isPictureOpen: boolean;
  /** False if the viewer lacks a token that the picture needs, or the role root. */
  readonly seesCluster: boolean;
  readonly cluster?: string;
  readonly proxy?: string;
  /** Whether the proxy can start and stop the nodes. */
  readonly processes?: boolean;
  readonly overEtcd?: true;
}

const FORK_FILES_MAX = 40;
const FORK_ATTEMPTS_MAX = 5;
const NODE_TIMEOUT_MS = 2_000;

export class LiveSource implements Source {
  readonly kind = 'live';
  readonly about: About;
  readonly api: ProxyApi;
  readonly store: Etcd;
  #poller: StatusPoller | null = null;

  /** Rejects if the dashboard's server has no cluster. */
  static async open(api: ProxyApi): Promise<LiveSource> {
    return new LiveSource(await api.json<About>('about'), api);
  }

  private constructor(about: About, api: ProxyApi) {
    this.about = about;
    this.api = api;
    this.store = new Etcd(api);
  }

  /** Follows the cluster, if the viewer may see it. */
  subscribe(events: SourceEvents): void {
    const { seesCluster, tokenProblem } = this.about;
    if (seesCluster) this.#poller = new StatusPoller(this.api, events, tokenProblem === undefined);
  }

  get readOnlyReason(): string | null {
    return this.about.overEtcd
      ? 'read-only: use etcdctl to change an etcd cluster'
      : this.dataReadOnlyReason;
  }

  /** Why the data browser cannot change keys, or null if it can. */
  get dataReadOnlyReason(): string | null {
    if (this.about.control) return null;
    return t('this page is read-only: the setting CONTROL of the proxy is off');
  }

  async applyAction(action: Action): Promise<ActionAnswer> {
    // A browser may retry a request by itself. With this key, the proxy deduplicates it.
    const headers = { 'idempotency-key': crypto.getRandomValues(new Uint32Array(4)).join('-') };
    try {
      return await this.api.json<ActionAnswer>('action', { body: action, headers, changes: true });
    } catch (error) {
      if (error instanceof Refusal) return { ok: false, reason: error.message };
      throw error;
    }
  }

  async keys(node: number, prefix: string, from: Bytes): Promise<ReplicaKeys> {
    const query = new URLSearchParams({ prefix, from: btoa(from), node: String(node) }).toString();
    // Time out, so that a frozen node does not delay the key lists of the other nodes.
    const signal = AbortSignal.timeout(NODE_TIMEOUT_MS);
    const { count, pairs } = await this.api.json<ReplicaKeys>(`keys?${query}`, { signal });
    return { count, pairs: pairs.map((pair) => ({ ...pair, key: atob(pair.key) })) };
  }

  async files(node: number): Promise<readonly DataFile[]> {
    return (await this.api.json<{ files: readonly DataFile[] }>(`files/${node}`)).files;
  }

  async readFile(node: number, path: string): Promise<string> {
    const file = await this.api.json<{ text: string } | null>(`files/${node}/${path}`);
    if (file === null) throw new Error(t('a newer snapshot has replaced {path}', { path }));
    return file.text;
  }

  /** Reads the files of all nodes for a fork: a simulated cluster that continues from the real one's state. */
  async readNodesForFork(status: ClusterStatus): Promise<readonly ForkedNode[]> {
    return Promise.all(
      status.members.map(async ({ node, name, status: nodeStatus, state }): Promise<ForkedNode> => {
        const wasLeader = nodeStatus?.role === 'leader' && state === 'up';
        if (state === 'up') {
          const files = await this.#readDataFiles(node);
          return { node, name, files, wasLeader: wasLeader && files.length > 0 };
        }
        // Only `npm start` can read the files of a node that does not run. Elsewhere the fork gets no files for it.
        const files = state === 'silent' ? [] : await this.#readDataFiles(node).catch(() => []);
        return { node, name, files, down: true };
      }),
    );
  }

  /** Retries after any error, because a snapshot may have just replaced some of the listed files. */
  async #readDataFiles(node: number): Promise<ForkedNode['files']> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        const needed = (await this.files(node))
          .filter(isNeededForRecovery)
          .slice(0, FORK_FILES_MAX);
        return await Promise.all(
          needed.map(async ({ path }) => ({ path, text: await this.readFile(node, path) })),
        );
      } catch (error) {
        if (attempt === FORK_ATTEMPTS_MAX) throw error;
      }
    }
  }

  close(): void {
    this.#poller?.close();
  }
}

function isNeededForRecovery({ path }: DataFile): boolean {
  return /^(identity\.json|vote\.json|log\/[^/]+|snapshots\/\d+\.jsonl)$/.test(path);
}
