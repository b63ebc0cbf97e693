/** The production codecs for the simulator. Not pure, so the entry points pass them in. */
import {
  NodeState as WireState,
  Reply as WireReply,
  Request as WireRequest,
} from '#proto/generated/relevo/v1/envelope.js';
import type { NodeState, Reply, Request } from '#core/envelope/frames.js';
import {
  decodePeerFrame,
  encodePeerFrame,
  fromWire,
  toWire,
} from '#services/node/process/index.js';
import type { Wire } from './codecs.js';

export const productionWire: Wire = {
  encodePeer: (message, sender) => encodePeerFrame(toWire(message, sender)),
  decodePeer: (bytes) => fromWire(decodePeerFrame(bytes)),
  request: travelling<Request>(WireRequest),
  reply: travelling<Reply>(WireReply),
  state: travelling<NodeState>(WireState),
};

/** The frames have the same shape as the generated messages, but their enums are simple numbers. */
interface Codec<Frame> {
  encode(frame: Frame): { finish(): Uint8Array };
  decode(bytes: Uint8Array): Frame;
}

function travelling<Frame>(codec: Codec<Frame>): (frame: Frame) => Frame {
  return (frame) => codec.decode(codec.encode(frame).finish());
}
