/** What happened to one key, and the time that its lease has left: a row below that of the key. */
import { useEffect, useState } from 'preact/hooks';
import { CHANGES_SHOWN, type ShownHistory, type ShownPair } from '../sources/source.js';
import { source } from '../state/store.js';
import { troubleText } from './labels.js';

const REFRESH_MS = 1_000;

export function History({ of: key }: { of: string }) {
  const [history, trouble] = useHistory(key);
  return (
    <tr class="history">
      <td colSpan={5}>
        {history !== null && <Story of={key} history={history} />}
        {trouble !== null && <p class="note">{trouble}</p>}
      </td>
    </tr>
  );
}

function Story({ of: key, history }: { of: string; history: ShownHistory }) {
  const { versions, lease } = history;
  return (
    <>
      {lease !== null && (
        <p class="lease">
          <progress max={lease.grantedTtl} value={lease.ttl} aria-label="time left" />
          {`deleted in ${String(lease.ttl)} s, unless lease ${lease.lease} is kept alive`}
        </p>
      )}
      <ol aria-label={`history of ${key}, newest first`}>
        {versions.map((version) => (
          <Version key={version.modRevision} of={version} />
        ))}
      </ol>
      <p class="note">{beginningOf(history)}</p>
    </>
  );
}

function beginningOf({ versions, from }: ShownHistory): string {
  if (versions.length === CHANGES_SHOWN) return `the newest ${String(CHANGES_SHOWN)} changes`;
  if (from > 1) return `changes before revision ${String(from)} are compacted`;
  return versions.length === 0 ? 'it never existed' : 'all its changes';
}

function Version({ of: { modRevision, version, value } }: { of: ShownPair }) {
  return (
    <li class={version === 0 ? 'deleted' : ''}>
      <span>{`r${String(modRevision)}`}</span>
      {version === 0 ? 'deleted' : (value ?? '(bytes)')}
    </li>
  );
}

/** The history of the key, kept up to date, or the reason why there is none. */
function useHistory(key: string): readonly [ShownHistory | null, string | null] {
  const [history, setHistory] = useState<ShownHistory | null>(null);
  const [trouble, setTrouble] = useState<string | null>(null);
  useEffect(() => {
    let isOver = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const follow = async (known: ShownHistory | null): Promise<void> => {
      let next = known;
      let why: string | null = null;
      try {
        next = (await source.value?.history(key, known)) ?? null;
      } catch (error) {
        why = troubleText(error);
      }
      if (isOver) return;
      setHistory(next);
      setTrouble(why);
      timer = setTimeout(() => void follow(next), REFRESH_MS);
    };
    void follow(null);
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [key, source.value]);
  return [history, trouble];
}
