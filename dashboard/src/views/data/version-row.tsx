/** One version in the history of a key: what has happened to its value and its lifetime, and the way back to it. */
import { useState } from 'preact/hooks';
import { deadlineOf, isDeadline } from '#core/api/reserved.js';
import type { Bytes } from '../../data/bytes.js';
import { hasExpired } from '../../data/changes.js';
import type { Etcd, Lifetime, Stamp } from '../../data/etcd.js';
import { findLeaseStart, type Version } from '../../data/history.js';
import { NO_LEASE, readValue, singleKey, type Pair } from '../../data/key-store.js';
import { mayWrite, writeCount, writer } from '../../state/data.js';
import { showToast } from '../../state/store.js';
import type { LifetimeChoice } from '../../state/unsaved-edits.js';
import { language, t } from '../../texts/translations.js';
import { ValueChange, type ValueReader } from './difference.js';
import { LifetimeField, proposeLifetime, toLifetime } from './lifetime.js';
import { ErrorNotice } from './login.js';
import { readStamps, TimeAndUser } from './stamps.js';

export interface Row {
  readonly version: Version;
  readonly stamp: Stamp | undefined;
  readonly read: ValueReader;
}

interface ChangeProps {
  readonly row: Row;
  /** The version before it, if that is known. */
  readonly before: Row | undefined;
}

interface Props extends ChangeProps {
  readonly name: Bytes;
  /** The key with its value as the top of the list shows it, or null if it is deleted. */
  readonly newest: Pair | null;
  readonly isSelected: boolean;
  /** Gets null for the current version. */
  readonly onChoose: (version: Version | null) => void;
}

const leaseOf = (row: Row | undefined): string => row?.version.pair?.lease ?? NO_LEASE;

const isGranted = (lease: string): boolean => lease !== NO_LEASE && !isDeadline(BigInt(lease));

export function VersionRow(props: Props) {
  const { row, before, newest, isSelected, onChoose } = props;
  const { version, stamp } = row;
  const isNewest = version.modRevision === newest?.modRevision;
  const etcd = mayWrite(singleKey(props.name)) ? writer.value : null;
  return (
    <li aria-current={isSelected}>
      <div class="when">
        <TimeAndUser stamp={stamp} />
        <button
          type="button"
          class="text"
          disabled={version.pair === null}
          onClick={() => onChoose(isNewest ? null : version)}
        >
          {t('revision {revision}', { revision: String(version.modRevision) })}{' '}
          <small>{describeChange(row, before)}</small>
        </button>
      </div>
      {isNewest && <span class="note">{t('current')}</span>}
      {version.pair !== null && !isNewest && etcd !== null && <Restore {...props} etcd={etcd} />}
      {newest === null && version.pair === null && isGranted(leaseOf(before)) && (
        <p class="note own-line">
          {t(
            'Only its program can bring this key back. Without its lease, a lock or a session would never end.',
          )}
        </p>
      )}
      <VersionChange row={row} before={before} />
    </li>
  );
}

export function describeChange({ version: { pair }, stamp }: Row, before: Row | undefined): string {
  if (pair !== null) return pair.version === 1 ? t('created') : t('changed');
  const lease = BigInt(leaseOf(before));
  if (isDeadline(lease))
    return hasExpired(deadlineOf(lease), stamp?.time) ? t('expired') : t('deleted');
  // The history does not record whether a lease took the key with it.
  return lease === 0n ? t('deleted') : t('deleted, or its lease ended');
}

export function VersionChange({ row, before }: ChangeProps) {
  if (row.version.pair === null) return null;
  const isLifetimeNew = leaseOf(row) !== leaseOf(before);
  return (
    <>
      {isLifetimeNew && <p class="note own-line">{describeLifetime(leaseOf(row))}</p>}
      <ValueChange readBefore={before?.read} readAfter={row.read} isLifetimeNew={isLifetimeNew} />
    </>
  );
}

function describeLifetime(lease: string): string {
  if (lease === NO_LEASE) return t('The time limit was removed.');
  if (isGranted(lease)) return t('Bound to the lease {id}.', { id: lease });
  const date = new Date(deadlineOf(BigInt(lease))).toLocaleString(language.value);
  return t('Time to live set, until {date}.', { date });
}

/** When the key got its time to live. A later change of the value keeps the deadline. */
async function readLifetimeStart(etcd: Etcd, pair: Pair): Promise<Date | undefined> {
  const revision = await findLeaseStart(etcd, pair);
  const [stamp] = await readStamps([{ revision, keys: [pair.key] }]);
  return stamp?.time;
}

/** An existing key keeps its lifetime. A deleted one that had a time to live needs a new one, so this asks for it. */
function Restore({ etcd, name, row, newest, onChoose }: Props & { etcd: Etcd }) {
  const { version } = row;
  const [error, setError] = useState<unknown>(null);
  const [isSaving, setIsSaving] = useState(false);
  const [hasCollided, setHasCollided] = useState(false);
  const [choice, setChoice] = useState<LifetimeChoice | null>(null);
  const lostLease = BigInt(newest === null ? leaseOf(row) : NO_LEASE);
  if (isGranted(String(lostLease))) return null;

  const restore = async (lifetime: Lifetime): Promise<void> => {
    setIsSaving(true);
    setError(null);
    try {
      const value = await readValue(etcd, name, version.seenAt);
      if (value === null) throw new Error(t('Older changes are compacted.'));
      const saved = await etcd[hasCollided ? 'overwrite' : 'put'](name, value, newest, lifetime);
      setHasCollided(saved === null);
      if (saved === null) throw new Error(t('Not saved: the key was changed meanwhile.'));
      showToast(
        t('restored the value of revision {revision}', { revision: String(version.modRevision) }),
      );
      setChoice(null);
      onChoose(null);
    } catch (failure) {
      setError(failure);
    }
    setIsSaving(false);
    writeCount.value += 1;
  };
  const isChoosing = choice !== null && lostLease !== 0n;
  const lifetime = isChoosing ? toLifetime(choice, null) : 'keep';
  const press = (): void => {
    if (lostLease !== 0n && !isChoosing && version.pair !== null)
      void readLifetimeStart(etcd, version.pair)
        .catch(() => undefined)
        .then((setAt) => setChoice(proposeLifetime(deadlineOf(lostLease), setAt)));
    else if (lifetime !== null) void restore(lifetime);
  };
  const firstLabel = isChoosing ? 'restore with this time' : 'restore';
  const label = hasCollided ? 'restore anyway' : firstLabel;
  return (
    <>
      <button
        type="button"
        class={isChoosing ? 'accent' : ''}
        disabled={isSaving || lifetime === null}
        // The rows move after a restore, so the second click of a double click would hit another version.
        onClick={({ detail: clicks }) => {
          if (clicks <= 1) press();
        }}
      >
        {t(isSaving ? 'saving …' : label)}
      </button>
      {isChoosing && <LifetimeField choice={choice} current={null} onChange={setChoice} />}
      <ErrorNotice error={error} />
    </>
  );
}
