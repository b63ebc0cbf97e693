/**
 * Defines how a node or a proxy ends. The exit status tells a supervisor such as systemd whether a restart can help.
 */

/** The exit statuses. `broken` (EX_SOFTWARE of sysexits) means a violated invariant or a failed disk. */
export const EXIT = { ok: 0, failed: 1, wrongSettings: 2, broken: 70 } as const;

/** The process can't start, for example because a directory or port can't be used. The message names the remedy. */
export class StartRefused extends Error {
  override readonly name: string = 'StartRefused';
}
