/**
 * Checks each reply before the codec encodes it. An unreadable reply would end the whole stream, and the stream of a
 * proxy carries the requests of many clients.
 */
import { failure, Outcome, type Reply } from '#core/envelope/frames.js';
import { INTERNAL_ERROR, requestErrors } from '../request-errors.js';
import { SERVER_MESSAGE_BYTES_MAX } from '../transport/channel-options.js';

/** Longer error texts are truncated to this many characters. A normal error text has a few hundred characters. */
const TEXT_LENGTH_MAX = 2_000;
/** The limit for the data of a reply. It leaves 1 KiB of the message for the other fields. */
const DATA_BYTES_MAX = SERVER_MESSAGE_BYTES_MAX - 1_024;
/** One UTF-16 unit of a string takes at most this many bytes in UTF-8. */
const UTF8_BYTES_PER_UNIT = 3;

const isUint32 = (value: number): boolean => value >>> 0 === value;

/**
 * Returns the reply, with a long error text truncated. Returns an error reply instead if the reply is too large or
 * has an invalid number.
 */
export function sendable(reply: Reply): Reply {
  const { id, payload, position, message, number, servedBy, leader, session } = reply;
  if (message.length > TEXT_LENGTH_MAX)
    return sendable({ ...reply, message: message.slice(0, TEXT_LENGTH_MAX) });
  const bytes = payload.length + position.length + UTF8_BYTES_PER_UNIT * message.length;
  if (bytes > DATA_BYTES_MAX) {
    const text = `the answer has ${bytes} bytes, more than the ${DATA_BYTES_MAX} of one message; ask for less`;
    return failure(id, Outcome.unknown, 'too-large', text);
  }
  const hasValidNumbers =
    isUint32(number) &&
    isUint32(servedBy) &&
    isUint32(leader) &&
    session >= 0 &&
    Number.isSafeInteger(session);
  if (hasValidNumbers) return reply;
  requestErrors.add('grpc', 'a reply', 'a number in it does not fit its field');
  return failure(id, Outcome.unknown, 'internal', INTERNAL_ERROR);
}
