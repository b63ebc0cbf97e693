/** The state that the lines of a snapshot make. The targets `backup` and `recovery` read whole files. */
import fc from 'fast-check';
import { CommandMalformed, SnapshotMalformed } from '#core/kv/index.js';
import { parseJsonLine, parseStateLine } from '#core/kv/snapshot/state-lines.js';
import { Malformed } from '#core/kv/text/json-readers.js';
import { storeFrom } from '#core/kv/testing/driver.js';
import { changed, lineChanges, weighted } from '../inputs/mutations.js';
import { commandTexts, stateLines } from '../inputs/storage.js';
import { bytesOf, checkSame, holds, textOf, unlessRefused, type Target } from '../target.js';

/** A text from the disk has no unpaired surrogate. */
const damagedLines = changed(stateLines, lineChanges).map((lines) =>
  lines.map((line) => textOf(bytesOf(line))),
);

/**
 * A counter near 2^53 has no room for further commands. No cluster counts that far, and a restore of
 * a backup refuses it.
 */
const FULL_COUNTER = /(?<!"lease"):90071992547409\d\d/;

export const restore: Target<{ lines: readonly string[]; commands: readonly string[] }> = {
  name: 'restore',
  about: 'state lines: SnapshotMalformed, or a state that is kept as it is and goes on',
  runs: 600,
  inputs: fc.record({
    lines: weighted([1, stateLines], [9, damagedLines]),
    commands: fc.array(commandTexts, { maxLength: 4 }),
  }),
  take({ lines, commands }) {
    for (const line of lines) {
      const fast = unlessRefused(() => parseStateLine(line), Malformed);
      checkSame(
        fast,
        unlessRefused(() => parseJsonLine(line), Malformed),
        'the two readers differ',
      );
    }
    const store = unlessRefused(() => storeFrom(lines, 100), SnapshotMalformed);
    if (store === null) return 'refused';
    const kept = [...store.lines()];
    const again = storeFrom(kept, 100);
    checkSame([...again.lines()], kept, 'the state differs after it was saved and restored');
    if (lines.some((line) => FULL_COUNTER.test(line))) return 'accepted';
    for (const text of commands) {
      const [one, other] = [store, again].map((each) =>
        unlessRefused(() => each.apply(each.appliedIndex + 1, text), CommandMalformed),
      );
      checkSame(one, other, 'the same command gives another result');
    }
    while (store.freeCompacted(100));
    store.checkInvariants();
    holds(store.hash() === again.hash(), () => 'two replicas of it differ');
    return 'accepted';
  },
};
