/** The tab with the recent changes of a prefix. It polls for new ones. */
import { useMemo } from 'preact/hooks';
import { formatKey, formatShortKey, parseKey, type Bytes } from '../../data/bytes.js';
import {
  ACTIONS,
  findUndoable,
  hasExpired,
  undoCommand,
  type RevisionSummary,
} from '../../data/changes.js';
import { isDenied, type Etcd, type Stamp } from '../../data/etcd.js';
import {
  needsWiderWindow,
  NOTHING_READ,
  pollChanges,
  REVISIONS_MAX,
  type Replay,
} from '../../data/replay.js';
import { showKey } from '../../state/data.js';
import { NO_REFRESH, useReading, type Attempt } from '../../state/reading.js';
import { keptForViewer } from '../../state/viewer.js';
import { t } from '../../texts/translations.js';
import { formatKeyCount } from '../formats.js';
import { LoginGate } from './login.js';
import { Shown } from './shown.js';
import { readStamps, TimeAndUser } from './stamps.js';

const TYPING_MS = 250;
const ONCE = { subject: [], everyMs: NO_REFRESH };

const typedPrefix = keptForViewer<string | null>(null);

export function Changes({ etcd }: { etcd: Etcd }) {
  // Errors are ignored here, because the list meets them too, and shows them.
  const { value: prefixes } = useReading(ONCE, () => etcd.readablePrefixes().catch(() => []));
  const input = typedPrefix.value ?? formatKey(prefixes?.[0] ?? '');
  return (
    <section class="card changes" aria-label={t('Changes')}>
      <div class="toolbar">
        <input
          type="search"
          aria-label={t('prefix')}
          placeholder={t('prefix')}
          value={input}
          onInput={(event) => (typedPrefix.value = event.currentTarget.value)}
        />
      </div>
      {prefixes ? (
        <ChangeList etcd={etcd} prefix={parseKey(input)} />
      ) : (
        <p class="empty">{t('loading …')}</p>
      )}
    </section>
  );
}

function ChangeList({ etcd, prefix }: { etcd: Etcd; prefix: Bytes }) {
  const changes = useReading<PolledChanges>({ subject: [prefix] }, (attempt) =>
    readChanges(etcd, prefix, attempt),
  );
  const { error } = changes;
  const summaries = changes.value?.replay.summaries ?? [];
  const undoable = useMemo(() => findUndoable(summaries), [changes.value?.replay]);
  // This asks for the time and user of each row once.
  const { value: stamps = [] } = useReading<readonly Stamp[]>(
    { subject: [prefix], extent: [changes.value?.replay], everyMs: NO_REFRESH },
    async ({ last = [] }) => {
      const known = last.filter((stamp) => findRevision(summaries, stamp.revision));
      const missing = summaries.filter(({ revision }) => !findRevision(known, revision));
      return [...known, ...(await readStamps(missing))];
    },
  );
  if (isDenied(error) && prefix === '') return <ReadablePrefixes etcd={etcd} />;
  return (
    <LoginGate error={error}>
      <Shown reading={changes}>
        {({ replay }) => (
          <>
            <p class="summary">{describeReach(replay)}</p>
            <div class="scroll">
              {summaries.toReversed().map((row) => (
                <Row
                  key={row.revision}
                  row={{ ...findRevision(stamps, row.revision), ...row }}
                  command={
                    row.revision > replay.compacted &&
                    undoable.has(row.revision) &&
                    undoCommand(row.revision, prefix)
                  }
                />
              ))}
            </div>
          </>
        )}
      </Shown>
      {isDenied(error) && <ReadablePrefixes etcd={etcd} />}
    </LoginGate>
  );
}

const findRevision = <Item extends Stamp>(
  items: readonly Item[],
  wanted: number,
): Item | undefined => items.find(({ revision }) => revision === wanted);

function ReadablePrefixes({ etcd }: { etcd: Etcd }) {
  const { value: prefixes = [] } = useReading(ONCE, () => etcd.readablePrefixes());
  return (
    <p class="summary">
      {t('Enter a prefix that you may read.')}{' '}
      <code>{prefixes.map((prefix) => formatShortKey(prefix)).join(', ')}</code>
    </p>
  );
}

function describeReach(replay: Replay): string {
  if (needsWiderWindow(replay)) return t('searching …');
  const { from, compacted, summaries } = replay;
  if (summaries.length === REVISIONS_MAX) return t('For older changes, use relevo history.');
  const found = t('Changes from revision {revision} on: {count}.', {
    revision: String(compacted || from),
    count: summaries.length,
  });
  return compacted === 0 ? found : `${found} ${t('Older changes are compacted.')}`;
}

interface PolledChanges {
  readonly replay: Replay;
  /** The result of the last whole poll, from which the next one continues. */
  readonly known: typeof NOTHING_READ;
  readonly isRelevo: boolean;
}

async function readChanges(
  etcd: Etcd,
  prefix: Bytes,
  { last, signal, report }: Attempt<PolledChanges>,
): Promise<PolledChanges> {
  if (last === undefined) await new Promise((resolve) => setTimeout(resolve, TYPING_MS));
  signal.throwIfAborted();

  const { revision: newest } = await etcd.count(prefix);
  const isRelevo =
    last?.isRelevo ?? (await readStamps([{ revision: newest, keys: [] }])).length > 0;
  const known = last?.known ?? NOTHING_READ;
  const replay = await pollChanges(known, {
    watch: (from, stop) => etcd.watchPrefix(prefix, from, stop),
    newest,
    reportsProgress: isRelevo,
    onWindow: (partial) => report({ replay: partial, known, isRelevo }),
    signal,
  });
  return { replay, known: replay, isRelevo };
}

function Row({ row, command }: { row: RevisionSummary & Stamp; command: string | false }) {
  const { revision, counts, keys, hasLease } = row;
  const isExpiry = hasExpired(row.deadlineMs, row.time);
  return (
    <div class="record">
      <div class="when">
        <b>{t('revision {revision}', { revision: String(revision) })}</b>
        <TimeAndUser stamp={row} />
      </div>
      <div class="what">
        {ACTIONS.filter((action) => counts[action] > 0).map((action) => (
          <span key={action} class={action === 'deleted' ? 'ill' : ''}>
            {t(`{keys} ${action === 'deleted' && isExpiry ? 'expired' : action}`, {
              keys: formatKeyCount(counts[action]),
            })}
          </span>
        ))}
        {keys.map((key) => (
          <button key={key} type="button" class="text mono" onClick={() => showKey(key)}>
            <bdi>{formatShortKey(key)}</bdi>
          </button>
        ))}
        {counts.created + counts.changed + counts.deleted > keys.length && '…'}
      </div>
      {command !== false && (
        <span>
          <span class="note">{t('to undo:')}</span> <code class="mono">{command}</code>
        </span>
      )}
      {hasLease && counts.deleted > 0 && (
        <span class="note">
          {t(
            'Undo leaves out keys with a lease or a time to live. Open such a key to see its history.',
          )}
        </span>
      )}
    </div>
  );
}
