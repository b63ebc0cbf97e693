/** A finding is the result of one check of `relevo doctor`. Its fields are also the JSON output of the command. */

export type Grade = 'ok' | 'warn' | 'bad' | 'skipped';

export interface Finding {
  readonly grade: Grade;
  /** The subject of the check, such as `disk space`. */
  readonly what: string;
  /** What the check observed, or why it was skipped. */
  readonly seen: string;
  /** What to do; empty if there is nothing to do. */
  readonly remedy: string;
}

export function okFinding(what: string, seen: string): Finding {
  return { grade: 'ok', what, seen, remedy: '' };
}

/** Reports a problem that needs attention, although the service still works. */
export function warnFinding(what: string, seen: string, remedy: string): Finding {
  return { grade: 'warn', what, seen, remedy };
}

/** Reports a problem that makes the command fail. */
export function badFinding(what: string, seen: string, remedy: string): Finding {
  return { grade: 'bad', what, seen, remedy };
}

export function skippedFinding(what: string, reason: string): Finding {
  return { grade: 'skipped', what, seen: `not checked: ${reason}`, remedy: '' };
}
