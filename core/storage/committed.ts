/**
 * Writes and checks committed.json, which names an entry that was committed and durable in this directory. Recovery
 * uses it to notice a log whose end is missing. The log alone cannot show that, because an older copy of its newest
 * segment is also valid.
 */
import { COMMITTED, LOG } from './paths.js';
import { LINE_FEED, seal, unsealFile, asObject, isCount } from './sealed-line.js';
import { damaged } from './disk/steps.js';
import type { Owner } from './types.js';

export const committedFile = ({ storeId }: Owner, index: number): Uint8Array =>
  seal('committed', { storeId, index });

/**
 * Throws `Refused` if the file names an entry after `last`, the end of the log. The node overwrites the file in place
 * without a sync. So only its first line counts, and an invalid file is ignored.
 */
export function checkCommitted(file: Uint8Array, owner: Owner, last: number): void {
  const line = file.subarray(0, file.indexOf(LINE_FEED) + 1);
  const { storeId, index } = asObject(unsealFile('committed', line));
  if (storeId !== owner.storeId || !isCount(index) || index <= last) return;
  throw damaged(
    `${LOG}/ ends at entry ${last}, but ${COMMITTED} shows that it had the entries up to ${index}. Its newest file was ` +
      'shortened, removed, or replaced by an older copy. If no other node has these entries, relevo recover saves the rest',
  );
}
