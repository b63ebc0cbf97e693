/** One key: its value, its lease and its history. They follow its changes. */
import { useEffect, useState } from 'preact/hooks';
import { shortKeyText, type Bytes } from '../../data/bytes.js';
import { hexId, type Etcd } from '../../data/etcd.js';
import { readHistory, type History, type Version } from '../../data/history.js';
import { newest, only, type KeyStore, type Pair } from '../../data/key-store.js';
import { changesMade, live, showKey, writer } from '../../state/data.js';
import { usePolled } from '../hooks.js';
import { Icon } from '../icon.js';
import { t } from '../translations.js';
import { DeleteKey } from './deletion.js';
import { Editor } from './editor.js';
import { LeaseTime } from './lists.js';
import { Trouble } from './login.js';
import { Value } from './value.js';

const VERSIONS_AT_ONCE = 10;

interface Props {
  readonly store: KeyStore;
  readonly name: Bytes;
}

/** The key at the revision at which its last change was noticed. */
interface Current {
  readonly revision: number;
  /** With its value; null: the key does not exist. */
  readonly pair: Pair | null;
  /** Since when the page has followed the key, if it was deleted meanwhile. */
  readonly deletedAfter: number | null;
}

export function KeyDetails({ store, name }: Props) {
  const { value: current, error } = usePolled<Current>(
    (known) => readCurrent(store, name, known),
    [store, changesMade.value],
  );
  const [chosen, setChosen] = useState<Version | null>(null);
  const [change, setChange] = useState<{ kind: 'edit' | 'delete'; seen: Pair } | null>(null);
  const [etcd, pair = null] = [writer.value, current?.pair];
  const end = (): void => setChange(null);
  if (etcd !== null && change?.kind === 'edit') {
    return <Editor etcd={etcd} name={name} seen={change.seen} current={pair} onEnd={end} />;
  }
  const old = chosen?.modRevision === pair?.modRevision ? null : chosen;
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
          <bdi>{shortKeyText(name, 1_000)}</bdi>
        </h2>
        {etcd !== null && pair !== null && old === null && (
          <span class="buttons">
            <button type="button" onClick={() => setChange({ kind: 'edit', seen: pair })}>
              {t('edit')}
            </button>
            <button type="button" onClick={() => setChange({ kind: 'delete', seen: pair })}>
              {t('delete')}
            </button>
          </span>
        )}
      </div>
      <Trouble error={error} />
      {old !== null ? (
        <OldValue
          key={old.modRevision}
          store={store}
          name={name}
          version={old}
          onEnd={() => setChosen(null)}
        />
      ) : pair === null ? (
        <p class="empty">
          {current === undefined ? t('loading …') : t('This key does not exist.')}
        </p>
      ) : (
        <>
          <Facts pair={pair} etcd={live.value?.store} />
          <Value name={name} value={pair.value} />
        </>
      )}
      {current && (
        <Versions store={store} name={name} current={current} chosen={old} onChoose={setChosen} />
      )}
      {etcd !== null && change?.kind === 'delete' && (
        <DeleteKey etcd={etcd} seen={change.seen} onEnd={end} />
      )}
    </>
  );
}

/** Reads the value only when the key has changed. */
async function readCurrent(
  store: KeyStore,
  key: Bytes,
  known: Current | undefined,
): Promise<Current> {
  const query = { ...only(key), limit: 1 };
  if (known !== undefined) {
    const [head] = (await newest(store, query)).pairs;
    if (head?.modRevision === known.pair?.modRevision) return known;
  }
  const {
    revision,
    pairs: [pair = null],
  } = await newest(store, { ...query, withValues: true });
  const wasDeleted = known?.pair && known.pair.createRevision !== pair?.createRevision;
  return {
    revision,
    pair,
    deletedAfter: known?.deletedAfter ?? (wasDeleted ? known.revision : null),
  };
}

function Facts({ pair, etcd }: { pair: Pair; etcd: Etcd | undefined }) {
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
      {pair.lease !== '0' && etcd && (
        <div>
          <dt>{t('lease {id}', { id: hexId(pair.lease) })}</dt>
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
  onEnd,
}: Props & { version: Version; onEnd: () => void }) {
  const query = { ...only(name), limit: 1, revision: version.seenAt, withValues: true } as const;
  const { value: found, error } = usePolled(() => store.range(query), [store], Infinity);
  const value = found?.pairs[0]?.value;
  return (
    <>
      <p class="notice">
        {t('This is the value of revision {revision}.', { revision: String(version.modRevision) })}
        <button type="button" class="text" onClick={onEnd}>
          {t('show the current value')}
        </button>
      </p>
      <Trouble error={error} />
      {value === undefined ? (
        <p class="empty">{found === null ? t('Older changes are compacted.') : t('loading …')}</p>
      ) : (
        <Value name={name} value={value} />
      )}
    </>
  );
}

interface VersionsProps extends Props {
  readonly current: Current;
  readonly chosen: Version | null;
  readonly onChoose: (version: Version) => void;
}

function Versions({ store, name, current, chosen, onChoose }: VersionsProps) {
  const [most, setMost] = useState(VERSIONS_AT_ONCE);
  const [looksBack, setLooksBack] = useState(false);
  const deletions = useDeletions(store, name, looksBack ? 1 : current.deletedAfter, current);
  const { value: history, error } = usePolled<History>(
    () => readHistory(store, name, { revision: current.revision, most, deletions }),
    [current, most, deletions],
    Infinity,
  );
  const shown = chosen?.modRevision ?? current.pair?.modRevision;
  return (
    <section class="history" aria-label={t('History')}>
      <h3>{t('History')}</h3>
      <Trouble error={error} />
      <ol>
        {history?.versions.map((version) => (
          <li key={version.modRevision}>
            <button
              type="button"
              disabled={version.pair === null}
              aria-pressed={version.modRevision === shown}
              onClick={() => onChoose(version)}
            >
              {t('revision {revision}', { revision: String(version.modRevision) })}{' '}
              <small>{changeText(version)}</small>
            </button>
          </li>
        ))}
      </ol>
      {history?.end === 'more' && (
        <button type="button" class="text" onClick={() => setMost(most + VERSIONS_AT_ONCE)}>
          {t('show older changes')}
        </button>
      )}
      {history?.end === 'compacted' && <p class="note">{t('Older changes are compacted.')}</p>}
      {history?.end === 'absent' &&
        (looksBack ? (
          <p class="note">{t('No older changes were found.')}</p>
        ) : (
          <button type="button" class="text" onClick={() => setLooksBack(true)}>
            {t('look for earlier deletions')}
          </button>
        ))}
    </section>
  );
}

function changeText({ pair }: Version): string {
  if (pair === null) return t('deleted');
  return pair.version === 1 ? t('created') : t('changed');
}

/** `from` null: none are needed. The cluster reads its history of all keys for this, so it is not the default. */
function useDeletions(
  store: KeyStore,
  key: Bytes,
  from: number | null,
  { pair }: Current,
): readonly number[] {
  const [deletions, setDeletions] = useState<readonly number[]>([]);
  useEffect(() => {
    if (from === null) return;
    const end = new AbortController();
    const add = (more: readonly number[]): void =>
      setDeletions((known) => [...new Set([...known, ...more])]);
    // The proxy ends a silent watch. Other errors also hit the requests for the key, which show them.
    store.followDeletions(key, from, add, end.signal).catch(() => undefined);
    return () => end.abort();
  }, [from, pair?.createRevision]);
  return deletions;
}
