/**
 * The journal of an undo or import says which of its transactions were sent, and how each one ended. A transaction is
 * sent only after its entry `sent` is on the disk. So a crash can lose an answer, but never the fact that it was sent.
 *
 * The first line is `start`. Each further line is `sent KEYS`, `refused KEYS` or `written REVISION KEYS`. KEYS is a
 * JSON array of keys in base64, in the order of the transaction.
 */

/** A journal that does not begin with this line may lack transactions. */
export const JOURNAL_START = 'start';

/** A line that was cut short does not match, because it lacks its last bracket. */
const ENTRY = /^(sent|refused|written (\d+)) (\[[\w+/=",]*\])$/;
/**
 * Shows that entries may be hidden. After a failed sync, even a later entry that was synced may read as zeros after a
 * reboot. And a line with a key but no array is of another format.
 */
const UNREADABLE = /\0|^[^[\n]*"/m;

/** A transaction is `sent` first. If no other event follows, its outcome is unknown. */
export type WriteEvent =
  | { readonly kind: 'sent' | 'refused' }
  | { readonly kind: 'written'; readonly revision: number };

/** An entry begins with its line break, so that it cannot continue a line that was cut short. */
export function formatEntry(event: WriteEvent, keys: readonly string[]): string {
  const revision = event.kind === 'written' ? ` ${event.revision}` : '';
  return `\n${event.kind}${revision} ${JSON.stringify(keys)}`;
}

export class Journal {
  /** The revision at which each key was written. */
  readonly written = new Map<string, number>();
  /** The keys of each transaction that has no answer. */
  readonly unanswered: readonly (readonly string[])[];
  readonly #isComplete: boolean;
  readonly #unansweredKeys: ReadonlySet<string>;

  /** A missing journal is the empty text. */
  constructor(text: string) {
    const lines = text.split('\n');
    /** For each list of keys: how often it was sent, minus its answers. */
    const open = new Map<string, number>();
    for (const line of lines) {
      const [, kind, revision, list] = ENTRY.exec(line) ?? [];
      if (list === undefined) continue;
      open.set(list, (open.get(list) ?? 0) + (kind === 'sent' ? 1 : -1));
      if (revision === undefined) continue;
      for (const key of parseKeys(list)) this.written.set(key, Number(revision));
    }
    this.#isComplete = lines[0] === JOURNAL_START && !UNREADABLE.test(text);
    this.unanswered = [...open].filter(([, count]) => count > 0).map(([list]) => parseKeys(list));
    this.#unansweredKeys = new Set(this.unanswered.flat());
  }

  /** Whether the outcome of some transaction is unknown. */
  get hasUnknownOutcome(): boolean {
    return !this.#isComplete || this.unanswered.length > 0;
  }

  mayHaveWritten(key: string): boolean {
    return !this.#isComplete || this.#unansweredKeys.has(key) || this.written.has(key);
  }
}

const parseKeys = (list: string): string[] => list.match(/[\w+/=]+/g) ?? [];
