/**
 * The right half of the data browser: the value, the lease and the history of the selected key. It polls the key, so
 * changes by other clients appear by themselves.
 */
import { useEffect, useState } from 'preact/hooks';
import { formatShortKey, TITLE_KEY_BYTES, type Bytes } from '../../data/bytes.js';
import type { Etcd } from '../../data/etcd.js';
import { readHistory, type History, type Version } from '../../data/history.js';
import { NO_LEASE, readLatest, singleKey, type KeyStore, type Pair } from '../../data/key-store.js';
import { writeCount, live, showKey, writer } from '../../state/data.js';
import { t } from '../../texts/translations.js';
import { NO_REFRESH, usePolled } from '../widgets/hooks.js';
import { Icon } from '../widgets/icon.js';
import { DeleteKey } from './deletion.js';
import { Editor } from './editor.js';
import { deadlineOf, isDeadline } from '#core/api/reserved.js';
import { LeaseTime } from './lists.js';
import { ErrorNotice } from './login.js';
import { Value } from './value.js';

const VERSIONS_PER_PAGE = 10;
const FIRST_REVISION = 1;

interface Props {
  readonly store: KeyStore;
  /** The key. Preact reserves the prop name `key`. */
  readonly name: Bytes;
}

/** The key's state at `revision`: the store's revision when the key was last loaded. */
interface KeyState {
  readonly revision: number;
  /** The key with its value, or null if it does not exist. */
  readonly pair: Pair | null;
  /** If the key was deleted while it was open, this is a revision before that deletion. */
  readonly deletedAfter: number | null;
}

export function KeyDetails({ store, name }: Props) {
  const { value: current, error } = usePolled<KeyState>(
    (previous) => readCurrent(store, name, previous),
    [store, writeCount.value],
  );
  const [chosen, setChosen] = useState<Version | null>(null);
  const [form, setForm] = useState<{ kind: 'edit' | 'delete'; original: Pair } | null>(null);
  const [etcd, pair = null] = [writer.value, current?.pair];
  const close = (): void => setForm(null);
  if (etcd !== null && form?.kind === 'edit') {
    return (
      <Editor etcd={etcd} name={name} original={form.original} current={pair} onClose={close} />
    );
  }
  const past = chosen?.modRevision === pair?.modRevision ? null : chosen;
  return (
    <>
      <div class="toolbar">
        <button
          type="button"
          class="to-list"
          aria-label={t('back to the list')}
          onClick={() => showKey(null)}
        >
          <Icon name="left" />
        </button>
        <h2 class="key-name">
          <bdi>{formatShortKey(name, TITLE_KEY_BYTES)}</bdi>
        </h2>
        {etcd !== null && pair !== null && past === null && (
          <span class="buttons">
            <button type="button" onClick={() => setForm({ kind: 'edit', original: pair })}>
              {t('edit')}
            </button>
            <button type="button" onClick={() => setForm({ kind: 'delete', original: pair })}>
              {t('delete')}
            </button>
          </span>
        )}
      </div>
      <ErrorNotice error={error} />
      {past !== null && (
        <OldValue
          key={past.modRevision}
          store={store}
          name={name}
          version={past}
          onClose={() => setChosen(null)}
        />
      )}
      {past === null && pair === null && (
        <p class="empty">
          {current === undefined ? t('loading …') : t('This key does not exist.')}
        </p>
      )}
      {past === null && pair !== null && (
        <>
          <Metadata pair={pair} etcd={live.value?.store} />
          <Value name={name} value={pair.value} />
        </>
      )}
      {current && (
        <Versions store={store} name={name} current={current} chosen={past} onChoose={setChosen} />
      )}
      {etcd !== null && form?.kind === 'delete' && (
        <DeleteKey etcd={etcd} original={form.original} onClose={close} />
      )}
    </>
  );
}

/** Reads the value only when the key has changed. */
async function readCurrent(
  store: KeyStore,
  key: Bytes,
  previous: KeyState | undefined,
): Promise<KeyState> {
  const query = { ...singleKey(key), limit: 1 };
  if (previous !== undefined) {
    const [metadata] = (await readLatest(store, query)).pairs;
    if (metadata?.modRevision === previous.pair?.modRevision) return previous;
  }
  const {
    revision,
    pairs: [pair = null],
  } = await readLatest(store, { ...query, withValues: true });
  const wasDeleted = previous?.pair && previous.pair.createRevision !== pair?.createRevision;
  return {
    revision,
    pair,
    deletedAfter: previous?.deletedAfter ?? (wasDeleted ? previous.revision : null),
  };
}

function Metadata({ pair, etcd }: { pair: Pair; etcd: Etcd | undefined }) {
  const facts = [
    [t('version'), pair.version],
    [t('changed at revision'), pair.modRevision],
    [t('created at revision'), pair.createRevision],
  ] as const;
  return (
    <dl class="facts">
      {facts.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
      {pair.lease !== NO_LEASE && etcd && (
        <div>
          <dt>
            {isDeadline(BigInt(pair.lease))
              ? t('expires {date}', {
                  date: new Date(deadlineOf(BigInt(pair.lease))).toLocaleString(),
                })
              : t('lease {id}', { id: pair.lease })}
          </dt>
          <dd>
            <LeaseTime key={pair.lease} etcd={etcd} id={pair.lease} everyMs={1_000} />
          </dd>
        </div>
      )}
    </dl>
  );
}

function OldValue({
  store,
  name,
  version,
  onClose,
}: Props & { version: Version; onClose: () => void }) {
  const query = {
    ...singleKey(name),
    limit: 1,
    revision: version.seenAt,
    withValues: true,
  } as const;
  const { value: found, error } = usePolled(() => store.range(query), [store], NO_REFRESH);
  const value = found?.pairs[0]?.value;
  return (
    <>
      <p class="notice">
        {t('This is the value of revision {revision}.', { revision: String(version.modRevision) })}
        <button type="button" class="text" onClick={onClose}>
          {t('show the current value')}
        </button>
      </p>
      <ErrorNotice error={error} />
      {value === undefined ? (
        <p class="empty">{found === null ? t('Older changes are compacted.') : t('loading …')}</p>
      ) : (
        <Value name={name} value={value} />
      )}
    </>
  );
}

interface VersionsProps extends Props {
  readonly current: KeyState;
  readonly chosen: Version | null;
  readonly onChoose: (version: Version) => void;
}

function Versions({ store, name, current, chosen, onChoose }: VersionsProps) {
  const [versionsMax, setVersionsMax] = useState(VERSIONS_PER_PAGE);
  const [searchesDeletions, setSearchesDeletions] = useState(false);
  const deletions = useDeletions(
    store,
    name,
    searchesDeletions ? FIRST_REVISION : current.deletedAfter,
    current,
  );
  const { value: history, error } = usePolled<History>(
    () => readHistory(store, name, { revision: current.revision, versionsMax, deletions }),
    [current, versionsMax, deletions],
    NO_REFRESH,
  );
  const selectedRevision = chosen?.modRevision ?? current.pair?.modRevision;
  return (
    <section class="history" aria-label={t('History')}>
      <h3>{t('History')}</h3>
      <ErrorNotice error={error} />
      <ol>
        {history?.versions.map((version) => (
          <li key={version.modRevision}>
            <button
              type="button"
              disabled={version.pair === null}
              aria-pressed={version.modRevision === selectedRevision}
              onClick={() => onChoose(version)}
            >
              {t('revision {revision}', { revision: String(version.modRevision) })}{' '}
              <small>{describeChange(version)}</small>
            </button>
          </li>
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
    // Errors are ignored: the proxy ends an idle watch, and the polling of the key shows any other failure.
    store.followDeletions(key, from, add, controller.signal).catch(() => undefined);
    return () => controller.abort();
  }, [from, pair?.createRevision]);
  return deletions;
}
