// Exercise 3: Whose log is newer (Raft paper, section 5.4.1)
//
// A node votes only for a candidate whose log is at least as up-to-date as its own. Write that
// comparison. Every new leader must have all committed entries, and any majority of the nodes must
// be able to elect one.
//
// Check your rule: npm run exercise -- newer-log

/** The last entry of a log. Both numbers are 0 if the log is empty. */
interface LastEntry {
  index: number;
  term: number;
}

export function isUpToDate(candidate: LastEntry, voter: LastEntry): boolean {
  return candidate.index >= voter.index;
}
