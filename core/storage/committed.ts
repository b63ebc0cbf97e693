/**
 * committed.json names an entry that was committed and durable in this directory. An older copy of the newest segment is
 * a valid log, so only another file can show that its end is missing.
 */
import { isCount, members } from './log/notes-and-headers.js';
import { COMMITTED, LOG } from './paths.js';
import { LINE_FEED, seal, unsealFile } from './sealed-line.js';
import { damaged } from './disk/steps.js';
import type { Owner } from './types.js';

export const committedFile = ({ storeId }: Owner, index: number): Uint8Array =>
  seal('committed', { storeId, index });

/**
 * Throws `Refused` if the file names an entry after `last`. It is overwritten in place without a sync, so only its first
 * line counts, and an invalid one proves nothing.
 */
export function checkCommitted(file: Uint8Array, owner: Owner, last: number): void {
  const line = file.subarray(0, file.indexOf(LINE_FEED) + 1);
  const { storeId, index } = members(unsealFile('committed', line));
  if (storeId !== owner.storeId || !isCount(index) || index <= last) return;
  throw damaged(
    `${LOG}/ ends at entry ${last}, but ${COMMITTED} shows that it had the entries up to ${index}. Its newest file was ` +
      'shortened, removed, or replaced by an older copy. If no other node has these entries, relevo recover saves the rest',
  );
}
