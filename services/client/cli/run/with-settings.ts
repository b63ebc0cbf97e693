/** The work of `relevo run`: it reads the settings from the cluster or the cache, and follows them. */
import process from 'node:process';
import { toClientOptions } from '#library/configuration.js';
import { timeoutUntil } from '#library/durations.js';
import { Relevo, RelevoError, type RelevoClient } from '#library/index.js';
import { followSettings, type SettingsListener } from '#library/settings/follow.js';
import {
  haveSameValues,
  quoteKey,
  readSnapshot,
  toLayers,
  type Layer,
  type Source,
} from '#library/settings/layers.js';
import { toVariables } from '#library/settings/variables.js';
import { withStoredVariables } from '#runtime/config/sources/stored-variables.js';
import { errorCode } from '#runtime/lifecycle/file-calls.js';
import type { SupervisorAction } from '../../run/supervisor.js';
import type { ExitCode } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import type { PrefixOptions } from '../prefix-options.js';
import { Cache, type Cached } from './cache.js';
import { Supervision } from './supervision.js';

/** With a cache, the start waits this long for the cluster, unless the user sets a timeout. It outlasts a failover. */
const CACHE_AFTER_MS = 5_000;
const NAMED_VARIABLES_MAX = 5;

export interface RunOptions extends PrefixOptions {
  readonly restart?: true;
  readonly cache?: string;
  /** In seconds. */
  readonly grace: number;
  readonly preferEnv: readonly string[];
}

interface Version {
  readonly layers: readonly Layer[];
  /** By their names. */
  readonly variables: Layer;
  readonly isFromCache: boolean;
}

export class Run {
  readonly #invocation: Invocation;
  readonly #sources: readonly Source[];
  readonly #options: RunOptions;
  readonly #cache: Cache | null;
  #clusterId: string | null;
  /** The invocation has no client without a connection, so a start with a cache has its own. */
  #ownClient: Relevo | undefined;

  constructor(invocation: Invocation, sources: readonly Source[], options: RunOptions) {
    const { settings } = invocation;
    this.#invocation = invocation;
    this.#sources = sources;
    this.#options = options;
    this.#cache = options.cache === undefined ? null : new Cache(options.cache, settings, sources);
    this.#clusterId = settings.clusterId;
  }

  start(words: readonly string[]): Promise<ExitCode> {
    return Supervision.passingSignals<Version>(this.#invocation, async (supervision) => {
      const ended = new AbortController();
      try {
        const [client, first] = await this.#readFirst();
        if (this.#options.restart === true)
          followSettings(client, this.#sources, this.#listenerFor(supervision), [ended.signal]);
        else void Promise.all([this.#ownClient?.close(0), this.#invocation.disconnect()]);
        return await supervision.run({
          words,
          graceMs: this.#options.grace * 1_000,
          first,
          environmentOf,
          areEqual: (a, b) => haveSameValues(a.variables, b.variables),
          onAction: (action) => this.#onAction(action, words),
          onFailedStart: (text, error, version) =>
            this.#note(text + explainFailedStart(error, version)),
        });
      } finally {
        ended.abort();
        await this.#ownClient?.close(0);
      }
    });
  }

  async #readFirst(): Promise<[RelevoClient, Version]> {
    const cached = this.#cache?.load();
    if (typeof cached === 'object') return this.#readOrUse(cached);
    try {
      const client = await this.#invocation.client();
      const snapshot = await readSnapshot(client, this.#sources, this.#invocation.readOptions());
      return [client, this.#toVersion(toLayers(snapshot))];
    } catch (error) {
      if (cached !== undefined && !isRefusal(error)) this.#note(`${this.#cache?.path} ${cached}`);
      throw error;
    }
  }

  async #readOrUse(cached: Cached): Promise<[RelevoClient, Version]> {
    const { settings } = this.#invocation;
    // While the cluster of the working directory is stopped, another one may have its port.
    if (settings.unreachableReason !== null) this.#clusterId = cached.clusterId ?? 'unknown';
    const options = {
      ...toClientOptions({ ...settings, clusterId: this.#clusterId }),
      name: 'relevo',
    };
    const timeoutMs = settings.isTimeoutGiven ? settings.timeoutMs : CACHE_AFTER_MS;
    const endsAt = performance.now() + timeoutMs;
    try {
      // If several endpoints all reject our certificate, only `connect` says so. A call would just time out.
      this.#ownClient = await Relevo.connect(settings.endpoints, { ...options, timeoutMs });
      const snapshot = await readSnapshot(this.#ownClient, this.#sources, {
        ...this.#invocation.readOptions(),
        timeoutMs: timeoutUntil(endsAt),
      });
      return [this.#ownClient, this.#toVersion(toLayers(snapshot))];
    } catch (error) {
      if (!(error instanceof RelevoError) || isRefusal(error)) throw error;
      this.#note(
        `starting with the settings that ${this.#cache?.path} has saved at ${cached.savedAt}, because the cluster cannot be reached: ${error.reason}`,
      );
      this.#ownClient ??= new Relevo(settings.endpoints, options);
      return [this.#ownClient, { ...this.#toVersion(cached.layers), isFromCache: true }];
    }
  }

  #toVersion(layers: readonly Layer[]): Version {
    const variables = toVariables(layers, this.#options);
    for (const name of this.#options.preferEnv) if (name in process.env) variables.delete(name);
    return { layers, variables, isFromCache: false };
  }

  #listenerFor(supervision: Supervision<Version>): SettingsListener {
    const keep = (reason: string): void => this.#note(`the settings stay as they are: ${reason}`);
    return {
      onSnapshot: (snapshot) => {
        try {
          supervision.offer(this.#toVersion(toLayers(snapshot)));
        } catch (error) {
          keep((error as Error).message);
        }
      },
      onRefused: (error) => keep(error.message),
      onStale: () => keep('the cluster does not answer'),
      onFresh: () => this.#note('the settings can be read again'),
    };
  }

  #onAction(action: SupervisorAction<Version>, [program]: readonly string[]): void {
    if (action.type === 'terminate')
      this.#note(`restarting ${program} for ${describeChange(action.from, action.to)}`);
    else if (action.type === 'fall-back')
      this.#note(
        `${program} has failed with status ${action.status}, so it gets its previous settings back, until the next change`,
      );
    else if (action.type === 'save' && !action.settings.isFromCache) this.#save(action.settings);
  }

  #save({ layers }: Version): void {
    try {
      this.#cache?.save(layers, this.#clusterId);
    } catch (error) {
      this.#note(`the cache stays as it is: ${(error as Error).message}`);
    }
  }

  #note(text: string): void {
    this.#invocation.print.note(`relevo: ${text}`);
  }
}

const isRefusal = (error: unknown): boolean =>
  error instanceof RelevoError && error.outcome === 'refused';

function environmentOf({ variables }: Version): NodeJS.ProcessEnv {
  const values = Array.from(variables, ([name, { value }]) => [name, value] as const);
  return withStoredVariables(process.env, Object.fromEntries(values));
}

/** It names no value, because values may be secrets. */
function describeChange({ variables: before }: Version, { variables: after }: Version): string {
  const names = [...new Set([...before.keys(), ...after.keys()])].filter(
    (name) => before.get(name)?.value !== after.get(name)?.value,
  );
  const others = names.splice(NAMED_VARIABLES_MAX).length;
  return `a change of ${names.join(', ')}${others > 0 ? ` and ${others} more` : ''}`;
}

/** The limit for all variables together depends on the host, so only a start can tell. */
function explainFailedStart(error: Error, { variables }: Version): string {
  const [largest] = [...variables.values()].sort((a, b) => b.value.length - a.value.length);
  if (errorCode(error) !== 'E2BIG' || largest === undefined) return '';
  return `; the ${variables.size} settings are too large for an environment, and the largest is ${quoteKey(largest.key)}`;
}
