/** The running cluster, through its proxy. */
import { batch } from '@preact/signals';
import type { ClusterStatus } from '../../../proto/generated/relevo/v1/status.js';
import type { Act } from '../../../simulator/playground/index.js';
import { LiveStream } from './live-stream.js';
import {
  CHANGES_SHOWN,
  type ActAnswer,
  type ForkedNode,
  type ShownFile,
  type ShownHistory,
  type ShownPair,
  type Source,
  type SourceEvents,
} from './source.js';

interface About {
  readonly cluster: string;
  readonly proxy: string;
  readonly control: boolean;
  readonly processes: boolean;
  readonly overEtcd?: true;
}

const FORK_FILES_MAX = 40;
const FORK_TRIES = 5;

export class LiveSource implements Source {
  readonly kind = 'live';
  readonly about: About;
  readonly #token: string | null;
  #stream: LiveStream | null = null;
  #isClosed = false;

  /** Rejects if the dashboard's server has no cluster. */
  static async open(token: string | null): Promise<LiveSource> {
    const response = await fetch('/api/about', { cache: 'no-store' });
    if (!response.ok) throw new Error(await response.text());
    return new LiveSource((await response.json()) as About, token);
  }

  private constructor(about: About, token: string | null) {
    this.about = about;
    this.#token = token;
  }

  /** Loads the recent past from the proxy, then follows the cluster. */
  async begin(events: SourceEvents): Promise<void> {
    const past = await this.#get<readonly ClusterStatus[]>('past').catch(() => []);
    if (this.#isClosed) return;
    batch(() => {
      for (const status of past) events.frame({ status });
    });
    this.#stream = new LiveStream(this.#token, events);
  }

  get readOnly(): string | null {
    if (this.about.overEtcd) return 'read-only: use etcdctl to change an etcd cluster';
    if (!this.about.control) return 'read-only: the setting CONTROL of the proxy is off';
    return this.#token === null
      ? 'read-only: the token is missing. Open the complete address that npm start printed, including the part after #'
      : null;
  }

  async act(act: Act): Promise<ActAnswer> {
    const response = await asked('act', UNKNOWN, {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        // Browsers may resend a request by themselves.
        'idempotency-key': crypto.getRandomValues(new Uint32Array(4)).join('-'),
        ...this.#authorization,
      },
      body: JSON.stringify(act),
    });
    if (!response.ok) return { ok: false, reason: (await response.text()).trim() };
    return (await response.json()) as ActAnswer;
  }

  async keys(node: number, prefix: string): Promise<readonly ShownPair[]> {
    const query = new URLSearchParams({ prefix, ...(node > 0 && { node: String(node) }) });
    const { pairs } = await this.#get<{ pairs: readonly ShownPair[] }>(`keys?${query.toString()}`);
    return pairs;
  }

  /** Asks only for what is new, like a watch that goes on from its last revision. */
  async history(key: string, known: ShownHistory | null): Promise<ShownHistory> {
    const from = (known?.revision ?? 0) + 1;
    const query = new URLSearchParams({ key, from: String(from) }).toString();
    const found = await this.#get<ShownHistory>(`keys?${query}`);
    if (known === null || found.from !== from) return found;
    const versions = [...found.versions, ...known.versions].slice(0, CHANGES_SHOWN);
    return { ...found, from: known.from, versions };
  }

  async files(node: number): Promise<readonly ShownFile[]> {
    return (await this.#get<{ files: readonly ShownFile[] }>(`files/${String(node)}`)).files;
  }

  async readFile(node: number, path: string): Promise<string> {
    return (await this.#get<{ text: string }>(`files/${String(node)}/${path}`)).text;
  }

  /** Reads the data files of all nodes, so that the playground can continue from them. */
  async forkedNodes(status: ClusterStatus): Promise<readonly ForkedNode[]> {
    return Promise.all(
      status.members.map(async ({ node, name, status: own, state }): Promise<ForkedNode> => {
        const led = own?.role === 'leader' && state === 'up';
        if (state === 'up') {
          const files = await this.#filesOf(node);
          return { node, name, files, led: led && files.length > 0 };
        }
        // The supervisor can read the files of a stopped node. Without one, the playground starts without that node.
        const files = state === 'silent' ? [] : await this.#filesOf(node).catch(() => []);
        return { node, name, files, down: true };
      }),
    );
  }

  /** Retries if a snapshot has just replaced some of the listed files. */
  async #filesOf(node: number): Promise<ForkedNode['files']> {
    for (let tries = 1; ; tries += 1) {
      try {
        const shown = (await this.files(node)).filter(isNeeded).slice(0, FORK_FILES_MAX);
        return await Promise.all(
          shown.map(async ({ path }) => ({ path, text: await this.readFile(node, path) })),
        );
      } catch (error) {
        if (tries === FORK_TRIES) throw error;
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#stream?.close();
  }

  get #authorization(): Readonly<Record<string, string>> {
    return this.#token === null ? {} : { 'x-dashboard-token': this.#token };
  }

  async #get<Answer>(what: string): Promise<Answer> {
    const response = await asked(what, UNANSWERED, { headers: this.#authorization });
    if (!response.ok) throw new Error((await response.text()).trim());
    return (await response.json()) as Answer;
  }
}

const UNANSWERED = 'the proxy does not answer; try again when it is back';
const UNKNOWN =
  'the connection to the proxy was lost, so it is unknown whether this was done; check when the proxy is back';

/** Rejects with the text `unanswered` instead of the browser's "failed to fetch". */
async function asked(what: string, unanswered: string, init: RequestInit): Promise<Response> {
  try {
    return await fetch(`/api/${what}`, init);
  } catch (error) {
    throw new Error(unanswered, { cause: error });
  }
}

/** Whether recovery needs the file. */
function isNeeded({ path }: ShownFile): boolean {
  return /^(identity\.json|vote\.json|log\/[^/]+|data\/\d+\.jsonl)$/.test(path);
}
