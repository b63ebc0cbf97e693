/** The limit for one reply to the library. It holds for the responses of calls, and for the events of watches. */
import { failure, Outcome } from '#core/envelope/frames.js';
import {
  BATCH_BYTES_MAX,
  SERVER_MESSAGE_BYTES_MAX,
} from '#runtime/rpc/transport/channel-options.js';

/** A larger reply would break the client's connection, again at each retry. */
export const REPLY_BYTES_MAX = SERVER_MESSAGE_BYTES_MAX - BATCH_BYTES_MAX;
export const TOO_LARGE = failure(
  0,
  Outcome.refused,
  'response-too-large',
  `the response of etcd has more than ${REPLY_BYTES_MAX} bytes; ask for fewer keys, or without previous values`,
);
