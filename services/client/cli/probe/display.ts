/** Prints the output of `relevo probe`: a line for each event, a live status line on a terminal, and a summary. */
import { shellQuote } from '#core/text/shell-quote.js';
import type { KeyState, NodeName, ProbeEvent, Violation } from '../../probe/events.js';
import type { WriteCounts } from '../../probe/ledger.js';
import { PAUSE_MS_MIN } from '../../probe/pauses.js';
import type { Invocation } from '../invocation.js';
import { CLEAR_LINE, render } from '../output/printer.js';
import type { Summary } from './run.js';

const RIGHT_MARGIN = 3;

const EVENT_COLORS = {
  leader: 'green',
  'node-back': 'green',
  'node-added': 'plain',
  'node-removed': 'plain',
  'write-found': 'plain',
  'node-down': 'yellow',
  'node-problem': 'yellow',
  'no-status': 'yellow',
  'no-proxy': 'yellow',
  'proxy-back': 'green',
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
    const endpoints = settings.endpoints.join(', ');
    print.line(`Writing to ${prefix} through ${endpoints}, ${writesPerSecond} times per second.`);
    print.line(`Each write is read back. ${until}`);
  }

  printEvent(event: ProbeEvent): void {
    const { print } = this.#invocation;
    const time = new Date();
    if (print.format === 'ndjson') print.json({ time: time.toISOString(), ...event });
    if (print.isJson) return;
    const text = print.colors[EVENT_COLORS[event.event]](describeEvent(event));
    this.clear();
    print.line(`${print.colors.dim(formatTime(time))}  ${text}`);
  }

  /** Redraws the status line. `waitingMs` is how long the probe has been waiting for a successful answer. */
  updateStatusLine(
    { acknowledged, failed, lost, appliedTwice }: WriteCounts,
    waitingMs: number,
  ): void {
    const { print, cli } = this.#invocation;
    if (!print.isInteractive) return;
    const isPaused = waitingMs >= PAUSE_MS_MIN;
    const text = isPaused
      ? `waiting for an answer: ${(waitingMs / 1_000).toFixed(1)} s`
      : `${acknowledged} writes, ${failed} failed, ${lost} lost, ${appliedTwice} applied twice`;
    // A line that wraps cannot be replaced.
    const line = `${formatTime(new Date())}  ${text}`.slice(0, cli.stdout.columns - RIGHT_MARGIN);
    cli.stdout.write(CLEAR_LINE + render(print.colors[isPaused ? 'yellow' : 'dim'](line)));
  }

  clear(): void {
    if (this.#invocation.print.isInteractive) this.#invocation.cli.stdout.write(CLEAR_LINE);
  }

  printSummary(summary: Summary, verdict: Verdict): void {
    const { print, cli } = this.#invocation;
    if (print.isJson) {
      print.json({ time: new Date().toISOString(), event: 'summary', verdict, ...summary });
      return;
    }
    print.line('');
    for (const [name, value] of summaryRows(summary)) print.line(`${name.padEnd(15)}${value}`);
    print.line(print.colors[verdict === 'ok' ? 'green' : 'red'](VERDICT_TEXT[verdict]));
    if (summary.keysLeft === null) return;
    print.line(
      `To remove the keys later: ${cli.command} del --prefix ${shellQuote(summary.keysLeft)}`,
    );
  }
}

function summaryRows(summary: Summary): readonly (readonly [string, string])[] {
  const { acknowledged, seconds, failed, unknown, appliedAfterRefusal } = summary;
  const unknownNote = unknown === 0 ? '' : ` (${unknown} with an unknown outcome)`;
  const appliedNote =
    appliedAfterRefusal === 0 ? '' : ` (${appliedAfterRefusal} applied despite the error)`;
  return [
    ['writes', `${acknowledged} acknowledged in ${seconds.toFixed(1)} s`],
    ['longest pause', formatDuration(summary.longestPauseMs)],
    ['failed', `${failed}${unknownNote}${appliedNote}`],
    ['lost', String(summary.lost)],
    ['applied twice', String(summary.appliedTwice)],
  ];
}

function describeEvent(event: ProbeEvent): string {
  switch (event.event) {
    case 'leader':
      return `${formatNode(event)} is the leader, in term ${event.term}${event.afterHandover ? ', after a handover' : ''}`;
    case 'node-down':
      if (event.hasShutDown) return `${formatNode(event)} has shut down`;
      return `${formatNode(event)} does not answer${event.wasLeader ? '; it was the leader' : ''}`;
    case 'node-problem':
      return `${formatNode(event)}: ${event.problem}`;
    case 'node-back':
      return `${formatNode(event)} is up`;
    case 'node-added':
      return `${formatNode(event)} was added to the cluster`;
    case 'node-removed':
      return `${formatNode(event)} was removed from the cluster`;
    case 'no-majority':
      return `no majority: ${event.answering} of ${event.voters} voters are up, so writes must wait`;
    case 'no-proxy':
      return `no proxy answers, so the nodes take the writes: ${event.reason}`;
    case 'proxy-back':
      return 'a proxy answers again';
    case 'no-status':
      return `cannot read the state of the nodes: ${event.reason}`;
    case 'pause':
      return `writes continue after a pause of ${formatDuration(event.ms)}`;
    case 'write-failed': {
      const effect = event.outcome === 'unknown' ? 'may have been applied' : 'was not applied';
      return `write ${event.write} failed, and ${effect}: ${event.reason}`;
    }
    case 'write-found':
      return `a failed write to ${event.key} was applied, once`;
    case 'read-failed':
      return `a read failed: ${event.reason}`;
    case 'lost':
      return describeViolation('LOST', event);
    case 'applied-twice':
      return describeViolation('APPLIED TWICE', event);
    case 'applied-after-refusal':
      return describeViolation('APPLIED ALTHOUGH REFUSED', event);
  }
}

function describeViolation(title: string, { key, count, expected, found }: Violation): string {
  const writes = count === 1 ? '1 write' : `${count} writes`;
  return `${title}: ${writes} to ${key}; expected ${formatState(expected)}, found ${formatState(found)}`;
}

const formatState = ({ version, value }: KeyState): string =>
  version === 0 ? 'no key' : `value ${value} in version ${version}`;

const formatNode = ({ name, address }: NodeName): string =>
  name === '' || address === '' ? name + address : `${name} (${address})`;

const formatDuration = (ms: number): string =>
  ms < 1_000 ? `${ms} ms` : `${(ms / 1_000).toFixed(1)} s`;

/** Formats the local time, such as `14:03:07.251`. */
const formatTime = (time: Date): string =>
  `${time.toTimeString().slice(0, 8)}.${String(time.getMilliseconds()).padStart(3, '0')}`;
