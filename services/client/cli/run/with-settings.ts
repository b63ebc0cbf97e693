/** The work of `relevo run`: it connects the supervisor of a program with the cluster, the cache and the log. */
import { hostname } from 'node:os';
import process from 'node:process';
import { RelevoError, type RelevoClient } from '#library/index.js';
import { followSettings } from '#library/settings/follow.js';
import { readSnapshot, type Snapshot, type Source } from '#library/settings/layers.js';
import { withStoredVariables } from '#runtime/config/sources/stored-variables.js';
import { Member, type MemberAction } from '../../run/member.js';
import type { Records } from '../../run/records.js';
import { chooseStart } from '../../run/start.js';
import { Supervisor, type Start } from '../../run/supervisor.js';
import { haveSameTags, type Label } from '../../run/version.js';
import type { ExitCode } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import type { PrefixOptions } from '../prefix-options.js';
import { Announcement, needOf, type Entry } from './announcement.js';
import { Cache, type Cached } from './cache.js';
import { isRefusal, readFirst, type FirstRead } from './first-read.js';
import { Membership } from './membership.js';
import type { Need } from './rights.js';
import type { RolloutKeys } from './rollout-keys.js';
import { RunLog } from './run-log.js';
import { Supervision, type Machine } from './supervision.js';
import { groupOf, toCachedVersion, toVersion, type RunVersion } from './versions.js';

const CLOSE_TIMEOUT_MS = 1_000;

export interface RunOptions extends PrefixOptions {
  readonly restart?: true;
  readonly cache?: string;
  /** In seconds, like `trial`. */
  readonly grace: number;
  readonly trial: number;
  readonly check?: URL;
  readonly preferEnv: readonly string[];
  readonly entry: Entry | null;
  readonly keys: RolloutKeys | null;
}

export class Run {
  readonly #invocation: Invocation;
  readonly #sources: readonly Source[];
  /** The sources, and then the records of the rollout. */
  readonly #followed: readonly Source[];
  readonly #options: RunOptions;
  readonly #words: readonly string[];
  readonly #cache: Cache | null;
  readonly #log: RunLog;
  readonly #group: string;
  #membership: Membership | null = null;

  constructor(
    invocation: Invocation,
    sources: readonly Source[],
    words: readonly string[],
    options: RunOptions,
  ) {
    const { cache, keys } = options;
    this.#invocation = invocation;
    this.#sources = sources;
    this.#followed = keys === null ? sources : [...sources, keys.source];
    this.#words = words;
    this.#options = options;
    this.#cache = cache === undefined ? null : new Cache(cache, invocation.settings, sources);
    this.#log = new RunLog(invocation.print, words[0] ?? '', options.check !== undefined);
    this.#group = groupOf(sources, options);
  }

  start(): Promise<ExitCode> {
    return Supervision.passingSignals<RunVersion>(this.#invocation, async (supervision) => {
      const { grace, check, entry } = this.#options;
      const [read, cached] = await this.#readFirst();
      const { client, clusterId } = read;
      const ended = new AbortController();
      try {
        const machine = this.#createMachine(client, await this.#chooseStart(read, cached));
        if (this.#options.restart === true) this.#follow(client, supervision, ended.signal);
        else if (entry === null) void Promise.all([client.close(0), this.#invocation.disconnect()]);
        return await supervision.run({
          words: this.#words,
          machine,
          graceMs: grace * 1_000,
          check,
          ...(entry && { key: new Announcement(client, entry, this.#log.note) }),
          environmentOf,
          onAction: (action) => this.#onAction(action, supervision, clusterId),
          onFailedStart: this.#log.onFailedStart,
        });
      } finally {
        ended.abort();
        await this.#membership?.leave();
        await client.close(CLOSE_TIMEOUT_MS);
      }
    });
  }

  async #readFirst(): Promise<[FirstRead, Cached | null]> {
    const { entry, keys } = this.#options;
    const needs: Need[] = entry === null ? [] : [needOf(entry)];
    if (keys !== null) needs.push({ key: keys.prefix, isPrefix: true, access: 'read-write' });
    const loaded = this.#cache?.load();
    const cached = typeof loaded === 'object' ? loaded : null;
    try {
      return [await readFirst(this.#invocation, this.#followed, needs, cached), cached];
    } catch (error) {
      if (typeof loaded === 'string' && error instanceof RelevoError && !isRefusal(error))
        this.#log.note(`${this.#cache?.path} ${loaded}`);
      throw error;
    }
  }

  /** Throws if there are no valid settings. */
  async #chooseStart(
    { client, snapshot }: FirstRead,
    saved: Cached | null,
  ): Promise<Start<RunVersion>> {
    const cached = saved && toCachedVersion(saved, this.#options);
    const isOutage = snapshot instanceof RelevoError;
    const { version: newest, records } = isOutage
      ? { version: cached as RunVersion, records: null }
      : this.#split(snapshot);
    const label = records?.proofs.get(this.#group)?.value;
    const known = [newest, cached].find((each) => each && haveSameTags(each.tags, label?.tags));
    const proved = known ?? (label ? await this.#readProved(client, label) : null);
    const start = chooseStart({ newest, cached, proved }, records);
    if (start === null) throw newest.error as Error;

    const why = isOutage
      ? `the cluster cannot be reached: ${snapshot.reason}`
      : newest.problem === null
        ? 'the newest are not proved yet'
        : `the newest are invalid: ${newest.problem}`;
    if (start.first.isFromCache)
      this.#log.note(
        `starting with the settings that ${this.#cache?.path} has saved at ${saved?.savedAt}, because ${why}`,
      );
    else if (start.first !== newest)
      this.#log.note(
        `starting with the settings of revision ${start.first.revision}, because ${why}`,
      );
    return start;
  }

  /** Resolves with null if the history no longer has this version. */
  async #readProved(client: RelevoClient, { tags, revision }: Label): Promise<RunVersion | null> {
    const options = { ...this.#invocation.readOptions(), revision };
    const snapshot = await readSnapshot(client, this.#sources, options).catch(() => null);
    const version = snapshot && toVersion(snapshot, this.#options);
    return haveSameTags(tags, version?.tags) ? version : null;
  }

  #split({ parts, revision }: Snapshot): { version: RunVersion; records: Records | null } {
    const { length } = this.#sources;
    const version = toVersion({ parts: parts.slice(0, length), revision }, this.#options);
    return {
      version,
      records: this.#options.keys?.parse(parts[length]?.pairs ?? [], revision) ?? null,
    };
  }

  #createMachine(client: RelevoClient, start: Start<RunVersion>): Machine<RunVersion> {
    const { grace, trial, check, entry, keys, restart } = this.#options;
    const times = { graceMs: grace * 1_000, trialMs: trial * 1_000, random: Math.random };
    const options = { ...times, hasKey: entry !== null, hasCheck: check !== undefined };
    if (keys === null)
      return new Supervisor(start, { ...options, mode: restart ? 'restart' : 'once' });

    const group = this.#group;
    this.#membership = new Membership(client, keys, group, ({ message }) =>
      this.#log.noteOnce(`this replica cannot take part in the rollout: ${message}`),
    );
    const service = entry === null ? '' : `${Buffer.from(entry.key).toString()} at `;
    const name = `${service}${hostname()} pid ${process.pid}`;
    return new Member(start, { ...options, id: this.#membership.id, name, group });
  }

  #follow(client: RelevoClient, supervision: Supervision<RunVersion>, ended: AbortSignal): void {
    const keep = (reason: string): void =>
      this.#log.note(`the settings stay as they are: ${reason}`);
    let lastProblem: string | null = null;
    const onSnapshot = (snapshot: Snapshot): void => {
      const { version, records } = this.#split(snapshot);
      if (version.problem !== null && version.problem !== lastProblem) keep(version.problem);
      lastProblem = version.problem;
      supervision.handle(
        records ? { type: 'records', records, version } : { type: 'settings', version },
      );
    };
    const listener = {
      onSnapshot,
      onRefused: (error: Error) => keep(error.message),
      onStale: () => keep('the cluster does not answer'),
      onFresh: () => this.#log.note('the settings can be read again'),
    };
    followSettings(client, this.#followed, listener, [ended]);
  }

  #onAction(
    action: MemberAction<RunVersion>,
    supervision: Supervision<RunVersion>,
    clusterId: string | null,
  ): void {
    this.#log.onAction(action);
    if (action.type === 'write')
      void this.#membership
        ?.write(action.write)
        .then((result) => supervision.handle({ type: 'written', result }));
    if (action.type !== 'good' || action.version.isFromCache) return;
    try {
      this.#cache?.save(action.version, clusterId);
    } catch (error) {
      this.#log.note(`the cache stays as it is: ${(error as Error).message}`);
    }
  }
}

function environmentOf({ variables }: RunVersion): NodeJS.ProcessEnv {
  const values = Array.from(variables, ([name, { value }]) => [name, value] as const);
  return withStoredVariables(process.env, Object.fromEntries(values));
}
