/**
 * The main loop of `relevo probe`: it writes, reads the keys back, and polls the state of the nodes. This file does the
 * I/O; the classes in `services/client/probe/` verify the results and measure the pauses.
 */
import type { NodeView } from '#proto/generated/relevo/v1/admin.js';
import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import { ClusterChanges, type NodeStatus } from '../../probe/cluster-changes.js';
import type { ProbeEvent } from '../../probe/events.js';
import { Ledger, type WriteCounts } from '../../probe/ledger.js';
import { Pauses } from '../../probe/pauses.js';
import { RelevoError, type CallOptions, type RelevoClient } from '#library/index.js';
import type { Invocation } from '../invocation.js';
import { exitCodeForError, Interrupted } from '../exit-code.js';

/** Nodes report their state to a proxy this often. */
const STATUS_INTERVAL_MS = 100;
const STATUS_TIMEOUT_MS = 2_000;
/** A read that takes longer probably waits for a leader. */
const SLOW_READ_MS = 50;
/** With this delay, a cluster that refuses every write causes only one line per second. */
const RETRY_DELAY_MS = 1_000;
/** The timeout for the last requests after the stop signal. Removing the keys then gets the same timeout again. */
const FINISH_TIMEOUT_MS = 3_000;

/** These problems occur in every failover, and other events cover them. The empty text means no problem. */
const ROUTINE_PROBLEMS: ReadonlySet<string> = new Set([
  '',
  'no-leader',
  'leader-silent',
  'behind',
  'no-quorum',
]);

/** The part of an error message that tells a caller its outcome, and how to repeat the request. */
const RETRY_ADVICE = /; (?:nothing happened|[a-z ]+ may have happened):[^.]*/;

export interface ProbeOptions {
  /** The prefix of all keys of this run. It ends with `/`. */
  readonly prefix: string;
  readonly writesPerSecond: number;
  /** Ends the run. */
  readonly stop: AbortSignal;
  readonly report: (event: ProbeEvent) => void;
}

export interface Summary extends WriteCounts {
  readonly seconds: number;
  readonly longestPauseMs: number;
  /** Whether a read after the last write has succeeded. If not, a lost or repeated write may be unnoticed. */
  readonly checked: boolean;
  /** The prefix of the keys that could not be removed, or null if they were removed. */
  readonly keysLeft: string | null;
}

export class Probe {
  readonly #invocation: Invocation;
  readonly #client: RelevoClient;
  readonly #options: ProbeOptions;
  readonly #ledger: Ledger;
  readonly #pauses = new Pauses();
  /** Cancels the requests that are still in flight `FINISH_TIMEOUT_MS` after the stop signal. */
  readonly #requestAbort = new AbortController();
  readonly #callOptions: Required<CallOptions>;
  /** A read does not end the pause of a failed write, because a read-only or full cluster still answers reads. */
  #hasLastWriteFailed = false;

  constructor(invocation: Invocation, client: RelevoClient, options: ProbeOptions) {
    this.#invocation = invocation;
    this.#client = client;
    this.#options = options;
    this.#ledger = new Ledger(options.prefix);
    this.#callOptions = {
      timeoutMs: invocation.settings.timeoutMs,
      signal: this.#requestAbort.signal,
    };
  }

  get counts(): WriteCounts {
    return this.#ledger.counts;
  }

  get waitingMs(): number {
    return this.#pauses.waitingMs(this.#now());
  }

  /** Rejects with a `RelevoError` if the first write is refused, because then the settings are wrong. */
  async run(): Promise<Summary> {
    const { stop, prefix } = this.#options;
    const startedMs = this.#now();
    const ended = new AbortController();
    const scheduleAbort = (): void =>
      void setTimeout(() => this.#requestAbort.abort(), FINISH_TIMEOUT_MS).unref();
    stop.addEventListener('abort', scheduleAbort, { once: true });
    const statusLoop = this.#pollCluster(ended.signal);
    try {
      while (!stop.aborted) await this.#runRound();
      const checked = !this.#requestAbort.signal.aborted && (await this.#readAndVerify());
      const now = this.#now();
      return {
        seconds: Math.round(now - startedMs) / 1_000,
        ...this.#ledger.counts,
        longestPauseMs: this.#pauses.longestMs(now),
        checked,
        keysLeft: (await this.#tryRemoveKeys()) ? null : prefix,
      };
    } finally {
      stop.removeEventListener('abort', scheduleAbort);
      ended.abort();
      await statusLoop;
    }
  }

  /** Writes, reads back, and sleeps. */
  async #runRound(): Promise<void> {
    const { writesPerSecond, stop } = this.#options;
    const nextRoundAt = this.#now() + 1_000 / writesPerSecond;
    const succeeded = (await this.#tryWrite()) && (await this.#readUnlessSlow());
    await sleepUnlessAborted(succeeded ? nextRoundAt - this.#now() : RETRY_DELAY_MS, stop);
  }

  async #tryWrite(): Promise<boolean> {
    const write = this.#ledger.next();
    this.#pauses.onRequest(this.#now());
    try {
      await this.#client.put(write.key, write.value, this.#callOptions);
    } catch (error) {
      if (!(error instanceof RelevoError)) throw error;
      const { outcome } = error;
      if (outcome === 'refused' && write.number === 1) throw error;
      this.#ledger.recordFailure(write, outcome);
      this.#hasLastWriteFailed = true;
      const reason = this.#describeFailure(error);
      this.#report([{ event: 'write-failed', write: write.number, outcome, reason }]);
      return false;
    }
    this.#ledger.recordSuccess(write);
    this.#hasLastWriteFailed = false;
    this.#report(this.#pauses.onSuccess(this.#now()));
    return true;
  }

  /**
   * Gives up a slow read if a later one can check the same writes. So it is a write that waits during an election, also
   * if the leader fails during a read. Returns false if the read has failed.
   */
  async #readUnlessSlow(): Promise<boolean> {
    if (this.#ledger.needsCheck) return this.#readAndVerify();
    const slow = AbortSignal.timeout(SLOW_READ_MS);
    return (await this.#readAndVerify(slow)) || slow.aborted;
  }

  /** Returns whether the read got an answer. Wrong data is reported as events, and does not change the result. */
  async #readAndVerify(giveUp?: AbortSignal): Promise<boolean> {
    this.#pauses.onRequest(this.#now());
    try {
      const { pairs } = await this.#client.range(
        { prefix: this.#options.prefix },
        { ...this.#callOptions, signal: giveUp ?? this.#callOptions.signal },
      );
      const stored = new Map(
        pairs.map(({ keyText, text, version }) => [keyText, { version, value: text }]),
      );
      if (!this.#hasLastWriteFailed) this.#report(this.#pauses.onSuccess(this.#now()));
      this.#report(this.#ledger.check(stored));
      return true;
    } catch (error) {
      if (!(error instanceof RelevoError)) throw error;
      if (giveUp?.aborted !== true)
        this.#report([{ event: 'read-failed', reason: this.#describeFailure(error) }]);
      return false;
    }
  }

  #describeFailure({ message, reason }: RelevoError): string {
    if (this.#requestAbort.signal.aborted) return 'no answer came before the probe ended';
    return reason + message.slice(reason.length).replace(RETRY_ADVICE, '');
  }

  async #tryRemoveKeys(): Promise<boolean> {
    const limits = { timeoutMs: FINISH_TIMEOUT_MS, signal: new AbortController().signal };
    try {
      await this.#client.delete({ prefix: this.#options.prefix }, limits);
      return true;
    } catch (error) {
      if (!(error instanceof RelevoError)) throw error;
      return false;
    }
  }

  async #pollCluster(ended: AbortSignal): Promise<void> {
    const changes = new ClusterChanges();
    // The warning would break the line with the counters. The event `no-proxy` replaces it.
    this.#invocation.proxyWarning.suppress();
    let hadLeader = false;
    while (!ended.aborted) {
      let events;
      try {
        const { nodes, lastFailover, proxyProblem } =
          await this.#invocation.status(STATUS_TIMEOUT_MS);
        const handover = lastFailover?.cause === 'handover' ? lastFailover : undefined;
        events = [
          ...changes.updateProxy(proxyProblem),
          ...changes.update(nodes.map(toNodeStatus), handover),
        ];
      } catch (error) {
        if (error instanceof Interrupted) return;
        if (exitCodeForError(error) === null || !(error instanceof Error)) throw error;
        events = changes.recordFailure(error.message);
      }
      if (events.some(({ event }) => event === 'leader')) {
        // The first event only names the leader at the start, and is not a change.
        if (hadLeader) this.#pauses.onLeaderChange();
        hadLeader = true;
      }
      this.#report(events);
      await sleepUnlessAborted(STATUS_INTERVAL_MS, ended);
    }
  }

  #report(events: readonly ProbeEvent[]): void {
    for (const event of events) this.#options.report(event);
  }

  #now(): number {
    return this.#invocation.cli.now();
  }
}

function toNodeStatus({ state, address, problem }: NodeView): NodeStatus {
  return {
    id: state?.nodeId ?? 0,
    name: state?.name ?? '',
    address,
    isReachable: problem !== 'unreachable' && problem !== 'silent',
    isVoter: state?.role !== NodeRole.NODE_ROLE_LEARNER,
    leaderTerm: state?.role === NodeRole.NODE_ROLE_LEADER ? state.term : 0,
    problem:
      state === undefined || ROUTINE_PROBLEMS.has(state.problem)
        ? null
        : { code: state.problem, text: state.problemText },
  };
}
