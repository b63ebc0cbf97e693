/**
 * Recovery does not destroy invalid data. It moves a torn end of the log or a damaged snapshot into quarantine/, with a
 * file that gives the reason, so that an operator can examine the data. Only the newest items are kept.
 */
import { QUARANTINE } from '../paths.js';
import type { StorageRules } from '../rules.js';
import { listDirectory, perform, performAll, type Steps } from '../disk/steps.js';
import { newFile, syncDirectory } from '../disk/file-operations.js';

const KEPT_MAX = 16;
const NUMBER_DIGITS = 4;
const encoder = new TextEncoder();

/** Writes `bytes` to quarantine/NNNN-<name>, and the reason to NNNN-<name>.reason.txt. */
export function* copyToQuarantine(
  path: string,
  bytes: Uint8Array,
  reason: string,
  rules: StorageRules,
): Steps<void> {
  const target = yield* prepareQuarantine(path, reason);
  yield* performAll([...newFile(target, bytes), ...syncDirectory(QUARANTINE, rules)]);
}

/** Moves a whole file out of `directory` to the quarantine. The file may have any size, because it is not copied. */
export function* moveToQuarantine(
  path: string,
  directory: string,
  reason: string,
  rules: StorageRules,
): Steps<void> {
  const target = yield* prepareQuarantine(path, reason);
  yield* performAll([
    { op: 'rename', from: path, to: target },
    ...syncDirectory(QUARANTINE, rules),
    ...syncDirectory(directory, rules),
  ]);
}

/** Creates quarantine/ if necessary, removes old items, writes the reason, and returns the path for the new item. */
export function* prepareQuarantine(path: string, reason: string): Steps<string> {
  yield* performAll([
    { op: 'make-directory', path: QUARANTINE },
    { op: 'sync-directory', path: '.' },
  ]);
  const names = (yield* listDirectory(QUARANTINE)).filter((name) => /^[0-9]{4,}-/.test(name));
  const numbers = [...new Set(names.map((name) => Number.parseInt(name, 10)))];
  numbers.sort((a, b) => a - b);
  const expired = new Set(numbers.slice(0, Math.max(0, numbers.length - KEPT_MAX + 1)));
  for (const name of names) {
    if (!expired.has(Number.parseInt(name, 10))) continue;
    yield* perform({ op: 'remove', path: `${QUARANTINE}/${name}` });
  }
  const number = String((numbers.at(-1) ?? 0) + 1).padStart(NUMBER_DIGITS, '0');
  const target = `${QUARANTINE}/${number}-${path.replace('/', '-')}`;
  yield* performAll(newFile(`${target}.reason.txt`, encoder.encode(`${reason}\n`)));
  return target;
}
