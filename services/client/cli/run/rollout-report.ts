/** The work of `relevo rollout`: it follows the records, and prints what `run/progress.ts` makes of them. */
import { quoteText } from '#core/text/safe-text.js';
import type { RelevoClient } from '#library/index.js';
import { followSettings } from '#library/settings/follow.js';
import { toSources, type Snapshot } from '#library/settings/layers.js';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import { LEASE_MS } from '../../run/member.js';
import {
  judgeProgress,
  type MemberProgress,
  type Progress,
  type Store,
} from '../../run/progress.js';
import { failureOf, type Records } from '../../run/records.js';
import { ExitCode } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { formatCommand } from '../undo/undo-command.js';
import { readPermitted } from './rights.js';
import type { RolloutKeys } from './rollout-keys.js';
import { describeStore } from './versions.js';

export interface ReportOptions {
  readonly expect: number;
  /** In seconds. */
  readonly wait: number;
  readonly retry?: true;
}

const STEPS: Readonly<Record<MemberProgress['step'], string>> = {
  unseen: 'has not seen the newest settings',
  waiting: 'runs older settings',
  turn: 'has the turn',
  trial: 'has not proved the newest settings',
  done: 'runs the newest settings',
};

export async function reportRollout(
  invocation: Invocation,
  keys: RolloutKeys,
  options: ReportOptions,
): Promise<ExitCode> {
  const client = await invocation.client();
  const read = (): Promise<Snapshot> =>
    readPermitted(client, [keys.source], invocation.callOptions());
  const report = new Report(invocation, client, keys, options);
  if (options.retry) await report.retry(await read());
  await report.update(await read());

  const ended = new AbortController();
  const signals = [ended.signal, invocation.signal];
  let failure: { error: unknown } | undefined;
  const fail = (error: unknown): void => {
    failure = { error };
    ended.abort();
  };
  const listener = {
    onSnapshot: (snapshot: Snapshot) =>
      report.update(snapshot).then(() => (report.isFinal ? ended.abort() : undefined), fail),
    onRefused: fail,
    onStale: () => invocation.print.note('The cluster does not answer.'),
    onFresh: () => invocation.print.note('The cluster answers again.'),
  };
  const waitMs = options.wait * 1_000;
  if (report.isFinal) ended.abort();
  else followSettings(client, [keys.source], listener, signals);
  // A member that has lost its lease, or is just starting, is listed after a moment.
  await sleepUnlessAborted(Math.min(LEASE_MS, waitMs), ...signals);
  report.stopWaitingForMembers();
  if (!report.isFinal) await sleepUnlessAborted(waitMs - LEASE_MS, ...signals);
  ended.abort();
  if (invocation.signal.aborted) return ExitCode.interrupted;
  if (failure !== undefined) throw failure.error;
  return report.conclude();
}

class Report {
  readonly #invocation: Invocation;
  readonly #client: RelevoClient;
  readonly #keys: RolloutKeys;
  readonly #options: ReportOptions;
  #progress: Progress | null = null;
  #store: Store = { tags: {}, writtenAt: 0 };
  #waitsForMembers = true;

  constructor(
    invocation: Invocation,
    client: RelevoClient,
    keys: RolloutKeys,
    options: ReportOptions,
  ) {
    this.#invocation = invocation;
    this.#client = client;
    this.#keys = keys;
    this.#options = options;
  }

  get isFinal(): boolean {
    const { failed = null, isDone = false, members = [] } = this.#progress ?? {};
    const isComplete = members.length >= this.#options.expect;
    return failed !== null || (isDone && (isComplete || !this.#waitsForMembers));
  }

  stopWaitingForMembers(): void {
    this.#waitsForMembers = false;
  }

  /** Ends the turn that has failed. If that write loses a race, somebody else has ended it. */
  async retry(snapshot: Snapshot): Promise<void> {
    const records = this.#recordsOf(snapshot);
    const { value, revision } = records.turn;
    if (value === null || failureOf(value, records) === null) return;
    const txn = this.#keys.toTxn({ turn: { value: null, revision } });
    await this.#client.txn(txn, this.#invocation.callOptions());
  }

  /** Reads the members' prefixes at the revision of the records, and prints what is new. */
  async update(snapshot: Snapshot): Promise<void> {
    const records = this.#recordsOf(snapshot);
    const tags = Array.from(records.members.values(), ({ value }) => value.newest);
    const prefixes = new Set([...tags, records.turn.value?.tags ?? {}].flatMap(Object.keys));
    const options = {
      ...this.#invocation.callOptions(),
      revision: records.revision,
    };
    const store = describeStore(
      await readPermitted(this.#client, toSources([...prefixes]), options),
    );
    if (this.isFinal) return;

    const before = this.#progress?.members;
    const { members } = (this.#progress = judgeProgress(records, (this.#store = store)));
    if (before === undefined)
      this.#say('members', `${this.#keys.prefix} has ${count(members)}`, { count: members.length });
    for (const member of members.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      const old = before?.find(({ id }) => id === member.id);
      if (old === undefined || describe(old) !== describe(member))
        this.#say('member', describe(member), member);
    }
    for (const { id, name } of before ?? [])
      if (!records.members.has(id)) this.#say('left', `${quoteText(name)} has left`, { id, name });
  }

  conclude(): ExitCode {
    const { failed = null, isDone = false, members = [] } = this.#progress ?? {};
    const { expect, wait } = this.#options;
    if (isDone && members.length >= expect) {
      this.#say('done', `The newest settings have arrived at ${count(members)}.`, {
        count: members.length,
      });
      return ExitCode.ok;
    }

    const lines: string[] = [];
    if (failed !== null) {
      lines.push(`the rollout has stopped, because ${quoteText(failed.name)} ${failed.failure}`);
      if (!failed.wasHealthy)
        lines.push(
          'It was not healthy before the change either. If the cause is its own, repair it or stop it, and then try again.',
        );
      lines.push(...this.#adviseAfter(failed.lastGood, Object.keys(failed.tags)));
    } else if (isDone) {
      lines.push(
        `${this.#keys.prefix} has ${count(members)}, but --expect is ${expect}; check the prefix, and the logs of the replicas`,
      );
    } else {
      lines.push(`the newest settings have not arrived everywhere after ${wait} s:`);
      for (const member of members)
        if (member.step !== 'done' || member.isBlocking) lines.push(`  ${describe(member)}`);
    }
    const { print } = this.#invocation;
    if (print.isJson) print.json({ event: 'failed', name: failed?.name, text: lines.join('\n') });
    for (const [at, line] of lines.entries()) print.note(at === 0 ? `relevo: ${line}` : line);
    return ExitCode.negative;
  }

  #adviseAfter(good: NonNullable<Progress['failed']>['lastGood'], prefixes: string[]): string[] {
    const changed = prefixes.filter((prefix) => good?.tags[prefix] !== this.#store.tags[prefix]);
    const from = good === null || good.revision === 0 ? [] : ['--from', good.revision + 1];
    const history = (prefix: string): string =>
      `  ${formatCommand(this.#invocation, 'history', ['--diff', ...from], { key: Buffer.from(prefix) })}`;
    const retry = formatCommand(this.#invocation, 'rollout', ['--retry'], {
      key: Buffer.from(this.#keys.prefix),
    });
    return [
      ...(changed.length > 0 ? ['This shows what has changed since the last good settings:'] : []),
      ...changed.map(history),
      'The next change continues the rollout. To try the same settings again:',
      `  ${retry}`,
    ];
  }

  #recordsOf({ parts, revision }: Snapshot): Records {
    return this.#keys.parse(parts[0]?.pairs ?? [], revision);
  }

  #say(event: string, text: string, fields: object): void {
    const { print } = this.#invocation;
    if (print.isJson) print.json({ event, ...fields });
    else print.line(text);
  }
}

const count = ({ length }: readonly unknown[]): string =>
  `${length} member${length === 1 ? '' : 's'}`;

function describe({ name, state, step, isBlocking }: MemberProgress): string {
  const condition = state === 'unhealthy' || state === 'stopping' ? ` is ${state}, and` : '';
  const blocks = isBlocking ? '. The healthy members wait for it: repair it, or stop it' : '';
  return `${quoteText(name)}${condition} ${STEPS[step]}${blocks}`;
}
