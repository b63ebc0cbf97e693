/** What a server sends on the session. The attacker sends the other direction. */
import {
  decodeReplies,
  encodeReplies,
  encodeState,
  encodeWelcome,
} from '../../../runtime/rpc/session/codec.js';
import { sendable } from '../../../runtime/rpc/session/sendable.js';
import { MalformedMessage } from '../../../core/protobuf/index.js';
import type { Random } from '../../../simulator/cluster/random.js';
import { joined, splice } from '../mutations/bytes.js';
import { mutateWire } from '../../attacker/inputs/mutations.js';
import { pooled } from '../sources/pool.js';
import { someReply, someState, someWelcome } from '../sources/frames.js';
import {
  checkCounts,
  checkSame,
  holds,
  plain,
  unlessRefused,
  type Input,
  type Target,
} from '../target.js';

type Encode<Item> = (items: readonly Item[], emit: (message: Buffer) => void) => void;

/** Empty for no items. */
export function bytesOfAll<Item>(encode: Encode<Item>, items: readonly Item[]): Uint8Array {
  const messages: Buffer[] = [];
  encode(items, (message) => messages.push(message));
  return joined(...messages);
}

const someRepliesMessage = pooled((random): Uint8Array => {
  const replies = Array.from({ length: random.below(4) }, (_, at) => someReply(random, at + 1));
  const welcome = random.chance(0.3) ? encodeWelcome(someWelcome(random)) : new Uint8Array(0);
  const state = random.chance(0.3) ? encodeState(someState(random)) : new Uint8Array(0);
  return joined(welcome, bytesOfAll(encodeReplies, replies), state);
});

function mutated(random: Random, some: (random: Random) => Uint8Array): Input {
  if (random.chance(0.05)) return [some(random)];
  if (random.chance(0.1)) return [splice(random, some(random), some(random))];
  return [mutateWire(random, some(random))];
}

const bufferOf = ([message]: Input): Buffer => Buffer.from(message ?? new Uint8Array(0));

export const sessionReplies: Target = {
  name: 'session-replies',
  about:
    'replies, states and welcomes of nodes: MalformedMessage, or frames that come back the same',
  weight: 20,
  shows: 'hex',
  make: (random) => mutated(random, someRepliesMessage),
  take(input) {
    const decoded = unlessRefused(() => decodeReplies(bufferOf(input)), MalformedMessage);
    if (decoded === null) return 'refused';
    const { replies, state, welcome } = decoded;
    checkCounts(replies, 'a reply');
    const again = decodeReplies(Buffer.from(bytesOfAll(encodeReplies, replies)));
    checkSame(
      again.replies,
      replies.map(sendable),
      'it differs after it was encoded and decoded again',
    );
    if (state !== null) {
      const same = decodeReplies(encodeState(state)).state;
      holds(plain(same) === plain(state), () => `state ${plain(state)} becomes ${plain(same)}`);
    }
    if (welcome !== null) {
      checkSame(decodeReplies(encodeWelcome(welcome)).welcome, welcome, 'another welcome');
    }
    return 'accepted';
  },
};
