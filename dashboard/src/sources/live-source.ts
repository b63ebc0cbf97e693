/** The `Source` for a running cluster. It uses the HTTP API of the proxy (dashboard/server/server.ts). */
import type { Action } from '#simulator/playground/index.js';
import type { Bytes } from '../data/bytes.js';
import { Etcd } from '../data/etcd.js';
import { t } from '../texts/translations.js';
import { Refusal, type ProxyApi } from './proxy-api.js';
import type {
  ActionAnswer,
  DataFile,
  FilePart,
  Place,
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

const NODE_TIMEOUT_MS = 2_000;

export class LiveSource implements Source {
  readonly kind = 'live';
  readonly hasRealData = true;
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

  async readFile(node: number, path: string, place: Place): Promise<FilePart> {
    const query = 'from' in place ? `from=${place.from}` : `before=${place.before}`;
    const part = await this.api.json<FilePart | null>(`files/${node}/${path}?${query}`);
    if (part === null) throw new Error(t('a newer snapshot has replaced {path}', { path }));
    return part;
  }

  /** Whether both show the same cluster to the same viewer, so that one can continue the past of the other. */
  hasSameAccess({ api, about }: LiveSource): boolean {
    const describe = (each: About): string =>
      JSON.stringify([
        each.cluster,
        each.control,
        each.processes,
        each.seesCluster,
        each.tokenProblem,
      ]);
    return api === this.api && describe(about) === describe(this.about);
  }

  /** Follows the cluster again after `close`. */
  resume(): void {
    this.#poller?.resume();
  }

  close(): void {
    this.#poller?.close();
  }
}
