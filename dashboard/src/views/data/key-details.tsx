/**
 * The right half of the data browser: the value, the lease and the history of the selected key. It polls the key, so
 * changes by other clients appear by themselves.
 */
import { useLayoutEffect, useState } from 'preact/hooks';
import { formatShortKey, TITLE_KEY_BYTES, type Bytes } from '../../data/bytes.js';
import type { Etcd } from '../../data/etcd.js';
import type { Version } from '../../data/history.js';
import {
  NO_LEASE,
  readLatest,
  readValue,
  singleKey,
  type KeyStore,
  type Pair,
} from '../../data/key-store.js';
import { writeCount, live, showKey, writer } from '../../state/data.js';
import { unsavedEdits } from '../../state/unsaved-edits.js';
import { language, t } from '../../texts/translations.js';
import { NO_REFRESH, usePolled } from '../widgets/hooks.js';
import { Icon } from '../widgets/icon.js';
import { DeleteKey } from './deletion.js';
import { Editor } from './editor.js';
import { deadlineOf, isDeadline } from '#core/api/reserved.js';
import { LeaseTime } from './lists.js';
import { isLock, LockQueue } from './locks.js';
import { ErrorNotice } from './login.js';
import { Value } from './value.js';
import { Versions, VersionsAfter, type KeyState } from './versions.js';

interface Props {
  readonly store: KeyStore;
  /** The key. Preact reserves the prop name `key`. */
  readonly name: Bytes;
}

export function KeyDetails({ store, name }: Props) {
  const writes = writeCount.value;
  const { value: polled, error } = usePolled<{ state: KeyState; writes: number }>(
    async (previous) => ({ state: await readCurrent(store, name, previous?.state), writes }),
    [store, writes],
  );
  const current = polled?.state;
  const [chosen, setChosen] = useState<Version | null>(null);

  // The version on which the unsaved edit builds. It changes if the user types on during a save.
  const edited = unsavedEdits.value.get(name)?.original;
  const [form, setForm] = useState<{ kind: 'edit' | 'delete'; original: Pair } | null>(
    edited ? { kind: 'edit', original: edited } : null,
  );
  useLayoutEffect(() => {
    if (edited) setForm({ kind: 'edit', original: edited });
  }, [edited]);

  const [etcd, pair = null] = [writer.value, current?.pair];
  const close = (): void => setForm(null);
  if (etcd !== null && form?.kind === 'edit') {
    const original = edited ?? form.original;
    // Just after a save, the last poll still has the version before it. That is no conflict.
    const isPollBehind =
      polled?.writes !== writes && (current?.revision ?? 0) < original.modRevision;
    const newest = isPollBehind ? original : pair;
    const otherWrites = current && (
      <VersionsAfter store={store} name={name} current={current} revision={original.modRevision} />
    );
    return (
      <Editor
        etcd={etcd}
        target={{ kind: 'existing', original, current: newest, otherWrites }}
        onClose={close}
      />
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
      {past === null && pair === null && error === null && (
        <p class="empty">
          {current === undefined ? t('loading …') : t('This key does not exist.')}
        </p>
      )}
      {past === null && pair !== null && (
        <>
          <Metadata pair={pair} etcd={live.value?.store} />
          {live.value && isLock(pair) && <LockQueue etcd={live.value.store} pair={pair} />}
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
  // A link can name any key, also one that is hidden from this user.
  if (pair === null) await live.value?.store.checkReadable(key);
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
                  date: new Date(deadlineOf(BigInt(pair.lease))).toLocaleString(language.value),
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
  const { value, error } = usePolled(
    () => readValue(store, name, version.seenAt),
    [store],
    NO_REFRESH,
  );
  return (
    <>
      <p class="notice">
        {t('This is the value of revision {revision}.', { revision: String(version.modRevision) })}
        <button type="button" class="text" onClick={onClose}>
          {t('show the current value')}
        </button>
      </p>
      <ErrorNotice error={error} />
      {value === undefined || value === null ? (
        <p class="empty">{value === null ? t('Older changes are compacted.') : t('loading …')}</p>
      ) : (
        <Value name={name} value={value} />
      )}
    </>
  );
}
