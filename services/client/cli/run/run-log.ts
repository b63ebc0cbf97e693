/** What `relevo run` says about its program. It names no value, because values may be secrets. */
import { quoteKey } from '#library/settings/layers.js';
import { errorCode } from '#runtime/lifecycle/file-calls.js';
import type { MemberAction } from '../../run/member.js';
import type { Printer } from '../output/printer.js';
import type { RunVersion } from './versions.js';

const NAMED_VARIABLES_MAX = 5;

export class RunLog {
  readonly #print: Printer;
  readonly #program: string;
  readonly #hasCheck: boolean;
  #lastNote = '';
  #lastFailure = '';
  #isOnTrial = false;

  constructor(print: Printer, program: string, hasCheck: boolean) {
    this.#print = print;
    this.#program = program;
    this.#hasCheck = hasCheck;
  }

  readonly note = (text: string): void => {
    this.#lastNote = text;
    this.#print.note(`relevo: ${text}`);
  };

  noteOnce(text: string): void {
    if (text !== this.#lastNote) this.note(text);
  }

  /** The limit for all variables together depends on the host, so only a start can tell. */
  readonly onFailedStart = (text: string, error: Error, { variables }: RunVersion): void => {
    const [largest] = [...variables.values()].sort((a, b) => b.value.length - a.value.length);
    const cause =
      errorCode(error) === 'E2BIG' && largest !== undefined
        ? `; the ${variables.size} settings are too large for an environment, and the largest is ${quoteKey(largest.key)}`
        : '';
    this.note(text + cause);
  };

  onAction(action: MemberAction<RunVersion>): void {
    const program = this.#program;
    if (action.type === 'terminate' && action.isChange) {
      this.note(`restarting ${program} for ${describeChange(action.from, action.to)}`);
    } else if (action.type === 'failed') {
      this.#lastFailure = `${program} ${action.reason}`;
      // After an exit, only a further start needs a message.
      if (action.isRunning) this.note(this.#lastFailure);
    } else if (action.type === 'start') {
      this.#isOnTrial = this.#hasCheck;
      if (action.cause === 'newest')
        this.note(`${this.#lastFailure}, so it gets the newest settings`);
      else if (action.cause === 'earlier')
        this.note(`${this.#lastFailure}, so it gets its previous settings back`);
    } else if (action.type === 'good' && action.isVerdict && this.#isOnTrial) {
      this.#isOnTrial = false;
      this.note(`the settings of ${program} are good`);
    }
  }
}

function describeChange(
  { variables: before }: RunVersion,
  { variables: after }: RunVersion,
): string {
  const names = [...new Set([...before.keys(), ...after.keys()])].filter(
    (name) => before.get(name)?.value !== after.get(name)?.value,
  );
  const others = names.splice(NAMED_VARIABLES_MAX).length;
  return `a change of ${names.join(', ')}${others > 0 ? ` and ${others} more` : ''}`;
}
