/** The time and the user of a change. Only a running cluster of Relevo's own nodes has them. */
import type { ChangedKeys, Stamp } from '../../data/etcd.js';
import { Refusal } from '../../sources/proxy-api.js';
import { live } from '../../state/data.js';
import { isOverEtcd } from '../../state/store.js';
import { language } from '../../texts/translations.js';
import { EscapedText } from './lists.js';

/** Returns a stamp for each change, in their order, or none if the source has no stamps. */
export async function readStamps(changes: readonly ChangedKeys[]): Promise<readonly Stamp[]> {
  if (live.value === null || isOverEtcd.value || changes.length === 0) return [];
  try {
    return await live.value.store.stamps(changes);
  } catch (error) {
    // A user who may not see the cluster does not know that it is etcd, which refuses the request.
    if (error instanceof Refusal) return [];
    throw error;
  }
}

export function TimeAndUser({ stamp }: { stamp: Stamp | undefined }) {
  const { time, user } = stamp ?? {};
  return (
    <>
      {time && (
        <time class="note" dateTime={time.toISOString()}>
          {time.toLocaleString(language.value, { dateStyle: 'medium', timeStyle: 'medium' })}
        </time>
      )}
      {user !== undefined && (
        <b class="user">
          <EscapedText text={user} />
        </b>
      )}
    </>
  );
}
