/**
 * The dialogs in which the user confirms the deletion of a key, or of all keys with a prefix. Nothing is deleted if one
 * of the keys was written after the dialog loaded it.
 */
import { useState } from 'preact/hooks';
import { formatShortKey, type Bytes } from '../../data/bytes.js';
import type { Etcd } from '../../data/etcd.js';
import type { Pair } from '../../data/key-store.js';
import { writeCount } from '../../state/data.js';
import { showToast } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { formatKeyCount } from '../formats.js';
import { Dialog } from '../widgets/dialog.js';
import { NO_REFRESH, usePolled } from '../widgets/hooks.js';
import { ErrorNotice } from './login.js';

interface Props {
  readonly etcd: Etcd;
  readonly onClose: () => void;
}

export function DeleteKey({ etcd, original, onClose }: Props & { original: Pair }) {
  const { run, error, isRunning } = useDeletion(() => etcd.delete(original), 1, onClose);
  return (
    <Confirmation
      name={original.key}
      count={1}
      error={error}
      onDelete={isRunning ? null : run}
      onClose={onClose}
    />
  );
}

export function DeleteFolder({ etcd, prefix, onClose }: Props & { prefix: Bytes }) {
  const writes = writeCount.value;
  // The count is not polled, so that it cannot change just before the click. Each attempt to delete reloads it.
  const keyCount = usePolled(
    async () => ({ ...(await etcd.count(prefix)), writes }),
    [writes],
    NO_REFRESH,
  );
  const { count = null, revision = 0 } = keyCount.value ?? {};
  const { run, error, isRunning } = useDeletion(
    () => etcd.deletePrefix(prefix, revision),
    count ?? 0,
    onClose,
  );
  const isReady = keyCount.value?.writes === writes && !isRunning;
  return (
    <Confirmation
      name={prefix}
      count={count}
      error={error ?? keyCount.error}
      onDelete={isReady ? run : null}
      onClose={onClose}
    />
  );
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
}

function Confirmation({ name, count, error, onDelete, onClose }: ConfirmationProps) {
  const keys = count === null ? '…' : formatKeyCount(count);
  return (
    <Dialog title={t('Delete {keys}?', { keys })} onClose={onClose}>
      <p class="key-name">
        <bdi>{formatShortKey(name)}</bdi>
      </p>
      <ErrorNotice error={error} />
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
