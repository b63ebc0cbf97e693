/** The history of the selected key: who changed what and when, and a way back to each version. */
import { useState } from 'preact/hooks';
import type { Bytes } from '../../data/bytes.js';
import { readHistory, type History, type Version } from '../../data/history.js';
import { readValue, singleKey, type KeyStore, type Pair } from '../../data/key-store.js';
import { live, writer } from '../../state/data.js';
import { NO_REFRESH, useReading, type Attempt } from '../../state/reading.js';
import { t } from '../../texts/translations.js';
import type { ValueReader } from './difference.js';
import { LifetimeWarning } from './lifetime.js';
import { Shown, ShownBriefly } from './shown.js';
import { readStamps, TimeAndUser } from './stamps.js';
import { describeChange, VersionChange, VersionRow, type Row } from './version-row.js';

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
            {writer.value && newest !== null && (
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
                  row={row}
                  name={name}
                  before={rows[index + 1]}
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
                  <ShownBriefly reading={deletions}>{describeSearch}</ShownBriefly>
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
            {newer.slice(0, VERSIONS_PER_PAGE).map((row, index) => (
              <li key={row.version.modRevision}>
                <div class="when">
                  <TimeAndUser stamp={row.stamp} />
                  <small>{describeChange(row, rows[index + 1])}</small>
                </div>
                <VersionChange row={row} before={rows[index + 1]} />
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

interface Deletions {
  readonly revisions: readonly number[];
  /** The revision from which the search is complete, or null. */
  readonly searchedFrom: number | null;
  /** Whether a search from the first revision has met a compaction, which hides the deletions before it. */
  readonly isCompacted?: boolean;
}

function describeSearch({ searchedFrom, isCompacted = false }: Deletions): string {
  if (searchedFrom !== FIRST_REVISION) return t('searching …');
  return t(
    isCompacted
      ? 'The older history is compacted, so earlier changes of this key are unknown.'
      : 'No older changes were found.',
  );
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
    const isCompacted =
      from === FIRST_REVISION &&
      (await store.range({ ...singleKey(key), limit: 1, revision: from })) === null;
    return { revisions, searchedFrom: from, isCompacted };
  };
  return useReading(
    { subject: [key], extent: [from, pair?.createRevision], everyMs: NO_REFRESH },
    load,
  );
}
