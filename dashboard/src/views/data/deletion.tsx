/**
 * The dialogs in which the user confirms the deletion of a key, or of all keys with a prefix. The Data view deletes
 * nothing if one of the keys was written after the dialog loaded it.
 */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { endOfPrefix, formatShortKey, type Bytes } from '../../data/bytes.js';
import type { Etcd } from '../../data/etcd.js';
import { readLatest, singleKey, type Pair } from '../../data/key-store.js';
import { formatShortValue } from '../../data/value-format.js';
import { writeCount } from '../../state/data.js';
import { NO_REFRESH, useReading } from '../../state/reading.js';
import { showToast } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { formatKeyCount } from '../formats.js';
import { Dialog } from '../widgets/dialog.js';
import { CandidatesWarning, DeletionWarning, endsWithLeaseId, isCandidate } from './locks.js';
import { ErrorNotice } from './login.js';
import { Shown } from './shown.js';

/** A folder with more keys is not searched for locks. */
const CHECKED_KEYS_MAX = 5_000;

interface Props {
  readonly etcd: Etcd;
  readonly onClose: () => void;
}

/** After an attempt has failed, it shows the key as it is then. The next attempt deletes that version. */
export function DeleteKey({ etcd, original, onClose }: Props & { original: Pair }) {
  const [writesBefore] = useState(writeCount.value);
  const hasTried = writeCount.value !== writesBefore;
  const reading = useReading({ subject: [writeCount.value], everyMs: NO_REFRESH }, async () => {
    if (!hasTried) return original;
    const query = { ...singleKey(original.key), limit: 1, withValues: true } as const;
    return (await readLatest(etcd, query)).pairs[0] ?? null;
  });
  const pair = hasTried ? reading.value : original;
  const { run, error, isRunning } = useDeletion(() => etcd.delete(pair ?? original), 1, onClose);
  return (
    <Confirmation
      name={original.key}
      count={1}
      error={pair === null ? null : error}
      onDelete={pair && !isRunning ? run : null}
      onClose={onClose}
    >
      {pair && <DeletionWarning etcd={etcd} pair={pair} />}
      {hasTried && (
        <Shown reading={reading}>
          {(newest) =>
            newest === null ? (
              <p>{t('This key does not exist.')}</p>
            ) : (
              <p>
                {t('Its current value:')} <bdi class="mono">{formatShortValue(newest.value)}</bdi>
              </p>
            )
          }
        </Shown>
      )}
    </Confirmation>
  );
}

/** Why the deletion of a typed key needs a question. `pair` is null if the key could not be read. */
export interface Doubt {
  readonly name: Bytes;
  readonly pair: Pair | null;
  readonly error: unknown;
}

/** Returns null unless a program may hold the key. Most keys are not even read, so their deletion does not wait. */
export async function findDoubt(etcd: Etcd, name: Bytes): Promise<Doubt | null> {
  if (!endsWithLeaseId(name)) return null;
  try {
    const { pairs } = await readLatest(etcd, { ...singleKey(name), limit: 1, withValues: true });
    const pair = pairs.find(isCandidate);
    return pair === undefined ? null : { name, pair, error: null };
  } catch (error) {
    return { name, pair: null, error };
  }
}

export function DeleteTypedKey({
  etcd,
  doubt: { name, pair, error },
  onDelete,
  onClose,
}: Props & { doubt: Doubt; onDelete: () => void }) {
  return (
    <Confirmation name={name} count={1} error={error} onDelete={onDelete} onClose={onClose}>
      {pair === null ? (
        <p class="notice warning">
          {t('This key could not be checked for a lock. A program that holds it loses it.')}
        </p>
      ) : (
        <DeletionWarning etcd={etcd} pair={pair} />
      )}
    </Confirmation>
  );
}

export function DeleteFolder({ etcd, prefix, onClose }: Props & { prefix: Bytes }) {
  // The count is not polled, so that it cannot change just before the click. Each attempt to delete reloads it.
  const keyCount = useReading({ subject: [prefix, writeCount.value], everyMs: NO_REFRESH }, () =>
    inspectFolder(etcd, prefix),
  );
  const { count = null, revision = 0, candidates = 0 } = keyCount.value ?? {};
  const { run, error, isRunning } = useDeletion(
    () => etcd.deletePrefix(prefix, revision),
    count ?? 0,
    onClose,
  );
  return (
    <Confirmation
      name={prefix}
      count={count}
      error={error ?? keyCount.error}
      onDelete={count !== null && !isRunning ? run : null}
      onClose={onClose}
    >
      {candidates === null ? (
        <p class="notice warning">
          {t('These keys are too many to check for locks. A program that holds one loses it.')}
        </p>
      ) : (
        candidates > 0 && <CandidatesWarning count={candidates} />
      )}
    </Confirmation>
  );
}

/** Counts the keys, and the candidates for locks among them. `candidates` is null if the keys are too many. */
async function inspectFolder(etcd: Etcd, prefix: Bytes) {
  const { count, revision } = await etcd.count(prefix);
  if (count > CHECKED_KEYS_MAX) return { count, revision, candidates: null };
  const range = { from: prefix, to: endOfPrefix(prefix) };
  const { pairs } = await readLatest(etcd, { ...range, limit: CHECKED_KEYS_MAX, withLease: true });
  return { count, revision, candidates: pairs.filter(isCandidate).length };
}

/** Runs a deletion and keeps its state. `deleteKeys` resolves with false if a key was written meanwhile. */
function useDeletion(deleteKeys: () => Promise<boolean>, count: number, onClose: () => void) {
  const [error, setError] = useState<unknown>(null);
  const [isRunning, setIsRunning] = useState(false);
  const run = (): void => {
    setIsRunning(true);
    void deleteKeys()
      .then((wasDeleted) => {
        if (!wasDeleted)
          throw new Error(t('Nothing was deleted, because somebody has written here meanwhile.'));
        showToast(t('{keys} deleted', { keys: formatKeyCount(count) }));
        onClose();
      })
      .catch(setError)
      .then(() => {
        setIsRunning(false);
        writeCount.value += 1;
      });
  };
  return { run, error, isRunning };
}

interface ConfirmationProps {
  readonly name: Bytes;
  /** The number of keys, or null while they are being counted. */
  readonly count: number | null;
  readonly error: unknown;
  /** Null disables the button. */
  readonly onDelete: (() => void) | null;
  readonly onClose: () => void;
  readonly children?: ComponentChildren;
}

function Confirmation({ name, count, error, onDelete, onClose, children }: ConfirmationProps) {
  const keys = count === null ? '…' : formatKeyCount(count);
  return (
    <Dialog title={t('Delete {keys}?', { keys })} onClose={onClose}>
      <p class="key-name">
        <bdi>{formatShortKey(name)}</bdi>
      </p>
      <ErrorNotice error={error} />
      {children}
      <p class="buttons">
        <button type="button" onClick={onClose}>
          {t('cancel')}
        </button>
        <button
          type="button"
          class="danger"
          disabled={onDelete === null}
          onClick={() => onDelete?.()}
        >
          {t('delete {keys}', { keys })}
        </button>
      </p>
    </Dialog>
  );
}
