/** A write with this session id is not deduplicated, on the wire and in the log. Its sequence numbers are 0. */
export const NO_SESSION = 0;
