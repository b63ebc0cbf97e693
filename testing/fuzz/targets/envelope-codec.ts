/** What a server sends on an envelope stream. The attacker sends the other direction. */
import fc, { type Arbitrary } from 'fast-check';
import {
  decodeReplies,
  encodeReplies,
  encodeState,
  encodeWelcome,
} from '#runtime/rpc/envelope/codec.js';
import { sendable } from '#runtime/rpc/envelope/sendable.js';
import { MalformedMessage } from '#core/protobuf/index.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { joined } from '../../attacker/inputs/bytes.js';
import { replies, statesOf, welcomes } from '../inputs/frames.js';
import { damagedMessages, weighted } from '../inputs/mutations.js';
import { checkCounts, checkSame, holds, plain, unlessRefused, type Target } from '../target.js';

type Encode<Item> = (items: readonly Item[], emit: (message: Buffer) => void) => void;

/** Empty for no items. */
export function bytesOfAll<Item>(encode: Encode<Item>, items: readonly Item[]): Uint8Array {
  const messages: Buffer[] = [];
  encode(items, (message) => messages.push(message));
  return joined(...messages);
}

const orNothing = (parts: Arbitrary<Uint8Array>) =>
  weighted([2, fc.constant(NO_BYTES)], [1, parts]);

const messages = fc
  .tuple(
    orNothing(welcomes.map(encodeWelcome)),
    fc.array(replies, { maxLength: 3 }).map((batch) => bytesOfAll(encodeReplies, batch)),
    orNothing(statesOf(1).map(encodeState)),
  )
  .map((parts) => joined(...parts));

export const envelopeReplies: Target<Uint8Array> = {
  name: 'session-replies',
  about:
    'replies, states and welcomes of nodes: MalformedMessage, or frames that come back the same',
  runs: 2_000,
  inputs: damagedMessages(messages),
  take(bytes) {
    const decoded = unlessRefused(() => decodeReplies(Buffer.from(bytes)), MalformedMessage);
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
