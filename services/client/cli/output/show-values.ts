/**
 * The rule for commands that show a value only in passing, as in a plan. A value may be a secret, and a pipeline keeps
 * its log for many readers. A pipeline may have a terminal too, but then it needs `--yes`.
 */

export interface ValueOptions {
  readonly showValues?: true;
  readonly yes?: true;
}

/** `isForPerson` says whether the text goes to a terminal. */
export const showsValues = ({ showValues, yes }: ValueOptions, isForPerson: boolean): boolean =>
  showValues ?? (isForPerson && !yes);
