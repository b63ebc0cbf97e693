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
import { live, mayWrite, showKey, writer } from '../../state/data.js';
import { NO_REFRESH, useReading } from '../../state/reading.js';
import { unsavedEdits } from '../../state/unsaved-edits.js';
import { language, t } from '../../texts/translations.js';
import { Icon } from '../widgets/icon.js';
import { DeleteKey } from './deletion.js';
import { Editor } from './editor.js';
import { deadlineOf, isDeadline } from '#core/api/reserved.js';
import { LeaseTime } from './lists.js';
import { isLock, LockQueue } from './locks.js';
import { ReadOnlyNote } from './login.js';
import { Shown } from './shown.js';
import { Value } from './value.js';
import { Versions, VersionsAfter, type KeyState } from './versions.js';

interface Props {
  readonly store: KeyStore;
  /** The key. Preact reserves the prop name `key`. */
  readonly name: Bytes;
}

export function KeyDetails({ store, name }: Props) {
  const reading = useReading<KeyState>({ subject: [name] }, ({ last }) =>
    readCurrent(store, name, last),
  );
  const current = reading.value;
  const isSuperseded = reading.state === 'superseded';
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
    // Just after a save, the last poll still has the version before it. That is no conflict, and neither is no answer.
    const isPollBehind =
      current === undefined || (isSuperseded && current.revision < original.modRevision);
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
  const isWritable = mayWrite(singleKey(name));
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
        {etcd !== null && isWritable && pair !== null && past === null && !isSuperseded && (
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
      {!isWritable && <ReadOnlyNote />}
      <Shown reading={reading}>
        {(state) => (
          <>
            {past === null ? (
              <NewestValue pair={pair} isSuperseded={isSuperseded} />
            ) : (
              <OldValue store={store} name={name} version={past} onClose={() => setChosen(null)} />
            )}
            <Versions
              store={store}
              name={name}
              current={state}
              chosen={past}
              onChoose={setChosen}
            />
          </>
        )}
      </Shown>
      {etcd !== null && form?.kind === 'delete' && (
        <DeleteKey etcd={etcd} original={form.original} current={pair} onClose={close} />
      )}
    </>
  );
}

/** After a write of this page, the value that was read before it is wrong, so it is not even shown as old. */
function NewestValue({ pair, isSuperseded }: { pair: Pair | null; isSuperseded: boolean }) {
  if (isSuperseded) return <p class="empty">{t('loading …')}</p>;
  if (pair === null) return <p class="empty">{t('This key does not exist.')}</p>;
  return (
    <>
      <Metadata pair={pair} etcd={live.value?.store} />
      {live.value && isLock(pair) && <LockQueue etcd={live.value.store} pair={pair} />}
      <Value name={pair.key} value={pair.value} />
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
            <LeaseTime etcd={etcd} id={pair.lease} everyMs={1_000} />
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
  const reading = useReading({ subject: [name, version.modRevision], everyMs: NO_REFRESH }, () =>
    readValue(store, name, version.seenAt),
  );
  return (
    <>
      <p class="notice">
        {t('This is the value of revision {revision}.', { revision: String(version.modRevision) })}
        <button type="button" class="text" onClick={onClose}>
          {t('show the current value')}
        </button>
      </p>
      <Shown reading={reading}>
        {(value) =>
          value === null ? (
            <p class="empty">{t('Older changes are compacted.')}</p>
          ) : (
            <Value name={name} value={value} />
          )
        }
      </Shown>
    </>
  );
}
