/**
 * Prints the output of `relevo probe`: a line for each event, and a summary at the end. On a terminal it also keeps a
 * live status line below the events.
 */
import type { KeyState, NodeName, ProbeEvent, Violation } from './core/events.js';
import type { WriteCounts } from './core/ledger.js';
import { PAUSE_MS_MIN } from './core/pauses.js';
import type { Invocation } from '../invocation.js';
import { rendered } from '../output/printer.js';
import { quoted } from '../prompt/shell-words.js';
import type { Summary } from './run.js';

const CLEAR_LINE = '\r\x1b[K';

const COLOR_OF = {
  leader: 'green',
  'node-back': 'green',
  'node-added': 'plain',
  'node-removed': 'plain',
  'write-found': 'plain',
  'node-down': 'yellow',
  'node-problem': 'yellow',
  'no-status': 'yellow',
  pause: 'yellow',
  'no-majority': 'red',
  'write-failed': 'red',
  'read-failed': 'red',
  lost: 'red',
  'applied-twice': 'red',
  'applied-after-refusal': 'red',
} as const satisfies Record<ProbeEvent['event'], string>;

/**
 * The result of a probe. It is `broken` if the data is wrong, `unchecked` if the last read failed, and `failed` if a
 * write ended with an error.
 */
export type Verdict = 'ok' | 'failed' | 'unchecked' | 'broken';

const VERDICT_TEXT: Readonly<Record<Verdict, string>> = {
  ok: 'OK: no write failed, was lost, or was applied twice.',
  failed: 'Some writes failed. No acknowledged write was lost, and none was applied twice.',
  unchecked: 'The cluster did not answer at the end, so the last writes could not be checked.',
  broken: 'ERROR: the stored data does not match the answers that this client got.',
};

export class Display {
  readonly #invocation: Invocation;

  constructor(invocation: Invocation) {
    this.#invocation = invocation;
  }

  begin(prefix: string, writesPerSecond: number, seconds: number | undefined): void {
    const { print, settings } = this.#invocation;
    if (print.isJson) return;
    const until = seconds === undefined ? 'Press Ctrl+C to stop.' : `It stops after ${seconds} s.`;
    const through = settings.endpoints.join(', ');
    print.line(`Writing to ${prefix} through ${through}, ${writesPerSecond} times per second.`);
    print.line(`Each write is read back. ${until}`);
  }

  event(event: ProbeEvent): void {
    const { print } = this.#invocation;
    const time = new Date();
    if (print.form === 'ndjson') print.json({ time: time.toISOString(), ...event });
    if (print.isJson) return;
    const text = print.colors[COLOR_OF[event.event]](eventText(event));
    this.clear();
    print.line(`${print.colors.dim(clockText(time))}  ${text}`);
  }

  /** Replaces the last line of a terminal. */
  progress({ acknowledged, failed, lost, appliedTwice }: WriteCounts, waitingMs: number): void {
    const { print, cli } = this.#invocation;
    if (!print.decorated) return;
    const isPaused = waitingMs >= PAUSE_MS_MIN;
    const text = isPaused
      ? `waiting for an answer: ${(waitingMs / 1_000).toFixed(1)} s`
      : `${acknowledged} writes, ${failed} failed, ${lost} lost, ${appliedTwice} applied twice`;
    // A line that wraps cannot be replaced.
    const line = `${clockText(new Date())}  ${text}`.slice(0, cli.stdout.columns - 3);
    cli.stdout.write(CLEAR_LINE + rendered(print.colors[isPaused ? 'yellow' : 'dim'](line)));
  }

  clear(): void {
    if (this.#invocation.print.decorated) this.#invocation.cli.stdout.write(CLEAR_LINE);
  }

  /** Prints the totals and the verdict. `command` is the program with which the user can delete leftover keys. */
  summary(summary: Summary, verdict: Verdict, command: string): void {
    const { print } = this.#invocation;
    if (print.isJson) {
      print.json({ time: new Date().toISOString(), event: 'summary', verdict, ...summary });
      return;
    }
    print.line('');
    for (const [name, value] of summaryRows(summary)) print.line(`${name.padEnd(15)}${value}`);
    print.line(print.colors[verdict === 'ok' ? 'green' : 'red'](VERDICT_TEXT[verdict]));
    if (summary.keysLeft === null) return;
    print.line(`To remove the keys later: ${command} del --prefix ${quoted(summary.keysLeft)}`);
  }
}

function summaryRows(summary: Summary): readonly (readonly [string, string])[] {
  const { acknowledged, seconds, failed, unknown, appliedAfterRefusal } = summary;
  const doubt = unknown === 0 ? '' : ` (${unknown} with an unknown outcome)`;
  const wrong =
    appliedAfterRefusal === 0 ? '' : ` (${appliedAfterRefusal} applied despite the error)`;
  return [
    ['writes', `${acknowledged} acknowledged in ${seconds.toFixed(1)} s`],
    ['longest pause', durationText(summary.longestPauseMs)],
    ['failed', `${failed}${doubt}${wrong}`],
    ['lost', String(summary.lost)],
    ['applied twice', String(summary.appliedTwice)],
  ];
}

function eventText(event: ProbeEvent): string {
  switch (event.event) {
    case 'leader':
      return `${nodeText(event)} is the leader, in term ${event.term}`;
    case 'node-down':
      return `${nodeText(event)} does not answer${event.wasLeader ? '; it was the leader' : ''}`;
    case 'node-problem':
      return `${nodeText(event)}: ${event.problem}`;
    case 'node-back':
      return `${nodeText(event)} is up`;
    case 'node-added':
      return `${nodeText(event)} was added to the cluster`;
    case 'node-removed':
      return `${nodeText(event)} was removed from the cluster`;
    case 'no-majority':
      return `no majority: ${event.answering} of ${event.voters} voters are up, so writes must wait`;
    case 'no-status':
      return `cannot read the state of the nodes: ${event.reason}`;
    case 'pause':
      return `writes continue after a pause of ${durationText(event.ms)}`;
    case 'write-failed': {
      const effect = event.outcome === 'unknown' ? 'may have been applied' : 'was not applied';
      return `write ${event.write} failed, and ${effect}: ${event.reason}`;
    }
    case 'write-found':
      return `a failed write to ${event.key} was applied, once`;
    case 'read-failed':
      return `a read failed: ${event.reason}`;
    case 'lost':
      return violationText('LOST', event);
    case 'applied-twice':
      return violationText('APPLIED TWICE', event);
    case 'applied-after-refusal':
      return violationText('APPLIED ALTHOUGH REFUSED', event);
  }
}

function violationText(title: string, { key, count, expected, found }: Violation): string {
  const writes = count === 1 ? '1 write' : `${count} writes`;
  return `${title}: ${writes} to ${key}; expected ${stateText(expected)}, found ${stateText(found)}`;
}

const stateText = ({ version, value }: KeyState): string =>
  version === 0 ? 'no key' : `value ${value} in version ${version}`;

const nodeText = ({ name, address }: NodeName): string =>
  name === '' || address === '' ? name + address : `${name} (${address})`;

const durationText = (ms: number): string =>
  ms < 1_000 ? `${ms} ms` : `${(ms / 1_000).toFixed(1)} s`;

/** Formats the local time, such as `14:03:07.251`. */
const clockText = (time: Date): string =>
  `${time.toTimeString().slice(0, 8)}.${String(time.getMilliseconds()).padStart(3, '0')}`;
