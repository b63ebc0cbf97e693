/**
 * The production codecs, for worlds in which frames and peer messages travel as bytes too, and not only payloads.
 * They are not pure code, so the entry points pass them in (wire.ts).
 */
import type { NodeState, Reply, Request } from '#core/envelope/frames.js';
import type { PeerMessage, Storage } from './state-machines.js';

export interface Wire {
  /** Encodes a message between nodes. Log lines are copied from the sender's log. */
  encodePeer(message: PeerMessage, sender: Storage): Uint8Array;
  /** Decodes and checks it. An exception ends the stream. */
  decodePeer(bytes: Uint8Array): PeerMessage;
  /** These encode a frame, and decode it again. */
  request(request: Request): Request;
  reply(reply: Reply): Reply;
  state(state: NodeState): NodeState;
}
