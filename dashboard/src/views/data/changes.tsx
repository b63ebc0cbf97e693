/** The tab with the recent changes of a prefix. A watch replays them, and then adds the new ones. */
import { useEffect, useState } from 'preact/hooks';
import { formatShortKey, parseKey, type Bytes } from '../../data/bytes.js';
import { ACTIONS, addEvents, undoCommand, type RevisionSummary } from '../../data/changes.js';
import type { Etcd, Stamp } from '../../data/etcd.js';
import { Refusal } from '../../sources/proxy-api.js';
import { showKey } from '../../state/data.js';
import { isOverEtcd } from '../../state/store.js';
import { language, t } from '../../texts/translations.js';
import { formatKeyCount } from '../formats.js';
import { usePolled } from '../widgets/hooks.js';
import { EscapedText } from './lists.js';
import { LoginGate } from './login.js';

const ROWS_MAX = 100;
/** A replay transfers the values too, so it covers only this many revisions until the user asks for more. */
const FIRST_SPAN = 200;
const SPAN_GROWTH = 10;
const TYPING_MS = 250;
const DRAW_MS = 250;
const RETRY_MS = 3_000;

export function Changes({ etcd }: { etcd: Etcd }) {
  const [input, setInput] = useState('');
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
      <ChangeList key={input} etcd={etcd} prefix={parseKey(input)} />
    </section>
  );
}

function ChangeList({ etcd, prefix }: { etcd: Etcd; prefix: Bytes }) {
  const [span, setSpan] = useState(FIRST_SPAN);
  const { replay, error } = useReplay(etcd, prefix, span);
  // Polling draws a busy prefix only a few times a second. It asks for the time and user of each row once.
  const { value: rows = [] } = usePolled<readonly (RevisionSummary & Stamp)[]>(
    async (known = []) => {
      const newest = [...(replay?.summaries ?? [])].reverse();
      const missing = newest.filter(
        ({ revision }) => !known.some((row) => row.revision === revision),
      );
      const stamps =
        isOverEtcd.value || missing.length === 0
          ? known
          : [...known, ...(await etcd.stamps(missing).catch(ignoreRefusal))];
      return newest.map((each) => ({
        ...stamps.find(({ revision }) => revision === each.revision),
        ...each,
      }));
    },
    [replay],
    DRAW_MS,
  );
  const { from = 1, compacted = 0 } = replay ?? {};
  return (
    <LoginGate error={error}>
      <div class="scroll">
        {rows.map((row) => (
          <Row
            key={row.revision}
            row={row}
            command={row.revision > compacted && undoCommand(row.revision, prefix)}
          />
        ))}
      </div>
      {rows.length === ROWS_MAX && (
        <p class="note">{t('For older changes, use relevo history.')}</p>
      )}
      {rows.length < ROWS_MAX && replay !== null && (
        <p class="summary">
          {t('Changes from revision {revision} on: {count}.', {
            revision: String(compacted || from),
            count: rows.length,
          })}{' '}
          {compacted > 0 && t('Older changes are compacted.')}
          {compacted === 0 && from > 1 && (
            <button type="button" class="text" onClick={() => setSpan(span * SPAN_GROWTH)}>
              {t('show older changes')}
            </button>
          )}
        </p>
      )}
    </LoginGate>
  );
}

/** A user who may not see the cluster does not know that it is etcd, which refuses the request for times. */
function ignoreRefusal(error: unknown): Stamp[] {
  if (error instanceof Refusal) return [];
  throw error;
}

/** The watch changes this object in place. */
interface Replay {
  readonly from: number;
  /** The revision at which the watch began instead of `from`, because of a compaction, or 0. */
  compacted: number;
  readonly summaries: RevisionSummary[];
}

/** Follows the prefix from `span` revisions ago. If the watch ends, it starts again. */
function useReplay(etcd: Etcd, prefix: Bytes, span: number) {
  const [replay, setReplay] = useState<Replay | null>(null);
  const [error, setError] = useState<Error | null>(null);
  useEffect(() => {
    const stop = new AbortController();
    const follow = async (): Promise<void> => {
      const from = Math.max(1, (await etcd.count(prefix)).revision - span);
      stop.signal.throwIfAborted();
      const next: Replay = { from, compacted: 0, summaries: [] };
      setReplay(next);
      setError(null);
      for await (const { events, compacted } of etcd.watchPrefix(prefix, from, stop.signal)) {
        next.compacted = Math.max(next.compacted, compacted);
        addEvents(next.summaries, events);
        next.summaries.splice(0, next.summaries.length - ROWS_MAX);
      }
    };
    const start = (): void => {
      if (stop.signal.aborted) return;
      void follow()
        .catch((failure: unknown) => {
          if (!stop.signal.aborted) setError(failure as Error);
        })
        .then(() => setTimeout(start, RETRY_MS));
    };
    setTimeout(start, TYPING_MS);
    return () => stop.abort();
  }, [etcd, prefix, span]);
  return { replay, error };
}

function Row({ row, command }: { row: RevisionSummary & Stamp; command: string | false }) {
  const { revision, time, user, counts, keys } = row;
  return (
    <div class="record">
      <div class="when">
        <b>{t('revision {revision}', { revision: String(revision) })}</b>
        {time && (
          <time class="note" dateTime={time.toISOString()}>
            {time.toLocaleString(language.value)}
          </time>
        )}
        {user !== undefined && <EscapedText text={user} />}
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
