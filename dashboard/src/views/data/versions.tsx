/** The history of the selected key: the time, the user and the value of each version, and a way back to it. */
import { useEffect, useState } from 'preact/hooks';
import type { Bytes } from '../../data/bytes.js';
import type { Etcd, Stamp } from '../../data/etcd.js';
import { readHistory, type Version } from '../../data/history.js';
import { NO_LEASE, readValue, type KeyStore, type Pair } from '../../data/key-store.js';
import { live, writeCount, writer } from '../../state/data.js';
import { showToast } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { NO_REFRESH, usePolled } from '../widgets/hooks.js';
import { ShortValue } from './cells.js';
import { LifetimeWarning } from './lifetime.js';
import { ErrorNotice } from './login.js';
import { readStamps, TimeAndUser } from './stamps.js';

const VERSIONS_PER_PAGE = 10;
const FIRST_REVISION = 1;

/** The key's state at `revision`: the store's revision when the key was last loaded. */
export interface KeyState {
  readonly revision: number;
  /** The key with its value, or null if it does not exist. */
  readonly pair: Pair | null;
  /** If the key was deleted while it was open, this is a revision before that deletion. */
  readonly deletedAfter: number | null;
}

interface Props {
  readonly store: KeyStore;
  /** The key. Preact reserves the prop name `key`. */
  readonly name: Bytes;
  readonly current: KeyState;
  readonly chosen: Version | null;
  /** Gets null for the current version. */
  readonly onChoose: (version: Version | null) => void;
}

export function Versions({ store, name, current, chosen, onChoose }: Props) {
  const [versionsMax, setVersionsMax] = useState(VERSIONS_PER_PAGE);
  // A missing key has no history without its deletion.
  const [searchesDeletions, setSearchesDeletions] = useState(current.pair === null);
  const deletions = useDeletions(
    store,
    name,
    searchesDeletions ? FIRST_REVISION : current.deletedAfter,
    current,
  );
  const { value: history, error } = usePolled(
    async () => {
      const { revision, pair: newest } = current;
      const { versions, end } = await readHistory(store, name, {
        revision,
        versionsMax,
        deletions,
      });
      const changes = versions.map(({ modRevision }) => ({ revision: modRevision, keys: [name] }));
      return { versions, end, newest, stamps: await readStamps(changes) };
    },
    [current, versionsMax, deletions],
    NO_REFRESH,
  );
  const readOnlyReason = live.value?.dataReadOnlyReason ?? null;
  const selectedRevision = chosen?.modRevision ?? current.pair?.modRevision;
  return (
    <section class="history" aria-label={t('History')}>
      <h3>{t('History')}</h3>
      {readOnlyReason !== null && <p class="note">{readOnlyReason}</p>}
      <ErrorNotice error={error} />
      {writer.value && history && (
        <LifetimeWarning
          etcd={writer.value}
          earlier={history.versions.map(({ pair }) => pair)}
          current={history.newest}
        />
      )}
      <ol>
        {history?.versions.map((version, index) => (
          <VersionRow
            key={version.modRevision}
            store={store}
            name={name}
            version={version}
            stamp={history.stamps[index]}
            newest={history.newest}
            isSelected={version.modRevision === selectedRevision}
            onChoose={onChoose}
          />
        ))}
      </ol>
      {history?.end === 'more' && (
        <button
          type="button"
          class="text"
          onClick={() => setVersionsMax(versionsMax + VERSIONS_PER_PAGE)}
        >
          {t('show older changes')}
        </button>
      )}
      {history?.end === 'compacted' && <p class="note">{t('Older changes are compacted.')}</p>}
      {history?.end === 'absent' &&
        (searchesDeletions ? (
          <p class="note">{t('No older changes were found.')}</p>
        ) : (
          <button type="button" class="text" onClick={() => setSearchesDeletions(true)}>
            {t('look for earlier deletions')}
          </button>
        ))}
    </section>
  );
}

interface RowProps extends Pick<Props, 'store' | 'name' | 'onChoose'> {
  readonly version: Version;
  readonly stamp: Stamp | undefined;
  /** The key with its value as the top of the list shows it, or null if it is deleted. */
  readonly newest: Pair | null;
  readonly isSelected: boolean;
}

function VersionRow({ store, name, version, stamp, newest, isSelected, onChoose }: RowProps) {
  const [error, setError] = useState<unknown>(null);
  const [isSaving, setIsSaving] = useState(false);
  const isNewest = version.modRevision === newest?.modRevision;
  const pair = isNewest ? newest : version.pair;
  // A deleted key would come back without its lease, so a session or a lock would never end.
  const canRestore = pair !== null && !isNewest && (newest !== null || pair.lease === NO_LEASE);
  const restore = async (etcd: Etcd): Promise<void> => {
    setIsSaving(true);
    setError(null);
    try {
      await writeBack(etcd, name, version, newest);
      showToast(
        t('restored the value of revision {revision}', { revision: String(version.modRevision) }),
      );
      onChoose(null);
    } catch (failure) {
      setError(failure);
    }
    setIsSaving(false);
    writeCount.value += 1;
  };
  const etcd = writer.value;
  return (
    <li aria-current={isSelected}>
      <div class="version">
        <div class="when">
          <TimeAndUser stamp={stamp} />
          <button
            type="button"
            class="text"
            disabled={pair === null}
            onClick={() => onChoose(isNewest ? null : version)}
          >
            {t('revision {revision}', { revision: String(version.modRevision) })}{' '}
            <small>{describeChange(version)}</small>
          </button>
        </div>
        {pair && <ShortValue store={store} pair={pair} revision={version.seenAt} />}
      </div>
      {isNewest && <span class="note">{t('current')}</span>}
      {canRestore && etcd !== null && (
        <button
          type="button"
          disabled={isSaving}
          // The rows move after a restore, so the second click of a double click would hit another version.
          onClick={({ detail: clicks }) => {
            if (clicks <= 1) void restore(etcd);
          }}
        >
          {t('restore')}
        </button>
      )}
      <ErrorNotice error={error} />
    </li>
  );
}

/** Writes the value of `version` as an edit would. Rejects if the key differs from `expected`. */
async function writeBack(
  etcd: Etcd,
  key: Bytes,
  version: Version,
  expected: Pair | null,
): Promise<void> {
  const value = await readValue(etcd, key, version.seenAt);
  if (value === null) throw new Error(t('Older changes are compacted.'));
  const isSaved = await etcd.put(key, value, expected);
  if (!isSaved) throw new Error(t('Not saved: the key was changed meanwhile.'));
}

function describeChange({ pair }: Version): string {
  if (pair === null) return t('deleted');
  return pair.version === 1 ? t('created') : t('changed');
}

/** Watches the key's deletions from revision `from`. This is costly for the server, so null turns it off. */
function useDeletions(
  store: KeyStore,
  key: Bytes,
  from: number | null,
  { pair }: KeyState,
): readonly number[] {
  const [deletions, setDeletions] = useState<readonly number[]>([]);
  useEffect(() => {
    if (from === null) return;
    const controller = new AbortController();
    const add = (more: readonly number[]): void =>
      setDeletions((previous) => [...new Set([...previous, ...more])]);
    // Errors are ignored: the polling of the key shows them.
    store.followDeletions(key, from, add, controller.signal).catch(() => undefined);
    return () => controller.abort();
  }, [from, pair?.createRevision]);
  return deletions;
}
