/** Asks before keys are deleted. Nothing is deleted if one of them was written after the question. */
import { useState } from 'preact/hooks';
import { shortKeyText, type Bytes } from '../../data/bytes.js';
import type { Etcd } from '../../data/etcd.js';
import type { Pair } from '../../data/key-store.js';
import { changesMade } from '../../state/data.js';
import { say } from '../../state/store.js';
import { Dialog } from '../dialog.js';
import { usePolled } from '../hooks.js';
import { keysText } from '../labels.js';
import { t } from '../translations.js';
import { Trouble } from './login.js';

interface Props {
  readonly etcd: Etcd;
  readonly onEnd: () => void;
}

export function DeleteKey({ etcd, seen, onEnd }: Props & { seen: Pair }) {
  const { run, error, isRunning } = useDeletion(() => etcd.delete(seen), 1, onEnd);
  return (
    <Question
      name={seen.key}
      count={1}
      error={error}
      onDelete={isRunning ? null : run}
      onEnd={onEnd}
    />
  );
}

export function DeleteFolder({ etcd, prefix, onEnd }: Props & { prefix: Bytes }) {
  const changes = changesMade.value;
  // The number stays until the user has tried, so that it can't change under the pointer.
  const counting = usePolled(
    async () => ({ ...(await etcd.count(prefix)), changes }),
    [changes],
    Infinity,
  );
  const { count = null, revision = 0 } = counting.value ?? {};
  const { run, error, isRunning } = useDeletion(
    () => etcd.deletePrefix(prefix, revision),
    count ?? 0,
    onEnd,
  );
  const isReady = counting.value?.changes === changes && !isRunning;
  return (
    <Question
      name={prefix}
      count={count}
      error={error ?? counting.error}
      onDelete={isReady ? run : null}
      onEnd={onEnd}
    />
  );
}

function useDeletion(remove: () => Promise<boolean>, count: number, onEnd: () => void) {
  const [error, setError] = useState<unknown>(null);
  const [isRunning, setIsRunning] = useState(false);
  const run = (): void => {
    setIsRunning(true);
    void remove()
      .then((isDone) => {
        if (!isDone)
          throw new Error(t('Nothing was deleted, because somebody has written here meanwhile.'));
        say(t('{keys} deleted', { keys: keysText(count) }));
        onEnd();
      })
      .catch(setError)
      .then(() => {
        setIsRunning(false);
        changesMade.value += 1;
      });
  };
  return { run, error, isRunning };
}

interface QuestionProps {
  readonly name: Bytes;
  /** Null: not known yet. */
  readonly count: number | null;
  readonly error: unknown;
  readonly onDelete: (() => void) | null;
  readonly onEnd: () => void;
}

function Question({ name, count, error, onDelete, onEnd }: QuestionProps) {
  const keys = count === null ? '…' : keysText(count);
  return (
    <Dialog title={t('Delete {keys}?', { keys })} onClose={onEnd}>
      <p class="key-name">
        <bdi>{shortKeyText(name)}</bdi>
      </p>
      <Trouble error={error} />
      <p class="buttons">
        <button type="button" onClick={onEnd}>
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
