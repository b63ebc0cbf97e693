/** The history of the selected key: who changed what and when, and a way back to each version. */
import { useState } from 'preact/hooks';
import type { Bytes } from '../../data/bytes.js';
import type { Etcd, Stamp } from '../../data/etcd.js';
import { readHistory, type History, type Version } from '../../data/history.js';
import { NO_LEASE, readValue, type KeyStore, type Pair } from '../../data/key-store.js';
import { live, writeCount, writer } from '../../state/data.js';
import { NO_REFRESH, useReading, type Attempt } from '../../state/reading.js';
import { showToast } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { ValueChange, type ValueReader } from './difference.js';
import { LifetimeWarning } from './lifetime.js';
import { ErrorNotice } from './login.js';
import { Shown, ShownBriefly } from './shown.js';
import { readStamps, TimeAndUser } from './stamps.js';

const VERSIONS_PER_PAGE = 10;
const FIRST_REVISION = 1;
const NO_DELETIONS: readonly number[] = [];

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

interface Row {
  readonly version: Version;
  readonly stamp: Stamp | undefined;
  readonly read: ValueReader;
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
  const reading = useHistory(store, name, {
    current,
    versionsMax,
    deletions: deletions.value?.revisions,
  });
  const readOnlyReason = live.value?.dataReadOnlyReason ?? null;
  const selectedRevision = chosen?.modRevision ?? current.pair?.modRevision;
  return (
    <section class="history" aria-label={t('History')}>
      <h3>{t('History')}</h3>
      {readOnlyReason !== null && <p class="note">{readOnlyReason}</p>}
      <Shown reading={reading}>
        {({ rows, shownMax, newest, end }) => (
          <>
            {writer.value && (
              <LifetimeWarning
                etcd={writer.value}
                earlier={rows.slice(0, shownMax).map(({ version }) => version.pair)}
                current={newest}
              />
            )}
            <ol>
              {rows.slice(0, shownMax).map((row, index) => (
                <VersionRow
                  key={row.version.modRevision}
                  {...row}
                  name={name}
                  readBefore={rows[index + 1]?.read}
                  newest={newest}
                  isSelected={row.version.modRevision === selectedRevision}
                  onChoose={onChoose}
                />
              ))}
            </ol>
            {end === 'more' && (
              <button
                type="button"
                class="text"
                onClick={() => setVersionsMax(versionsMax + VERSIONS_PER_PAGE)}
              >
                {t('show older changes')}
              </button>
            )}
            {end === 'compacted' && <p class="note">{t('Older changes are compacted.')}</p>}
            {end === 'absent' &&
              (searchesDeletions ? (
                <p class="note">
                  <ShownBriefly reading={deletions}>
                    {({ searchedFrom }) =>
                      t(
                        searchedFrom === FIRST_REVISION
                          ? 'No older changes were found.'
                          : 'searching …',
                      )
                    }
                  </ShownBriefly>
                </p>
              ) : (
                <button type="button" class="text" onClick={() => setSearchesDeletions(true)}>
                  {t('look for earlier deletions')}
                </button>
              ))}
          </>
        )}
      </Shown>
    </section>
  );
}

/** Who has written what after `revision`. The editor shows this in a conflict. */
export function VersionsAfter({
  store,
  name,
  current,
  revision,
}: Pick<Props, 'store' | 'name' | 'current'> & { revision: number }) {
  const wasDeleted = current.pair === null || current.pair.createRevision > revision;
  const deletions = useDeletions(store, name, wasDeleted ? revision : null, current);
  const query = { current, versionsMax: VERSIONS_PER_PAGE, deletions: deletions.value?.revisions };
  const reading = useHistory(store, name, query);
  const newer = reading.value?.rows.filter(({ version }) => version.modRevision > revision) ?? [];
  return (
    <section class="history" aria-label={t('History')} tabIndex={0}>
      <Shown reading={reading}>
        {({ rows }) => (
          <ol>
            {newer.slice(0, VERSIONS_PER_PAGE).map(({ version, stamp, read }, index) => (
              <li key={version.modRevision}>
                <div class="when">
                  <TimeAndUser stamp={stamp} />
                  <small>{describeChange(version)}</small>
                </div>
                {version.pair && (
                  <ValueChange readBefore={rows[index + 1]?.read} readAfter={read} />
                )}
              </li>
            ))}
          </ol>
        )}
      </Shown>
      {newer.length > VERSIONS_PER_PAGE && (
        <p class="note">{t('For older changes, use relevo history.')}</p>
      )}
    </section>
  );
}

interface LoadedHistory extends Pick<History, 'end'> {
  /** Newest first. There may be one more than `shownMax`, because each row is compared with the next. */
  readonly rows: readonly Row[];
  readonly shownMax: number;
  readonly newest: Pair | null;
}

function useHistory(
  store: KeyStore,
  key: Bytes,
  {
    current,
    versionsMax,
    deletions = NO_DELETIONS,
  }: { current: KeyState; versionsMax: number; deletions: readonly number[] | undefined },
) {
  const load = async ({ last: known }: Attempt<LoadedHistory>): Promise<LoadedHistory> => {
    const { revision, pair: newest } = current;
    const query = { revision, versionsMax: versionsMax + 1, deletions };
    const { versions, end } = await readHistory(store, key, query);
    const changes = versions.map(({ modRevision }) => ({ revision: modRevision, keys: [key] }));
    const stamps = await readStamps(changes);

    const rows = versions.map((version, index) => {
      const same = known?.rows.find((row) => row.version.modRevision === version.modRevision);
      const read = same?.read ?? createReader(store, key, version, newest);
      return { version, stamp: stamps[index], read };
    });
    return { rows, shownMax: versionsMax, newest, end: rows.length > versionsMax ? 'more' : end };
  };
  const reading = useReading(
    { subject: [key], extent: [current, versionsMax, deletions], everyMs: NO_REFRESH },
    load,
  );
  // The key has changed since this history was read, so its first row is not the current version.
  const isBehind =
    reading.state === 'current' && reading.value.newest?.modRevision !== current.pair?.modRevision;
  return isBehind ? ({ ...reading, state: 'superseded' } as const) : reading;
}

/** Two rows need each value, so the reader requests it only once, unless that request fails. */
function createReader(
  store: KeyStore,
  key: Bytes,
  version: Version,
  newest: Pair | null,
): ValueReader {
  if (version.modRevision === newest?.modRevision) return () => Promise.resolve(newest.value);
  let request: Promise<Bytes | null> | undefined;
  return () => {
    request ??= readValue(store, key, version.seenAt).catch((error: unknown) => {
      request = undefined;
      throw error;
    });
    return request;
  };
}

interface RowProps extends Row, Pick<Props, 'name' | 'onChoose'> {
  readonly readBefore: ValueReader | undefined;
  /** The key with its value as the top of the list shows it, or null if it is deleted. */
  readonly newest: Pair | null;
  readonly isSelected: boolean;
}

function VersionRow(props: RowProps) {
  const { name, version, stamp, read, readBefore, newest, isSelected, onChoose } = props;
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
      {pair && <ValueChange readBefore={readBefore} readAfter={read} />}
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
  const saved = await etcd.put(key, value, expected);
  if (saved === null) throw new Error(t('Not saved: the key was changed meanwhile.'));
}

function describeChange({ pair }: Version): string {
  if (pair === null) return t('deleted');
  return pair.version === 1 ? t('created') : t('changed');
}

interface Deletions {
  readonly revisions: readonly number[];
  /** The revision from which the search is complete, or null. */
  readonly searchedFrom: number | null;
}

/** Watches the key's deletions from revision `from`. This is costly for the server, so null turns it off. */
function useDeletions(store: KeyStore, key: Bytes, from: number | null, { pair }: KeyState) {
  const load = async ({ last, signal, report }: Attempt<Deletions>): Promise<Deletions> => {
    let revisions = last?.revisions ?? NO_DELETIONS;
    const add = (more: readonly number[]): void => {
      revisions = [...new Set([...revisions, ...more])];
      report({ revisions, searchedFrom: null });
    };
    if (from !== null) await store.followDeletions(key, from, add, signal);
    return { revisions, searchedFrom: from };
  };
  return useReading(
    { subject: [key], extent: [from, pair?.createRevision], everyMs: NO_REFRESH },
    load,
  );
}
