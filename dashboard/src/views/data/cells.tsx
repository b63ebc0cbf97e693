/**
 * The short forms of a key's value and of its remaining time, for lists. Each reads what it needs when it is drawn, so
 * a long list makes requests only for the rows in view.
 */
import { deadlineOf, isDeadline, secondsUntil } from '#core/api/reserved.js';
import type { Etcd } from '../../data/etcd.js';
import { readValue, type KeyStore, type Pair } from '../../data/key-store.js';
import { formatShortValue } from '../../data/value-format.js';
import { frames } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { formatSeconds } from '../formats.js';
import { NO_REFRESH, usePolled } from '../widgets/hooks.js';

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
  const { value: text, error } = usePolled(read, [pair.key, pair.modRevision], NO_REFRESH);
  if (error !== null || text === null) return <i class="note">{t('unknown')}</i>;
  if (text === undefined) return <i class="note">…</i>;
  if (text === '') return <i class="note">{ifEmpty}</i>;
  return <bdi class="short-value mono">{text}</bdi>;
}

/** `lease` is the field of a pair. A key's own deadline needs no request. */
export function TimeLeft({ etcd, lease }: { etcd: Etcd; lease: string }) {
  const hasDeadline = isDeadline(BigInt(lease));
  const read = async (): Promise<number> =>
    hasDeadline
      ? secondsUntil(deadlineOf(BigInt(lease)), clusterTimeMs())
      : (await etcd.lease(lease)).ttl;
  const { value: seconds, error } = usePolled(
    read,
    [lease],
    hasDeadline ? COUNTDOWN_MS : ROW_REFRESH_MS,
  );
  if (error !== null) return t('unknown');
  if (seconds === undefined) return '…';
  return seconds < 0 ? t('ended') : formatSeconds(seconds);
}

/** Prefers the proxy's clock, because the browser's may be wrong. */
const clusterTimeMs = (): number => frames.peek().at(-1)?.status.clockMs ?? Date.now();
