/** `relevo probe` writes continuously, to show what a failover does to a client. Its parts are in `../probe/`. */
import { randomBytes } from 'node:crypto';
import process from 'node:process';
import { InvalidArgumentError } from 'commander';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import { hasCode } from '#library/index.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { Display, type Verdict } from '../probe/display.js';
import { Probe, type Summary } from '../probe/run.js';
import { parseSeconds, parseWholeNumber } from '../option-values.js';
import { findCommand, type Command } from '../command.js';
import { FAULTS } from './processes.js';

const WRITES_PER_SECOND = 20;
const WRITES_PER_SECOND_MAX = 1_000;
const REDRAW_MS = 100;
/** How long `probe COMMAND` writes before the command, and after it. */
const BEFORE_FAULT_MS = 1_000;
const AFTER_FAULT_MS = 2_000;

const EXIT_CODES: Readonly<Record<Verdict, ExitCode>> = {
  ok: ExitCode.ok,
  failed: ExitCode.negative,
  broken: ExitCode.negative,
  unchecked: ExitCode.unknown,
};

const HELP = `
Start it, and then stop the leader or terminate its host. It writes to a few
keys of its own, reads each write back, and removes them at the end.
A pause is the time from a request to the next successful answer. A write fails
if it gets an error, or no answer within --timeout.
With -o ndjson, each event is a line of JSON. -o json prints only the summary.

Exit codes, also after Ctrl+C:
  0  no write failed, was lost, or was applied twice
  1  a write failed, was lost, or was applied twice
  4  the cluster did not answer at the end, so the last writes are not checked`;

interface ProbeOptions {
  readonly prefix: string;
  readonly rate: number;
  readonly seconds?: number;
}

export const probe: Command<[string[]], ProbeOptions> = {
  name: 'probe',
  usage: '[command...]',
  summary:
    'write continuously, and show what a failover does: the leader, each pause, and writes that fail, are lost, or are applied twice',
  options(parser) {
    parser
      .option('--seconds <number>', 'stop after this time (default: at Ctrl+C)', parseSeconds)
      .option('--rate <number>', 'writes per second, at most', parseRate, WRITES_PER_SECOND)
      .option('--prefix <text>', 'the keys begin with this text', 'probe/')
      .addHelpText('after', HELP);
  },
  run(invocation, [[name, ...words]], options) {
    if (name === undefined) return probeOwnKeys(invocation, options);
    const fault = findCommand(FAULTS, name);
    if (fault === undefined)
      throw new UsageError(`probe can run only: ${FAULTS.map((each) => each.name).join(', ')}`);
    const needsName = fault.usage.startsWith('<');
    if (needsName && words.length === 0)
      throw new UsageError(`${name} needs a name, as in: probe kill leader`);
    const injectFault = (during: Invocation): Promise<ExitCode> => fault.run(during, [words], {});
    // Without a launcher the command only explains itself, so nothing must be written.
    return invocation.launcher
      ? probeDuring(injectFault, invocation, options)
      : injectFault(invocation);
  },
};

/** A probe occupies the prompt, so the command that causes the failure is an argument: `probe kill leader`. */
async function probeDuring(
  injectFault: (during: Invocation) => Promise<ExitCode>,
  invocation: Invocation,
  options: ProbeOptions,
): Promise<ExitCode> {
  const stop = new AbortController();
  const probing = invocation.until(stop.signal);
  const injectAndWait = async (): Promise<void> => {
    await sleepUnlessAborted(BEFORE_FAULT_MS, probing.signal);
    if (!probing.signal.aborted) await injectFault(probing);
    if (options.seconds === undefined) await sleepUnlessAborted(AFTER_FAULT_MS, probing.signal);
    else await exit;
  };
  const exit = probeOwnKeys(probing, options).finally(() => stop.abort());
  const faulted = injectAndWait().finally(() => stop.abort());
  // The probe and the fault must both have ended before the next prompt, even if one of them fails.
  await Promise.allSettled([exit, faulted]);
  return faulted.then(() => exit);
}

async function probeOwnKeys(invocation: Invocation, options: ProbeOptions): Promise<ExitCode> {
  // The random part keeps the keys of two probes apart.
  const prefix = `${options.prefix}${randomBytes(4).toString('hex')}/`;
  try {
    return await runProbe(invocation, prefix, options.rate, options.seconds);
  } catch (error) {
    if (!hasCode(error, 'permission-denied')) throw error;
    throw new UsageError(
      `this user may not read and write the keys ${prefix}*; choose other keys with --prefix`,
    );
  }
}

async function runProbe(
  invocation: Invocation,
  prefix: string,
  writesPerSecond: number,
  durationSeconds: number | undefined,
): Promise<ExitCode> {
  const client = await invocation.client();
  // This read checks the user's rights before the first output. The read is stale, so that it needs no leader.
  await client.range({ prefix }, { ...invocation.callOptions(), consistency: 'stale' });
  const display = new Display(invocation);
  const stop = new AbortController();
  const probeRun = new Probe(invocation, client, {
    prefix,
    writesPerSecond,
    stop: stop.signal,
    report: (event) => display.printEvent(event),
  });
  display.begin(prefix, writesPerSecond, durationSeconds);
  const deadline = invocation.cli.now() + (durationSeconds ?? Infinity) * 1_000;
  const abort = (): void => stop.abort();
  process.on('SIGTERM', abort);
  invocation.cli.stdout.whenClosed?.(abort);
  const timer = setInterval(() => {
    if (invocation.signal.aborted || invocation.cli.now() >= deadline) stop.abort();
    display.updateStatusLine(probeRun.counts, probeRun.waitingMs);
  }, REDRAW_MS);
  const summary = await probeRun.run().finally(() => {
    process.off('SIGTERM', abort);
    clearInterval(timer);
    display.clear();
  });
  const verdict = decideVerdict(summary);
  display.printSummary(summary, verdict);
  return EXIT_CODES[verdict];
}

function decideVerdict(summary: Summary): Verdict {
  const { lost, appliedTwice, appliedAfterRefusal, checked, failed } = summary;
  if (lost + appliedTwice + appliedAfterRefusal > 0) return 'broken';
  if (!checked) return 'unchecked';
  return failed > 0 ? 'failed' : 'ok';
}

function parseRate(text: string): number {
  const value = parseWholeNumber(text);
  if (value >= 1 && value <= WRITES_PER_SECOND_MAX) return value;
  throw new InvalidArgumentError(`Expected a number from 1 to ${WRITES_PER_SECOND_MAX}.`);
}
