// Exercise 10: A repeated write (Raft paper, section 8)
//
// If a leader fails before it answers, the write is sent again, and may be in the log twice. So a
// client gives each write a serial number. Decide whether a write is a repeat. The state machine
// then returns the stored answer, and does not apply it. Each write must be applied exactly once.
// Unlike in the paper, a client may send several writes without waiting for their answers.
//
// Check your rule: npm run exercise -- repeated-write

/**
 * @param serialNumber The number of the write that is next in the log.
 * @param applied The numbers of this client's applied writes, oldest first. The list leaves out
 *   old writes that the client will not send again, so it may be empty.
 */
export function isRepeat(serialNumber: number, applied: number[]): boolean {
  return false;
}
