/**
 * The short forms of a key's value and of its remaining time, for lists. Each reads what it needs when it is drawn, so
 * a long list makes requests only for the rows in view.
 */
import { deadlineOf, isDeadline, secondsUntil } from '#core/api/reserved.js';
import type { Etcd } from '../../data/etcd.js';
import { readValue, type KeyStore, type Pair } from '../../data/key-store.js';
import { formatShortValue } from '../../data/value-format.js';
import { frames, isDisconnected } from '../../state/store.js';
import { NO_REFRESH, useReading } from '../../state/reading.js';
import { t } from '../../texts/translations.js';
import { formatSeconds } from '../formats.js';
import { ShownBriefly, Unknown } from './shown.js';

/** The pause between the requests of one row. */
export const ROW_REFRESH_MS = 2_000;
const COUNTDOWN_MS = 1_000;

interface ShortValueProps {
  readonly store: KeyStore;
  /** Its value is read unless the pair has it already. */
  readonly pair: Pair;
  /** The text for an empty value. */
  readonly ifEmpty?: string;
}

export function ShortValue({ store, pair, ifEmpty = t('empty') }: ShortValueProps) {
  const read = async (): Promise<string | null> => {
    const value = pair.value || (await readValue(store, pair.key));
    return value === null ? null : formatShortValue(value);
  };
  const text = useReading({ subject: [pair.key, pair.modRevision], everyMs: NO_REFRESH }, read);
  return (
    <ShownBriefly reading={text}>
      {(value) => {
        if (value === null) return <Unknown />;
        return value === '' ? (
          <i class="note">{ifEmpty}</i>
        ) : (
          <bdi class="short-value mono">{value}</bdi>
        );
      }}
    </ShownBriefly>
  );
}

/** `lease` is the field of a pair. A key's own deadline needs no request. */
export function TimeLeft({ etcd, lease }: { etcd: Etcd; lease: string }) {
  const hasDeadline = isDeadline(BigInt(lease));
  const read = async (): Promise<number> =>
    hasDeadline ? secondsLeft(deadlineOf(BigInt(lease))) : (await etcd.lease(lease)).ttl;
  const everyMs = hasDeadline ? COUNTDOWN_MS : ROW_REFRESH_MS;
  const left = useReading({ subject: [lease], everyMs }, read);
  // Without the proxy, its clock stands still.
  if (isDisconnected.value) return <Unknown />;
  return (
    <ShownBriefly reading={left}>
      {(seconds) => (seconds < 0 ? t('ended') : formatSeconds(seconds))}
    </ShownBriefly>
  );
}

/** It is negative after the deadline, as for a lease. A read-only cluster keeps such a key. */
function secondsLeft(deadlineMs: number): number {
  const nowMs = clusterTimeMs();
  return deadlineMs <= nowMs ? -1 : secondsUntil(deadlineMs, nowMs);
}

/** Prefers the proxy's clock, because the browser's may be wrong. */
const clusterTimeMs = (): number => frames.peek().at(-1)?.status.clockMs ?? Date.now();
