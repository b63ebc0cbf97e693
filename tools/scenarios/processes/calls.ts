/**
 * Sends the requests of a scenario with real clients, through the proxy or to one node. A request runs in the
 * background and has a number, so that the scenario can continue and check its outcome later.
 */
import { RelevoError, type RelevoClient } from '#library/index.js';
import type { CallView, StageAction, StageVia } from '#simulator/scenarios/index.js';
import type { Cluster } from '../../cluster/index.js';

export type CallAction = Extract<StageAction, { readonly type: 'set' | 'get' | 'delete' }>;

const CLOSE_TIMEOUT_MS = 500;
const STALE_READ_TIMEOUT_MS = 2_000;

export class ProcessCalls {
  readonly #views: CallView[] = [];
  readonly #clients = new Map<StageVia, Promise<RelevoClient>>();
  readonly #abort = new AbortController();

  constructor(private readonly cluster: Cluster) {}

  /** Starts a request, and returns its number. */
  begin(action: CallAction, timeoutMs: number): number {
    const call = this.#views.push({ state: 'pending' }) - 1;
    void this.#run(action, timeoutMs).then(
      (view) => {
        this.#views[call] = view;
      },
      (error: unknown) => {
        if (!(error instanceof RelevoError)) throw error;
        const { code, outcome } = error;
        this.#views[call] = { state: 'failed', code, outcome };
      },
    );
    return call;
  }

  view(call: number): CallView {
    const view = this.#views[call];
    if (view === undefined) throw new RangeError(`there is no call ${call}`);
    return view;
  }

  /**
   * Reads the key's version from the node's own state, which may be stale. Returns null if the node does not answer.
   */
  async version(node: number, key: string): Promise<number | null> {
    const options = { consistency: 'stale', timeoutMs: STALE_READ_TIMEOUT_MS } as const;
    try {
      const client = await this.#client(node, STALE_READ_TIMEOUT_MS);
      return (await client.getWithMeta(key, options)).pair?.version ?? 0;
    } catch (error) {
      if (error instanceof RelevoError) return null;
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#abort.abort();
    const clients = await Promise.allSettled(this.#clients.values());
    await Promise.all(
      clients.map(async (client) => {
        if (client.status === 'fulfilled') await client.value.close(CLOSE_TIMEOUT_MS);
      }),
    );
  }

  async #run(action: CallAction, timeoutMs: number): Promise<CallView> {
    const client = await this.#client(action.via, timeoutMs);
    const options = { timeoutMs, signal: this.#abort.signal };
    if (action.type === 'get') {
      const consistency = action.stale ? 'stale' : 'linearizable';
      const result = await client.getWithMeta(action.key, { ...options, consistency });
      const value = result.pair === null ? null : result.pair.text;
      return { state: 'answered', value, revision: result.revision, servedBy: result.servedBy };
    }
    const { revision, servedBy } =
      action.type === 'set'
        ? await client.put(action.key, action.value, options)
        : await client.delete({ key: action.key }, options);
    return { state: 'answered', revision, servedBy };
  }

  /** Returns the client for this target. There is one for each, and it reconnects after restarts. */
  #client(via: StageVia, timeoutMs: number): Promise<RelevoClient> {
    const cached = this.#clients.get(via);
    if (cached !== undefined) return cached;
    const options = { name: 'scenario', timeoutMs, signal: this.#abort.signal };
    const connecting =
      via === 'proxy'
        ? this.cluster.connect(options)
        : this.cluster.connectTo(String(via), options);
    this.#clients.set(via, connecting);
    connecting.catch(() => this.#clients.delete(via));
    return connecting;
  }
}
