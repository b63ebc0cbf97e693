/**
 * Shows who holds a lock, and who waits. In etcd's recipe, each candidate writes the key `NAME/LEASE`, with its lease
 * in hexadecimal, and the oldest key below `NAME/` wins. An election has the same keys.
 */
import { formatShortKey, type Bytes } from '../../data/bytes.js';
import { hexId, type Etcd } from '../../data/etcd.js';
import { addLease, NO_LEASE, type Pair } from '../../data/key-store.js';
import { showKey } from '../../state/data.js';
import { t } from '../../texts/translations.js';
import { formatKeyCount } from '../formats.js';
import { usePolled } from '../widgets/hooks.js';
import { ROW_REFRESH_MS, ShortValue } from './cells.js';
import { ErrorNotice } from './login.js';
import { readStamps, TimeAndUser } from './stamps.js';

const CANDIDATES_SHOWN = 10;

interface Props {
  readonly etcd: Etcd;
  /** The key of a candidate. */
  readonly pair: Pair;
}

export const isCandidate = ({ key, lease }: Pair): boolean =>
  lease !== NO_LEASE && key.endsWith(`/${hexId(lease)}`);

const folderOf = ({ key }: Pair): Bytes => key.slice(0, key.lastIndexOf('/') + 1);

/** A candidate in the table of keys. The winner may be on another page or in a subfolder, so this asks the cluster. */
export function CandidateCell({ etcd, pair }: Props) {
  const { value, error } = usePolled(
    () => etcd.oldest(folderOf(pair), 1),
    [pair.key],
    ROW_REFRESH_MS,
  );
  const winner = error === null ? value?.pairs[0] : undefined;
  // A younger winner means that this candidate has left, and that the table does not know it yet.
  const hasRole = winner !== undefined && winner.createRevision <= pair.createRevision;
  return (
    <>
      {hasRole && <Role holds={winner.key === pair.key} />}
      <CandidateName etcd={etcd} pair={pair} />
    </>
  );
}

/** The first candidates for the lock of `pair`, in the order in which they win. */
export function LockQueue({ etcd, pair }: Props) {
  const folder = folderOf(pair);
  const { value: queue, error } = usePolled(
    async () => {
      const { pairs: listed, count } = await etcd.oldest(folder, CANDIDATES_SHOWN);
      const pairs = await Promise.all(listed.map((each) => addLease(etcd, each)));
      const creations = pairs.map(({ key, createRevision }) => ({
        revision: createRevision,
        keys: [key],
      }));
      return { pairs, count, stamps: await readStamps(creations) };
    },
    [folder],
    ROW_REFRESH_MS,
  );
  return (
    <section class="lock-queue" aria-label={t('Lock or election')}>
      <h3>{t('Lock or election')}</h3>
      <ErrorNotice error={error} />
      <ol>
        {queue?.pairs.map((each, place) => (
          <li key={each.key} aria-current={each.key === pair.key}>
            <span class="lock-candidate">
              {isCandidate(each) && folderOf(each) === folder ? (
                <>
                  <Role holds={place === 0} />
                  <CandidateName etcd={etcd} pair={each} />
                </>
              ) : (
                <BlockingKey name={each.key} />
              )}
            </span>
            <TimeAndUser stamp={queue.stamps[place]} />
          </li>
        ))}
      </ol>
      {queue && queue.count > CANDIDATES_SHOWN && (
        <p class="note">{t('{keys} in all', { keys: formatKeyCount(queue.count) })}</p>
      )}
    </section>
  );
}

const Role = ({ holds }: { holds: boolean }) => (
  <span class={`lock-role ${holds ? 'good' : ''}`}>{holds ? t('holds the lock') : t('waits')}</span>
);

/** Relevo's library writes its host and process into the value. etcd's clients leave it empty. */
const CandidateName = ({ etcd, pair }: Props) => (
  <ShortValue store={etcd} pair={pair} ifEmpty={t('lease {id}', { id: pair.lease })} />
);

/** An ordinary key, or a candidate for a longer name, blocks the later candidates too. */
const BlockingKey = ({ name }: { name: Bytes }) => (
  <>
    <span class="lock-role warning">{t('blocks')}</span>
    <button type="button" class="text mono" onClick={() => showKey(name)}>
      <bdi>{formatShortKey(name)}</bdi>
    </button>
  </>
);
