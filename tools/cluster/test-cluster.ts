/**
 * The module `relevo/testing`: a real cluster for the tests of other programs (docs/clients.md). The launcher runs
 * in a supervisor process (`test-supervisor/main.ts`). This side uses no timer, because a test may fake the timers.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { isObject, is, numeric, object, optional } from '#library/argument-checks.js';
import { programFile } from './programs.js';
import type { Action, Command, Reply, Request, Started } from './test-supervisor/protocol.js';

/** The options of {@link startCluster}. */
export interface TestClusterOptions {
  /** The number of nodes. The default is 1. A failover needs 3. */
  readonly nodes?: 1 | 3 | 5;
  /**
   * [Settings](../../docs/settings.md) of the nodes and the proxy, such as `{ MAX_REQUEST_BYTES: '4MiB' }`. The cluster
   * chooses its addresses and directories itself.
   */
  readonly settings?: Readonly<Record<string, string>>;
}

/**
 * Nodes and one proxy, as real processes. A `name` is one of `nodes`, or `proxy`. Without a `name`, a method applies to
 * the leader. Each action resolves with the name of its process, and rejects with an `Error` that says what to do. An
 * action rejects for an unknown name, and after `stop`. Without a `name`, it can also fail like `leader`.
 */
export interface TestCluster extends AsyncDisposable {
  /** The address of the proxy, `127.0.0.1:PORT`, for `Relevo.connect` or any client of etcd. It never changes. */
  readonly endpoint: string;
  /** The names of the nodes: `ada`, `bob`, `cy`. */
  readonly nodes: readonly string[];
  /** The temporary directory with the data and the logs. `stop` removes it. */
  readonly directory: string;
  /**
   * Waits for a running leader, and returns its name.
   *
   * @throws An `Error` at once if the proxy or most nodes are down, or later if no node wins an election.
   */
  leader(): Promise<string>;
  /**
   * Sends SIGKILL, and waits until the process has ended. It does not wait for the next leader. Relevo's library goes
   * on without the proxy, so an outage needs the end of the nodes too.
   *
   * @throws An `Error` if the process has ended already.
   * @example
   * ```ts
   * const killed = await cluster.kill(); // the leader
   * console.log(`${await cluster.leader()} has replaced ${killed}`);
   * await cluster.restart(killed);
   * ```
   */
  kill(name?: string): Promise<string>;
  /**
   * Sends SIGSTOP: the process keeps its connections, but answers nothing.
   *
   * @throws An `Error` if the process has ended, and always on Windows.
   * @example
   * ```ts
   * const frozen = await cluster.freeze(); // the leader
   * await relevo.put('order', 'paid'); // waits for the next leader
   * await cluster.resume(frozen);
   * ```
   */
  freeze(name?: string): Promise<string>;
  /**
   * Lets a frozen process continue. If most nodes then run, this method waits until those nodes are ready.
   *
   * @throws An `Error` if the process has ended, or if the nodes do not become ready.
   */
  resume(name: string): Promise<string>;
  /**
   * Kills the process if it exists, and starts it with its data and its ports. Then waits like `resume`.
   *
   * @throws An `Error` if the process cannot start, or if the nodes do not become ready.
   */
  restart(name?: string): Promise<string>;
  /** Ends all processes, and removes `directory`. It is idempotent. The same happens when this process ends. */
  stop(): Promise<void>;
}

const checkOptions = object<TestClusterOptions>({
  nodes: optional(numeric('1, 3 or 5', (count) => [1, 3, 5].includes(count))),
  settings: optional(
    is(
      'an object whose values are all text',
      (value) => isObject(value) && Object.values(value).every((each) => typeof each === 'string'),
    ),
  ),
});

/**
 * Starts a cluster on free ports of 127.0.0.1, and resolves when it serves. By default, it has one node and a proxy. It
 * reads no setting from the environment or from `.env`.
 *
 * @throws A `TypeError` for an invalid option. An `Error` for an invalid setting, or if the cluster cannot start.
 * @example
 * ```ts
 * import { Relevo } from 'relevo';
 * import { startCluster } from 'relevo/testing';
 *
 * const cluster = await startCluster({ nodes: 3 });
 * const relevo = new Relevo(cluster.endpoint);
 * await relevo.put('order', 'placed');
 * await relevo.close();
 * await cluster.stop();
 * ```
 */
export async function startCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const problem = checkOptions(options);
  if (problem !== null) throw new TypeError(`startCluster(options): options${problem}`);
  // The nodes would run in the same program as the test.
  if ('bun' in process.versions) throw new Error('startCluster needs Node.js; run this with node');
  const { nodes = 1, settings = {} } = options;
  const supervisor = new Supervisor();
  const stop = (): Promise<void> => supervisor.stop();
  const action = (type: Action) => async (name?: unknown) => {
    if (typeof name === 'string' || (name === undefined && type !== 'resume')) {
      return supervisor.call<string>({ type, name });
    }
    throw new TypeError(`${type}(name): name has to be text, such as 'ada', not ${typeof name}`);
  };
  try {
    const started = await supervisor.call<Started>({ type: 'start', nodes, settings });
    return {
      ...started,
      // Jest's `toStrictEqual` rejects an array that was made outside the test's realm.
      nodes: [...started.nodes],
      leader: () => supervisor.call<string>({ type: 'leader' }),
      kill: action('kill'),
      freeze: action('freeze'),
      resume: action('resume'),
      restart: action('restart'),
      stop,
      [Symbol.asyncDispose]: stop,
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

/**
 * The connection to the supervisor. It keeps this process alive only during a call, so a forgotten
 * `stop` blocks nothing.
 */
class Supervisor {
  readonly #child: ChildProcess;
  readonly #exited: Promise<void>;
  readonly #pending = new Map<number, (reply: Reply) => void>();
  #lastId = 0;

  constructor() {
    const { PATH, TMPDIR, TEMP, TMP, SystemRoot } = process.env;
    this.#child = spawn(process.execPath, [programFile('tools/cluster/test-supervisor')], {
      // Node passes NODE_V8_COVERAGE on, unless it is set here.
      env: { PATH, TMPDIR, TEMP, TMP, SystemRoot, NODE_V8_COVERAGE: '' },
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      // The supervisor must survive a signal to the runner's process group, so that it can clean up.
      detached: true,
      windowsHide: true,
    });
    this.#child.channel?.unref();
    this.#child.on('message', (reply: Reply) => this.#pending.get(reply.id)?.(reply));
    this.#exited = new Promise<string>((resolve) => {
      this.#child.on('error', ({ message }) => resolve(message));
      this.#child.on('exit', (code, signal) => resolve(signal ?? `exit code ${String(code)}`));
    }).then((cause) => {
      const error = `the cluster has stopped (${cause})`;
      for (const [id, settle] of this.#pending) settle({ id, error });
    });
  }

  async call<Result extends Started | string>(command: Command): Promise<Result> {
    if (!this.#isConnected()) throw new Error('the cluster has stopped; start a new one');
    const id = (this.#lastId += 1);
    this.#child.ref();
    const reply = await new Promise<Reply>((resolve) => {
      this.#pending.set(id, resolve);
      // If this fails, the supervisor has ended, and its exit settles the call.
      this.#child.send({ id, command } satisfies Request, () => undefined);
    });
    this.#pending.delete(id);
    if (this.#pending.size === 0 && this.#isConnected()) this.#child.unref();
    if ('error' in reply) throw new Error(reply.error);
    return reply.result as Result;
  }

  stop(): Promise<void> {
    this.#child.ref();
    if (this.#isConnected()) this.#child.disconnect();
    return this.#exited;
  }

  #isConnected(): boolean {
    return this.#child.connected;
  }
}
