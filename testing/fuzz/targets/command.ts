/** Commands in the form of the log, decoded and applied. */
import fc from 'fast-check';
import { CommandMalformed, decodeCommand, encodeCommand, Store } from '#core/kv/index.js';
import { decodeAnyCommand } from '#core/kv/commands/command-text.js';
import { storeFrom } from '#core/kv/testing/driver.js';
import { changed, jsonChanges, weighted } from '../inputs/mutations.js';
import { commandTexts } from '../inputs/storage.js';
import {
  bytesOf,
  checkMessage,
  checkSame,
  holds,
  textOf,
  unlessRefused,
  type Target,
} from '../target.js';

/** A text from the disk has no unpaired surrogate. */
const damagedTexts = changed(commandTexts, jsonChanges).map((text) => textOf(bytesOf(text)));

export const command: Target<string> = {
  name: 'command',
  about: 'command texts: CommandMalformed, or one meaning, which written again is the same',
  runs: 2_000,
  inputs: weighted([1, commandTexts], [9, damagedTexts]),
  take(text) {
    const decoded = unlessRefused(() => decodeCommand(text), CommandMalformed);
    const slow = unlessRefused(() => decodeAnyCommand(text), CommandMalformed);
    checkSame(decoded, slow, 'the two decoders differ');
    if (decoded === null) return 'refused';
    const written = encodeCommand(decoded);
    holds(!written.includes('\n'), () => `written again it holds a line feed: ${written}`);
    checkSame(decodeCommand(written), decoded, 'it differs after it was written and read again');
    holds(encodeCommand(decodeCommand(written)) === written, () => `it has two texts: ${written}`);
    return 'accepted';
  },
};

/** Only a text that is not a command may throw. All others must lead to a valid state. */
export const apply: Target<readonly string[]> = {
  name: 'apply',
  about:
    'logged texts, of commands and of anything: applied or CommandMalformed, and the state can be kept',
  runs: 500,
  inputs: fc.array(fc.oneof(commandTexts, damagedTexts), { minLength: 1, maxLength: 12 }),
  take(texts) {
    const store = new Store();
    let refused = 0;
    for (const text of ['"open-session":{}', ...texts]) {
      const index = store.appliedIndex + 1;
      const applied = unlessRefused(() => store.apply(index, text), CommandMalformed);
      store.checkInvariants();
      if (applied !== null && applied.kind !== 'refused') continue;
      refused += 1;
      if (applied !== null) checkMessage(applied.message);
    }
    while (store.freeCompacted(100));
    store.checkInvariants();
    store.checkAtRest();
    const lines = [...store.lines()];
    const restored = storeFrom(lines, store.appliedIndex);
    checkSame([...restored.lines()], lines, 'the state differs after it was restored');
    return 2 * refused >= texts.length ? 'refused' : 'accepted';
  },
};
