/**
 * Follows several prefixes. Each prefix needs a watch of its own, because a user may lack the right to the keys between
 * them. Two watches report one transaction at different times, so their changes only cause a new read of all prefixes.
 */
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import { readListing } from '../listing.js';
import { PROBE_KEY, Subscription, type Subscriber } from '../subscription.js';
import type { Change, Keys, Pair } from '../types.js';
import { isPermanent, readSnapshot, selectorOf, type Snapshot, type Source } from './layers.js';

/** Limits the reads that a stream of writes causes. */
const READ_PAUSE_MS = 50;

export interface SettingsListener extends Pick<Subscriber, 'onStale' | 'onFresh' | 'onRefused'> {
  /**
   * Gets the first read, and each later one in which a key that counts was written or deleted. Two calls never
   * overlap: changes during a call lead to one further call. It must not throw.
   */
  onSnapshot(snapshot: Snapshot): void | Promise<void>;
}

/** Follows until `stop`, or one of `signals`. No error ends it. */
export function followSettings(
  keys: Keys,
  sources: readonly Source[],
  listener: SettingsListener,
  signals: readonly AbortSignal[],
): Subscription {
  let last: Snapshot | null = null;

  async function follow(signal: AbortSignal, onRead: () => void): Promise<void> {
    const watches = new Watches(keys, sources, signal);
    for (let revision = -1; await watches.waitForChangeAfter(revision);) {
      const snapshot = await readSnapshot(keys, sources, { signal });
      const isNew = last === null || !haveSameSettings(last, snapshot);
      last = snapshot;
      if (isNew) await listener.onSnapshot(snapshot);
      onRead();
      if (revision >= 0) await sleepUnlessAborted(READ_PAUSE_MS, signal);
      revision = snapshot.revision;
    }
  }

  const probeKey = Buffer.concat([Buffer.from(sources[0]?.prefix ?? ''), Buffer.from(PROBE_KEY)]);
  const subscriber: Subscriber = {
    follow,
    probe: (signal) =>
      readListing(keys, { countOnly: true, signal }, (each) => keys.range({ key: probeKey }, each)),
    canRecover: () => true,
    onStale: () => listener.onStale(),
    onFresh: () => listener.onFresh(),
    onRefused: (error) => listener.onRefused(error),
  };
  return new Subscription(subscriber, signals);
}

class Watches {
  /** The watches without a first message. Only from that message on does a watch notice a replaced cluster. */
  #unconfirmed: number;
  #changedAt = 0;
  /** It is set when the first watch ends. */
  #end: { readonly error: Error | null } | null = null;
  #wake: () => void = () => undefined;

  constructor(keys: Keys, sources: readonly Source[], signal: AbortSignal) {
    this.#unconfirmed = sources.length;
    for (const source of sources) void this.#watch(keys, source, signal);
  }

  /** Resolves with false if the watches were stopped, and rejects with the error of a watch. */
  async waitForChangeAfter(revision: number): Promise<boolean> {
    while (this.#end === null && (this.#unconfirmed > 0 || this.#changedAt <= revision))
      await new Promise<void>((resolve) => (this.#wake = resolve));
    if (this.#end?.error) throw this.#end.error;
    return this.#end === null;
  }

  async #watch(keys: Keys, source: Source, signal: AbortSignal): Promise<void> {
    let isConfirmed = false;
    try {
      for await (const { changes } of keys.watch(selectorOf(source), { signal })) {
        if (!isConfirmed) this.#unconfirmed--;
        isConfirmed = true;
        this.#changedAt = Math.max(
          this.#changedAt,
          changes.findLast((change) => source.followsExpiring ?? mayMatter(change))?.revision ?? 0,
        );
        this.#wake();
      }
      this.#end ??= { error: null };
    } catch (error) {
      this.#end ??= { error: error as Error };
    }
    this.#wake();
  }
}

/** A key that expires is no setting, but it may have replaced one, unless it is new. */
const mayMatter = (change: Change): boolean =>
  change.kind === 'delete' || isPermanent(change.pair) || change.pair.version > 1;

/** After a restore, equal revisions do not mean equal values. */
function haveSameSettings(a: Snapshot, b: Snapshot): boolean {
  const flatten = ({ parts }: Snapshot): Pair[] =>
    parts.flatMap(({ source, pairs }) =>
      source.followsExpiring ? pairs : pairs.filter(isPermanent),
    );
  const [before, after] = [flatten(a), flatten(b)];
  const isSame = ({ key, value, modRevision }: Pair, other: Pair | undefined): boolean =>
    other?.modRevision === modRevision && other.key.equals(key) && other.value.equals(value);
  return before.length === after.length && before.every((pair, at) => isSame(pair, after[at]));
}
