/** Says before a write how long the key will live. A write keeps the current lease or deadline of the key. */
import type { Etcd } from '../../data/etcd.js';
import { NO_LEASE, type Pair } from '../../data/key-store.js';
import { t } from '../../texts/translations.js';
import { TimeLeft } from './cells.js';

interface Props {
  readonly etcd: Etcd;
  /** The versions whose lifetime the user may expect. Null stands for a missing key, also in `current`. */
  readonly earlier: readonly (Pair | null)[];
  readonly current: Pair | null;
}

/** Shows nothing if the lifetime has stayed the same. */
export function LifetimeWarning({ etcd, earlier, current }: Props) {
  const lease = current?.lease ?? NO_LEASE;
  if (earlier.every((pair) => pair === null || pair.lease === lease)) return null;
  return (
    <p class="notice warning lifetime" role="status">
      {lease === NO_LEASE ? (
        t('This key had a time limit. If you write a value now, the key will never expire.')
      ) : (
        <>
          {t('The time limit of this key has changed. If you write a value now, it expires in:')}{' '}
          <TimeLeft etcd={etcd} lease={lease} />
        </>
      )}
    </p>
  );
}
