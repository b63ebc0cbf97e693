/**
 * The one property: a restore returns the exact state of its moment, or refuses. It refuses a moment that was reported
 * as saved only if files were lost, or the moment has expired.
 */
import { keyLine } from '#core/kv/index.js';
import { Refusal } from '#services/archiver/archive.js';
import { readChangesAfter, readMoment } from '#services/archiver/moments.js';
import type { Moment } from '#services/archiver/series-reader.js';
import type { History } from './history.js';
import type { MemoryStore } from './store.js';

/** An archiver may need this long to notice a lost file. */
export const NOTICE_MS = 600_000;
/** The precision of times: 5 s, and the error of a clock that still counts as right. */
const TIME_ERROR_MS = 8_000;

export class Violation extends Error {}

/** At the time `at`, an archiver has said that this moment is saved. */
export interface Claim {
  readonly life: string;
  readonly history: History;
  readonly moment: Moment;
  readonly at: number;
}

/** Returns the state with the lines of its keys, or the refusal. A null `life` reads the whole location. */
export function restore(store: MemoryStore, life: string | null, moment: Moment) {
  let keys: string[] = [];
  const consumer = {
    convert: keyLine,
    begin: () => (keys = []),
    add: (line: string) => keys.push(line),
  };
  try {
    return { ...store.read(life, (archive) => readMoment(archive, moment, consumer)), keys };
  } catch (error) {
    if (error instanceof Refusal) return error;
    throw error;
  }
}

/**
 * Throws unless a restore refuses, or returns what one of the histories had at that moment.
 * Returns the refusal or null.
 */
export function checkExact(
  store: MemoryStore,
  life: string,
  histories: readonly History[],
  moment: Moment,
): Refusal | null {
  const state = restore(store, life, moment);
  if (state instanceof Refusal) return state;
  const isExact = histories.some((history) => {
    const revision = moment.kind === 'revision' ? moment.revision : state.revision;
    if (revision > history.revision) return false;
    if (history.keysAt(revision).map(keyLine).join() !== state.keys.join()) return false;
    if (moment.kind !== 'time') return true;
    const changeAt = (offsetMs: number) =>
      history.lastChange(history.revisionAt(moment.timeMs + offsetMs));
    return (
      revision >= changeAt(-TIME_ERROR_MS) &&
      history.lastChange(revision) <= changeAt(TIME_ERROR_MS)
    );
  });
  if (isExact) return null;
  throw new Violation(
    `${JSON.stringify(moment)} of ${life} restores a wrong state, of revision ${state.revision}`,
  );
}

/**
 * Throws unless the changes after a revision are those of one of the histories, as far as the reader says that it got.
 */
export function checkChanges(
  store: MemoryStore,
  life: string,
  histories: readonly History[],
  after: number,
): void {
  const read: string[] = [];
  const reached = store.read(life, (archive) =>
    readChangesAfter(archive, after, (change) => read.push(keyLine(change))),
  );
  const revisions = Array.from({ length: reached - after }, (_, index) => after + 1 + index);
  const changesOf = (history: History) =>
    revisions.flatMap((each) => history.at(each)?.changes ?? []);
  if (!histories.some((history) => changesOf(history).map(keyLine).join() === read.join()))
    throw new Violation(`${life} has wrong changes from revision ${after} to ${reached}`);
}

/** `lostAt` is the time of the last loss of a file, and `oldestMs` the start of the retention period. */
export function checkClaim(
  store: MemoryStore,
  { life, history, moment, at }: Claim,
  lostAt: number,
  oldestMs: number,
): void {
  let timeMs = moment.kind === 'time' ? moment.timeMs : at;
  if (moment.kind === 'revision')
    timeMs = Math.min(at, history.at(moment.revision + 1)?.timeMs ?? at);
  if (lostAt > at - NOTICE_MS || timeMs < oldestMs + TIME_ERROR_MS) return;
  const refusal = checkExact(store, life, [history], moment);
  if (refusal !== null)
    throw new Violation(`${JSON.stringify(moment)} was reported as saved, but: ${refusal.message}`);
}
