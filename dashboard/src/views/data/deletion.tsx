/**
 * The dialogs in which the user confirms the deletion of a key, or of all keys with a prefix. The user confirms
 * keys, and not their values, so a busy key can be deleted. If a key was created meanwhile, the dialog asks once more.
 */
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { endOfPrefix, formatShortKey, type Bytes } from '../../data/bytes.js';
import type { Etcd } from '../../data/etcd.js';
import { readLatest, singleKey, type KeyRange, type Pair } from '../../data/key-store.js';
import { formatShortValue } from '../../data/value-format.js';
import { writeCount } from '../../state/data.js';
import { NO_REFRESH, useReading } from '../../state/reading.js';
import { showToast } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { formatKeyCount } from '../formats.js';
import { Dialog } from '../widgets/dialog.js';
import { CandidatesWarning, DeletionWarning, endsWithLeaseId, isCandidate } from './locks.js';
import { ErrorNotice, explainError } from './login.js';

/** A folder with more keys is not searched for locks. */
const CHECKED_KEYS_MAX = 5_000;

interface Props {
  readonly etcd: Etcd;
  readonly onClose: () => void;
}

/** `original` is the key when the dialog opened. `current` is the key now, or null if it is gone. */
export function DeleteKey({
  etcd,
  original,
  current,
  onClose,
}: Props & { original: Pair; current: Pair | null }) {
  const { run, error, isRunning } = useDeletion(etcd, singleKey(original.key), onClose);
  return (
    <Confirmation
      name={original.key}
      count={1}
      error={error}
      isRunning={isRunning}
      onDelete={current && (() => run(current.modRevision))}
      onClose={onClose}
    >
      {current === null ? (
        <p>{t('This key does not exist.')}</p>
      ) : (
        <>
          <DeletionWarning etcd={etcd} pair={current} />
          {current.modRevision !== original.modRevision && (
            <p class="notice warning">
              <span>
                {t('Somebody has changed this key since you began.')} {t('Its current value:')}{' '}
                <bdi class="mono">{formatShortValue(current.value)}</bdi>
              </span>
            </p>
          )}
        </>
      )}
    </Confirmation>
  );
}

/** Why a write of a typed key needs a question. `pair` is null if the key could not be read. */
export interface Doubt {
  readonly name: Bytes;
  readonly pair: Pair | null;
  readonly error: unknown;
}

/** Returns null unless a program may hold the key. Most keys are not even read, so their write does not wait. */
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

/** The form's plain put takes the key from its lease. So it asks, as a deletion does. */
export function SetTypedKey({
  doubt: { name, pair, error },
  onSet,
  onClose,
}: {
  doubt: Doubt;
  onSet: () => void;
  onClose: () => void;
}) {
  return (
    <Dialog title={t('Overwrite this key?')} onClose={onClose}>
      <p class="key-name">
        <bdi>{formatShortKey(name)}</bdi>
      </p>
      <ErrorNotice error={error} />
      <p class="notice warning" role="alert">
        {t(
          pair === null
            ? 'This key could not be checked for a lock. A program that holds it loses it.'
            : 'A running program holds this key. After your write, the key stays when the program ends, and may block a lock forever.',
        )}
      </p>
      <p class="buttons">
        <button type="button" onClick={onClose}>
          {t('cancel')}
        </button>
        <button type="button" class="danger" onClick={onSet}>
          {t('save my value anyway')}
        </button>
      </p>
    </Dialog>
  );
}

export function DeleteFolder({ etcd, prefix, onClose }: Props & { prefix: Bytes }) {
  // The count is not polled, so that it cannot change just before the click. Each attempt to delete reloads it.
  const keyCount = useReading({ subject: [prefix, writeCount.value], everyMs: NO_REFRESH }, () =>
    inspectFolder(etcd, prefix),
  );
  const { count = null, revision = 0, candidates = 0 } = keyCount.value ?? {};
  const range = { from: prefix, to: endOfPrefix(prefix) };
  const { run, error, isRunning } = useDeletion(etcd, range, onClose);
  return (
    <Confirmation
      name={prefix}
      count={count}
      error={error ?? keyCount.error}
      isRunning={isRunning}
      onDelete={count === null ? null : () => run(revision)}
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

/** Runs a deletion and keeps its state. `run` gets the revision at which the user has seen the keys. */
function useDeletion(etcd: Etcd, range: KeyRange, onClose: () => void) {
  const [error, setError] = useState<unknown>(null);
  const [isRunning, setIsRunning] = useState(false);
  const isWarned = useRef(false);
  const isOpen = useRef(true);
  useEffect(() => () => void (isOpen.current = false), []);

  const run = async (seenRevision: number): Promise<void> => {
    setIsRunning(true);
    setError(null);
    try {
      const count = await etcd.delete(range, isWarned.current ? null : seenRevision);
      if (count === null) {
        isWarned.current = true;
        throw new Error(
          t(
            'Nothing was deleted, because a key was created here meanwhile. If you confirm again, all new keys are deleted too.',
          ),
        );
      }
      showToast(t('{keys} deleted', { keys: formatKeyCount(count) }));
      if (isOpen.current) onClose();
    } catch (failure) {
      if (isOpen.current) setError(failure);
      else showToast(explainError(failure));
    }
    setIsRunning(false);
    writeCount.value += 1;
  };
  return { run: (seenRevision: number) => void run(seenRevision), error, isRunning };
}

interface ConfirmationProps {
  readonly name: Bytes;
  /** The number of keys, or null while they are being counted. */
  readonly count: number | null;
  readonly error: unknown;
  readonly isRunning?: boolean;
  /** Null disables the button. */
  readonly onDelete: (() => void) | null;
  readonly onClose: () => void;
  readonly children?: ComponentChildren;
}

function Confirmation(props: ConfirmationProps) {
  const { name, count, error, isRunning = false, onDelete, onClose, children } = props;
  const keys = count === null ? '…' : formatKeyCount(count);
  return (
    <Dialog title={t('Delete {keys}?', { keys })} onClose={onClose}>
      <p class="key-name">
        <bdi>{formatShortKey(name)}</bdi>
      </p>
      <ErrorNotice error={error} />
      {children}
      {isRunning && (
        <p role="status">{t('The deletion is on its way, and cannot be taken back.')}</p>
      )}
      <p class="buttons">
        <button type="button" onClick={onClose}>
          {t(isRunning ? 'close' : 'cancel')}
        </button>
        <button
          type="button"
          class="danger"
          disabled={onDelete === null || isRunning}
          onClick={() => onDelete?.()}
        >
          {t('delete {keys}', { keys })}
        </button>
      </p>
    </Dialog>
  );
}
