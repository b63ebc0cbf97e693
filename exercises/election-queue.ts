// Exercise 9: What waits during an election (the proxy; Raft paper, section 8)
//
// The leader has failed, and the proxy has a request that no node can take now. Return true to keep
// it in a queue: the proxy sends it after the election. Return false to give the client an error.
// Clients must get as few errors as possible, but no write may be applied twice.
//
// Check your rule: npm run exercise -- election-queue

interface ClientRequest {
  /** False for a read. */
  isWrite: boolean;
  /** The proxy has already sent it to a node, which failed before it answered. */
  wasSent: boolean;
  /** It is a write with a serial number, by which the nodes recognize a repeat. */
  hasSerialNumber: boolean;
}

export function shouldWait(request: ClientRequest): boolean {
  return true;
}
