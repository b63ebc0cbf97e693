/** The editor's field for the time to live, and the warning if a write would keep another one than the user expects. */
import { isDeadline } from '#core/api/reserved.js';
import type { Etcd, Lifetime } from '../../data/etcd.js';
import { NO_LEASE, type Pair } from '../../data/key-store.js';
import { isOverEtcd } from '../../state/store.js';
import type { LifetimeChoice } from '../../state/unsaved-edits.js';
import { t } from '../../texts/translations.js';
import { TimeLeft } from './cells.js';

const SECONDS = { min: 0.001, max: 9e9, proposed: '3600' };
export const KEEP: LifetimeChoice = { kind: 'keep' };

const hasDeadline = (pair: Pair | null): boolean => pair !== null && isDeadline(BigInt(pair.lease));

/** A granted lease, such as that of a lock, belongs to its program. In etcd, each time to live is such a lease. */
const mayChoose = (pair: Pair | null): boolean =>
  !isOverEtcd.value && (pair === null || pair.lease === NO_LEASE || hasDeadline(pair));

/** What a write over `current` does with the time to live. Returns null if the number is not valid. */
export function toLifetime(choice: LifetimeChoice, current: Pair | null): Lifetime | null {
  if (!mayChoose(current)) return 'keep';
  if (choice.kind !== 'set') return choice.kind;
  const seconds = Number(choice.seconds);
  return seconds >= SECONDS.min && seconds <= SECONDS.max
    ? { ttlMs: Math.round(seconds * 1_000) }
    : null;
}

/** Proposes the time to live that a version had when it was written. */
export function proposeLifetime(deadlineMs: number, writtenAt: Date | undefined): LifetimeChoice {
  if (writtenAt === undefined) return { kind: 'set', seconds: SECONDS.proposed };
  const seconds = Math.max(1, Math.round((deadlineMs - writtenAt.getTime()) / 1_000));
  return { kind: 'set', seconds: String(seconds) };
}

interface FieldProps {
  readonly choice: LifetimeChoice;
  readonly current: Pair | null;
  readonly onChange: (choice: LifetimeChoice) => void;
}

export function LifetimeField({ choice, current, onChange }: FieldProps) {
  if (!mayChoose(current)) return null;
  const choose = (kind: LifetimeChoice['kind']): void =>
    onChange(kind === 'set' ? { kind, seconds: SECONDS.proposed } : { kind });
  const never = hasDeadline(current) || choice.kind === 'remove' ? 'remove' : 'keep';
  return (
    <div class="toolbar time-to-live">
      <select
        aria-label={t('time to live')}
        value={choice.kind}
        onChange={(event) => choose(event.currentTarget.value as LifetimeChoice['kind'])}
      >
        {hasDeadline(current) && <option value="keep">{t('keeps its time limit')}</option>}
        <option value={never}>{t('never expires')}</option>
        <option value="set">{t('expires in')}</option>
      </select>
      {choice.kind === 'set' && (
        <label>
          <input
            type="number"
            step="any"
            min={SECONDS.min}
            max={SECONDS.max}
            value={choice.seconds}
            onInput={(event) => onChange({ kind: 'set', seconds: event.currentTarget.value })}
          />{' '}
          {t('seconds')}
        </label>
      )}
      {toLifetime(choice, current) === null && (
        <span class="ill" role="status">
          {t('expected a number from 0.001 to 9 billion')}
        </span>
      )}
    </div>
  );
}

interface Props {
  readonly etcd: Etcd;
  /** The versions whose lifetime the user may expect. Null stands for a missing key, also in `current`. */
  readonly earlier: readonly (Pair | null)[];
  readonly current: Pair | null;
}

/** Shows nothing if the lifetime has stayed the same. */
export function LifetimeWarning({ etcd, earlier, current }: Props) {
  const lease = current?.lease ?? NO_LEASE;
  if (earlier.every((pair) => pair === null || pair.lease === lease)) return null;
  return (
    <p class="notice warning lifetime" role="status">
      {lease === NO_LEASE ? (
        t('This key had a time limit. If you write a value now, the key will never expire.')
      ) : (
        <>
          {t('The time limit of this key has changed. If you write a value now, it expires in:')}{' '}
          <TimeLeft etcd={etcd} lease={lease} />
        </>
      )}
    </p>
  );
}
