/** The tab with the recent changes of a prefix. It polls for new ones. */
import { useEffect, useState } from 'preact/hooks';
import { formatKey, formatShortKey, parseKey, type Bytes } from '../../data/bytes.js';
import { ACTIONS, undoCommand, type RevisionSummary } from '../../data/changes.js';
import { isDenied, type Etcd, type Stamp } from '../../data/etcd.js';
import {
  needsWiderWindow,
  NOTHING_READ,
  pollChanges,
  REVISIONS_MAX,
  type Replay,
} from '../../data/replay.js';
import { showKey } from '../../state/data.js';
import { t } from '../../texts/translations.js';
import { formatKeyCount } from '../formats.js';
import { NO_REFRESH, usePolled } from '../widgets/hooks.js';
import { LoginGate } from './login.js';
import { readStamps, TimeAndUser } from './stamps.js';

const TYPING_MS = 250;
const POLL_MS = 1_000;
const RETRY_MS = 3_000;

export function Changes({ etcd }: { etcd: Etcd }) {
  // Errors are ignored here, because the list meets them too, and shows them.
  const { value: prefixes } = usePolled(
    () => etcd.readablePrefixes().catch(() => []),
    [etcd],
    NO_REFRESH,
  );
  const [typed, setInput] = useState<string | null>(null);
  const input = typed ?? formatKey(prefixes?.[0] ?? '');
  return (
    <section class="card changes" aria-label={t('Changes')}>
      <div class="toolbar">
        <input
          type="search"
          aria-label={t('prefix')}
          placeholder={t('prefix')}
          value={input}
          onInput={(event) => setInput(event.currentTarget.value)}
        />
      </div>
      {prefixes && <ChangeList key={input} etcd={etcd} prefix={parseKey(input)} />}
    </section>
  );
}

function ChangeList({ etcd, prefix }: { etcd: Etcd; prefix: Bytes }) {
  const { replay, error } = useReplay(etcd, prefix);
  // This asks for the time and user of each row once.
  const { value: rows = [] } = usePolled<readonly (RevisionSummary & Stamp)[]>(
    async (known = []) => {
      const newest = [...(replay?.summaries ?? [])].reverse();
      const missing = newest.filter(
        ({ revision }) => !known.some((row) => row.revision === revision),
      );
      const stamps = [...known, ...(await readStamps(missing))];
      return newest.map((each) => ({
        ...stamps.find(({ revision }) => revision === each.revision),
        ...each,
      }));
    },
    [replay],
    NO_REFRESH,
  );
  const compacted = replay?.compacted ?? 0;
  return (
    <LoginGate error={isDenied(error) && prefix === '' ? null : error}>
      {error === null && <p class="summary">{describeReach(replay)}</p>}
      {isDenied(error) && <ReadablePrefixes etcd={etcd} />}
      <div class="scroll">
        {rows.map((row) => (
          <Row
            key={row.revision}
            row={row}
            command={row.revision > compacted && undoCommand(row.revision, prefix)}
          />
        ))}
      </div>
    </LoginGate>
  );
}

function ReadablePrefixes({ etcd }: { etcd: Etcd }) {
  const { value: prefixes = [] } = usePolled(() => etcd.readablePrefixes(), [etcd], NO_REFRESH);
  return (
    <p class="summary">
      {t('Enter a prefix that you may read.')}{' '}
      <code>{prefixes.map((prefix) => formatShortKey(prefix)).join(', ')}</code>
    </p>
  );
}

function describeReach(replay: Replay | null): string {
  if (replay === null || needsWiderWindow(replay)) return t('searching …');
  const { from, compacted, summaries } = replay;
  if (summaries.length === REVISIONS_MAX) return t('For older changes, use relevo history.');
  const found = t('Changes from revision {revision} on: {count}.', {
    revision: String(compacted || from),
    count: summaries.length,
  });
  return compacted === 0 ? found : `${found} ${t('Older changes are compacted.')}`;
}

/** Polls the changes of the prefix while the tab is visible. */
function useReplay(etcd: Etcd, prefix: Bytes) {
  const [replay, setReplay] = useState<Replay | null>(null);
  const [error, setError] = useState<Error | null>(null);
  useEffect(() => {
    const stop = new AbortController();
    let known = NOTHING_READ;
    let isRelevo: boolean | undefined;
    const poll = async (): Promise<void> => {
      if (document.hidden) return;
      const { revision: newest } = await etcd.count(prefix);
      isRelevo ??= (await readStamps([{ revision: newest, keys: [] }])).length > 0;
      known = await pollChanges(known, {
        watch: (from, signal) => etcd.watchPrefix(prefix, from, signal),
        newest,
        reportsProgress: isRelevo,
        onWindow: setReplay,
        signal: stop.signal,
      });
      setReplay(known);
      setError(null);
    };
    const start = (): void => {
      if (stop.signal.aborted) return;
      poll().then(
        () => setTimeout(start, POLL_MS),
        (failure: unknown) => {
          if (!stop.signal.aborted) setError(failure as Error);
          setTimeout(start, RETRY_MS);
        },
      );
    };
    setTimeout(start, TYPING_MS);
    return () => stop.abort();
  }, [etcd, prefix]);
  return { replay, error };
}

function Row({ row, command }: { row: RevisionSummary & Stamp; command: string | false }) {
  const { revision, counts, keys } = row;
  return (
    <div class="record">
      <div class="when">
        <b>{t('revision {revision}', { revision: String(revision) })}</b>
        <TimeAndUser stamp={row} />
      </div>
      <div class="what">
        {ACTIONS.filter((action) => counts[action] > 0).map((action) => (
          <span key={action} class={action === 'deleted' ? 'ill' : ''}>
            {t(`{keys} ${action}`, { keys: formatKeyCount(counts[action]) })}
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
    </div>
  );
}
