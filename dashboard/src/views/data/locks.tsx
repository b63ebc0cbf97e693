/**
 * Shows who holds a lock, and who waits. In etcd's recipe, each candidate writes the key `NAME/LEASE`, with its lease
 * in hexadecimal, and the oldest key directly below `NAME/` wins.
 * Services register under such keys too, with an address as the value. So a key counts as a lock only if it also has a
 * lock's value. An election looks exactly like such a registry, so it appears as ordinary keys.
 */
import { formatShortKey, type Bytes } from '../../data/bytes.js';
import { hexId, type Etcd } from '../../data/etcd.js';
import { addLease, NO_LEASE, readValue, type Pair } from '../../data/key-store.js';
import { readLockQueue } from '../../data/lock-queue.js';
import { live, showKey, showsValues } from '../../state/data.js';
import { NO_REFRESH, useReading } from '../../state/reading.js';
import { t } from '../../texts/translations.js';
import { formatKeyCount } from '../formats.js';
import { ROW_REFRESH_MS, ShortValue } from './cells.js';
import { Shown, ShownBriefly } from './shown.js';
import { readStamps, TimeAndUser } from './stamps.js';

const CANDIDATES_SHOWN = 10;

interface Props {
  readonly etcd: Etcd;
  /** The key of a candidate. */
  readonly pair: Pair;
}

/** Whether the key could be that of a candidate, judged by its name alone. */
export const endsWithLeaseId = (key: Bytes): boolean => /\/-?[0-9a-f]{1,16}$/.test(key);

export const isCandidate = ({ key, lease }: Pair): boolean =>
  lease !== NO_LEASE && key.endsWith(`/${hexId(lease)}`);

/** Relevo's library writes its host and process into the value. etcd's clients leave it empty. */
const LOCK_VALUE = /^$| pid \d+$/;

/** `pair` must have its value. */
export const isLock = (pair: Pair): boolean => isCandidate(pair) && LOCK_VALUE.test(pair.value);

/** Like `isLock`, for a pair without its value. It reads the value only if the key has the name of a candidate. */
export function useIsLock(pair: Pair): boolean {
  const check = async (): Promise<boolean> => {
    if (live.value === null || !isCandidate(pair)) return false;
    const value = await readValue(live.value.store, pair.key);
    return value !== null && LOCK_VALUE.test(value);
  };
  const subject = [pair.key, pair.modRevision, pair.lease];
  return useReading({ subject, everyMs: NO_REFRESH }, check).value ?? false;
}

const folderOf = ({ key }: Pair): Bytes => key.slice(0, key.lastIndexOf('/') + 1);

/** A candidate in the table of keys. The winner may be on another page, so this asks the cluster. */
export function CandidateCell({ etcd, pair }: Props) {
  const oldest = useReading({ subject: [pair.key], everyMs: ROW_REFRESH_MS }, () =>
    readLockQueue(etcd, folderOf(pair), 1),
  );
  return (
    <>
      <ShownBriefly reading={oldest}>
        {({ pairs: [winner] }) =>
          // A younger winner means that this candidate has left, and that the table does not know it yet.
          winner !== undefined &&
          winner.createRevision <= pair.createRevision && <Role holds={winner.key === pair.key} />
        }
      </ShownBriefly>
      <CandidateName etcd={etcd} pair={pair} />
    </>
  );
}

/** The first candidates for the lock of `pair`, in the order in which they win. */
export function LockQueue({ etcd, pair }: Props) {
  const folder = folderOf(pair);
  const reading = useReading({ subject: [folder], everyMs: ROW_REFRESH_MS }, async () => {
    const { pairs: listed, count } = await readLockQueue(etcd, folder, CANDIDATES_SHOWN);
    const pairs = await Promise.all(listed.map((each) => addLease(etcd, each)));
    const creations = pairs.map(({ key, createRevision }) => ({
      revision: createRevision,
      keys: [key],
    }));
    return { pairs, count, stamps: await readStamps(creations) };
  });
  return (
    <section class="lock-queue" aria-label={t('Lock')}>
      <h3>{t('Lock')}</h3>
      <Shown reading={reading}>
        {(queue) => (
          <>
            <ol>
              {queue.pairs.map((each, place) => (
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
            {queue.count > CANDIDATES_SHOWN && (
              <p class="note">{t('{keys} in all', { keys: formatKeyCount(queue.count) })}</p>
            )}
          </>
        )}
      </Shown>
    </section>
  );
}

/** What the deletion of a key does to the program that has written it. Shows nothing for an ordinary key. */
export function DeletionWarning({ etcd, pair }: Props) {
  const isWaiting = useReading({ subject: [pair.key], everyMs: ROW_REFRESH_MS }, async () => {
    if (!isLock(pair)) return false;
    const [winner] = (await readLockQueue(etcd, folderOf(pair), 1)).pairs;
    return winner !== undefined && winner.key !== pair.key;
  });
  if (!isCandidate(pair)) return null;
  if (!isLock(pair) || isWaiting.state !== 'current') return <CandidatesWarning count={1} />;
  return (
    <p class="notice warning" role="alert">
      {isWaiting.value
        ? t('A program waits for this lock. It loses its place in the queue.')
        : t(
            'A program holds this lock. The next one gets it at once, while the first may still be working.',
          )}
    </p>
  );
}

export const CandidatesWarning = ({ count }: { count: number }) => (
  <p class="notice warning" role="alert">
    {t(
      'Running programs hold {keys} here, for a lock, an election or a registration. Another program can take over at once, while the first may still be working.',
      { keys: formatKeyCount(count) },
    )}
  </p>
);

const Role = ({ holds }: { holds: boolean }) => (
  <span class={`lock-role ${holds ? 'good' : ''}`}>{holds ? t('holds the lock') : t('waits')}</span>
);

function CandidateName({ etcd, pair }: Props) {
  const lease = t('lease {id}', { id: pair.lease });
  if (!showsValues.value) return <i class="note">{lease}</i>;
  return <ShortValue store={etcd} pair={pair} ifEmpty={lease} />;
}

/** An ordinary key blocks the later candidates too. A key in a subfolder blocks only etcd's clients. */
const BlockingKey = ({ name }: { name: Bytes }) => (
  <>
    <span class="lock-role warning">{t('blocks')}</span>
    <button type="button" class="text mono" onClick={() => showKey(name)}>
      <bdi>{formatShortKey(name)}</bdi>
    </button>
  </>
);
