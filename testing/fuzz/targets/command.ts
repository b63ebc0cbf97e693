/** Commands in the form of the log, decoded and applied. */
import { CommandMalformed, decodeCommand, encodeCommand, Store } from '../../../core/kv/index.js';
import { decodeAnyCommand } from '../../../core/kv/commands/command-text.js';
import type { Random } from '../../../simulator/cluster/random.js';
import { mutateJson } from '../mutations/json.js';
import { mutateText } from '../mutations/text.js';
import { someCommandText } from '../sources/operations.js';
import {
  bytesOf,
  checkSame,
  checkMessage,
  holds,
  textOf,
  unlessRefused,
  type Target,
} from '../target.js';
import { storeFrom } from '../../../core/kv/testing/driver.js';

/** A command's text is the inside of a JSON object. */
function mutatedCommand(random: Random): string {
  const text = someCommandText(random);
  if (random.chance(0.3)) return mutateText(random, text);
  const mutated = mutateJson(random, `{${text}}`);
  return mutated.startsWith('{') && mutated.endsWith('}') ? mutated.slice(1, -1) : mutated;
}

export const command: Target = {
  name: 'command',
  about: 'command texts: CommandMalformed, or one meaning, which written again is the same',
  weight: 16,
  shows: 'text',
  make: (random) => [
    bytesOf(random.chance(0.1) ? someCommandText(random) : mutatedCommand(random)),
  ],
  take([bytes]) {
    const text = textOf(bytes);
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
export const apply: Target = {
  name: 'apply',
  about:
    'logged texts, of commands and of anything: applied or CommandMalformed, and the state can be kept',
  weight: 4,
  shows: 'text',
  make(random) {
    const texts = Array.from({ length: random.integer(1, 12) }, () =>
      random.chance(0.5) ? someCommandText(random) : mutatedCommand(random),
    );
    return ['"open-session":{}', ...texts].map(bytesOf);
  },
  take(input) {
    const store = new Store();
    let refused = 0;
    for (const bytes of input) {
      const index = store.appliedIndex + 1;
      const applied = unlessRefused(() => store.apply(index, textOf(bytes)), CommandMalformed);
      if (applied !== null && applied.kind !== 'refused') continue;
      refused += 1;
      if (applied !== null) checkMessage(applied.message);
    }
    while (store.freeCompacted(100));
    const lines = [...store.lines()];
    const restored = storeFrom(lines, store.appliedIndex);
    checkSame([...restored.lines()], lines, 'the state differs after it was restored');
    return 2 * refused > input.length ? 'refused' : 'accepted';
  },
};
