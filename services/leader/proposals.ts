/**
 * The entries that this leader proposes, and the clients that wait for them. Some entries are the leader's own,
 * and no client waits for them.
 *
 * A proposal is first queued. When the node has handled the current event (such as a batch of requests), Raft gets the
 * whole queue as one batch. A client's proposal is then remembered by its log index until it is applied. A queued
 * proposal that fails was certainly not executed. A proposal in the log has an unknown outcome, because the next leader
 * may still commit it.
 */
import { Heap, type HeapEntry } from '#core/collections/heap.js';
import { IdMap } from '#core/collections/id-map.js';
import {
  checkedText,
  checkText,
  isReadOnlyChange,
  limitedText,
  type Command,
  type CommandProblem,
  type Refused,
} from '#core/kv/index.js';
import type { EntryBody } from '#core/raft/index.js';
import { auditUnknown } from '#services/replica/audit.js';
import type { Ports } from '#services/replica/ports.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import type { WriteSource, Replies } from '#services/replica/replies.js';
import { check, checkEqual, sumOf } from '#core/invariants/checks.js';
import { LONG_TEXT_LENGTH, LongProposal } from './long-proposal.js';

/** The proposal of a client. It keeps the command, so that the leader need not decode its own entry. */
export interface Proposal extends WriteSource {
  readonly command: Command;
  /** The address of the client, if the audit log needs it. */
  readonly address: string | undefined;
  /** The size of the entry, with `PROPOSAL_OVERHEAD_BYTES`. */
  readonly bytes: number;
  /** The deadline that the command may give a key, or null. */
  readonly deadline: HeapEntry<null> | null;
}

/** The memory that a write takes besides its text. It limits the number of tiny writes. */
export const PROPOSAL_OVERHEAD_BYTES = 128;

export class Proposals {
  readonly #ports: Pick<Ports, 'report' | 'audit'>;
  readonly #counters: ReplicaCounters;
  readonly #replies: Replies;
  #queuedEntries: EntryBody[] = [];
  /** Parallel to `#queuedEntries`: the client's proposal, or null for an entry of the leader itself. */
  #queuedProposals: (Proposal | null)[] = [];
  readonly #inLog = new IdMap<Proposal>();
  readonly #deadlines = new Heap<null>();
  #openingSessionCount = 0;
  #hasMemberChange = false;
  #readOnlyChangeCount = 0;
  /** It stays here until it is applied or has failed. */
  #long: LongProposal<Proposal> | null = null;
  #bytes = 0;

  constructor(ports: Pick<Ports, 'report' | 'audit'>, counters: ReplicaCounters, replies: Replies) {
    this.#ports = ports;
    this.#counters = counters;
    this.#replies = replies;
  }

  get queued(): readonly EntryBody[] {
    return this.#queuedEntries;
  }

  /** The number of entries that are not in the log yet. */
  get countBeforeLog(): number {
    return this.#queuedEntries.length + this.#waitingLong.length;
  }

  /** The very long proposal, if it is not queued yet. The leader's own entries pass it meanwhile. */
  get #waitingLong(): Proposal[] {
    return this.#long?.isWaiting === true ? [this.#long.proposal] : [];
  }

  /** Whether a very long command is not applied yet. A second one would not be divided into steps. */
  get hasLongCommand(): boolean {
    return this.#long !== null;
  }

  /** When `tick` is due, in ms. */
  get deadline(): number {
    return this.#long?.deadline ?? Infinity;
  }

  /** The number of clients' proposals that are in the log and not applied yet. */
  get countInLog(): number {
    return this.#inLog.size;
  }

  /** The size of the clients' proposals that are queued, or in the log and not applied yet. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The earliest deadline that an unapplied proposal may give a key, in ms since 1970, or Infinity. */
  get earliestDeadlineMs(): number {
    return this.#deadlines.first?.key ?? Infinity;
  }

  /** The number of proposals that will open a session. They count towards the limit on sessions. */
  get openingSessions(): number {
    return this.#openingSessionCount;
  }

  /** Whether a change of a member is queued, or in the log and not applied yet. There is at most one. */
  get hasMemberChange(): boolean {
    return this.#hasMemberChange;
  }

  /** Whether an unapplied proposal closes the cluster for writes, or opens it. */
  get hasReadOnlyChange(): boolean {
    return this.#readOnlyChangeCount > 0;
  }

  /** Queues the command of a client. If the command cannot be encoded, the request is refused. */
  add(command: Command, source: WriteSource, address?: string): void {
    const text = limitedText(command);
    if (typeof text !== 'string') {
      this.#refuse(source, text);
      return;
    }

    const isLong = text.length > LONG_TEXT_LENGTH && this.#long === null;
    const problem = isLong ? null : checkText(command, text);
    if (problem !== null) {
      this.#refuse(source, problem);
      return;
    }

    const proposal = this.#createProposal(command, source, address, text);
    if (isLong) this.#long = new LongProposal(proposal, text);
    else this.#queue(proposal, text);
  }

  #queue(proposal: Proposal, text: string): void {
    this.#queuedProposals.push(proposal);
    this.#queuedEntries.push({ kind: 'command', text });
  }

  /** Does the next step for a very long command, if one is due. */
  tick(now: number): void {
    if (this.#long === null) return;
    const { proposal, text } = this.#long;
    const step = this.#long.tick(now);
    if (step === 'queue') this.#queue(proposal, text);

    const problem = step === 'check' ? checkText(proposal.command, text) : null;
    if (problem === null) return;
    this.#subtractFromTotals(proposal);
    this.#refuse(proposal, problem);
  }

  /**
   * Like `add`, for a command that becomes a part of the membership entry at `index`, and so passes the queue. Returns
   * its text, or null if the request is refused.
   */
  addAt(index: number, command: Command, source: WriteSource, address?: string): string | null {
    const text = checkedText(command);
    if (typeof text !== 'string') {
      this.#refuse(source, text);
      return null;
    }
    this.#inLog.set(index, this.#createProposal(command, source, address, text));
    return text;
  }

  #createProposal(
    command: Command,
    { connection, id, session, sequence }: WriteSource,
    address: string | undefined,
    text: string,
  ): Proposal {
    const bytes = text.length + PROPOSAL_OVERHEAD_BYTES;
    this.#bytes += bytes;
    if (command.kind === 'open-session') this.#openingSessionCount += 1;
    if (isMemberChange(command)) this.#hasMemberChange = true;
    if (changesReadOnly(command)) this.#readOnlyChangeCount += 1;
    const deadlineMs = deadlineSetBy(command);
    const deadline = deadlineMs === null ? null : this.#deadlines.add(deadlineMs, null);
    // A copy with `...source` would have its own hidden class in V8, which slows down property access.
    return { connection, id, session, sequence, command, address, bytes, deadline };
  }

  /** Queues an entry of the leader itself, by default at the end. No client waits for this entry. */
  addOwn(body: EntryBody, position = this.#queuedEntries.length): void {
    this.#queuedEntries.splice(position, 0, body);
    this.#queuedProposals.splice(position, 0, null);
  }

  /** Queues a command of the leader itself. If the command cannot be encoded, it is dropped. */
  addOwnCommand(command: Command): void {
    const text = checkedText(command);
    if (typeof text === 'string') this.addOwn({ kind: 'command', text });
    else this.#reportProblem(text);
  }

  /** Call it when Raft has appended the queued entries to the log, from `firstIndex` on. */
  onAppended(firstIndex: number): void {
    this.#queuedProposals.forEach((proposal, offset) => {
      if (proposal !== null) this.#inLog.set(firstIndex + offset, proposal);
    });
    this.#queuedEntries = [];
    this.#queuedProposals = [];
  }

  /** Whether a write with the same request id is proposed, and not applied yet. */
  hasAttempt({ session, sequence }: WriteSource): boolean {
    const isSame = (other: WriteSource | null): boolean =>
      other?.session === session && other.sequence === sequence;
    if (session === 0) return false;
    return (
      this.#queuedProposals.some(isSame) ||
      this.#inLog.some(isSame) ||
      this.#waitingLong.some(isSame)
    );
  }

  get(index: number): Proposal | undefined {
    return this.#inLog.get(index);
  }

  /** Removes and returns the proposal at this log index. The caller must answer it. */
  take(index: number): Proposal | undefined {
    const proposal = this.#inLog.get(index);
    if (proposal === undefined) return undefined;
    this.#inLog.delete(index);
    this.#subtractFromTotals(proposal);
    return proposal;
  }

  /** Empties the queue, and returns the proposals of clients. The caller must answer them with `not-done`. */
  takeQueued(): Proposal[] {
    const proposals = [...this.#queuedProposals, ...this.#waitingLong].filter(
      (each) => each !== null,
    );
    for (const proposal of proposals) this.#subtractFromTotals(proposal);
    this.#queuedEntries = [];
    this.#queuedProposals = [];
    return proposals;
  }

  /** Answers all proposals in the log with the outcome `unknown`. `reason` is the error message for the clients. */
  abandonInLog(reason: string): void {
    const proposals = this.#inLog.values();
    this.#inLog.clear();
    for (const proposal of proposals) this.#subtractFromTotals(proposal);
    this.#counters.proposalsFailed += proposals.length;
    for (const proposal of proposals) {
      // The next leader does not know the client, so only this node can record the request in the audit log.
      auditUnknown(this.#ports, proposal.command, proposal.address);
      this.#replies.unknown(proposal, reason);
    }
  }

  #subtractFromTotals(proposal: Proposal): void {
    const { command, bytes, deadline } = proposal;
    if (proposal === this.#long?.proposal) this.#long = null;
    this.#bytes -= bytes;
    if (deadline !== null) this.#deadlines.remove(deadline);
    if (command.kind === 'open-session') this.#openingSessionCount -= 1;
    if (isMemberChange(command)) this.#hasMemberChange = false;
    if (changesReadOnly(command)) this.#readOnlyChangeCount -= 1;
  }

  #refuse(source: WriteSource, problem: CommandProblem): void {
    this.#replies.refused(source, this.#reportProblem(problem));
  }

  /** Returns the refusal for a client. No text enters the log unchecked, because it could stop every node. */
  #reportProblem({ code, message }: CommandProblem): Omit<Refused, 'kind'> {
    if (code === 'too-large') return { code, message };
    this.#counters.unreadableCommands++;
    this.#ports.report({ type: 'command-refused', message });
    return {
      code: 'invalid',
      message: `nothing was written because of a bug; please report it: ${message}`,
    };
  }

  listRequests(): Proposal[] {
    return [...this.#queuedProposals, ...this.#waitingLong, ...this.#inLog.values()].filter(
      (each) => each !== null,
    );
  }

  checkInvariants(appliedIndex: number): void {
    checkEqual(
      'the two queues of proposals are parallel',
      this.#queuedProposals.length,
      this.#queuedEntries.length,
    );
    for (const [index] of this.#inLog)
      check('no proposal waits for an applied entry', index > appliedIndex);

    const proposals = this.listRequests();
    check(
      'a long command is a proposal',
      this.#long === null || proposals.includes(this.#long.proposal),
    );
    const bytes = sumOf(proposals, (proposal) => proposal.bytes);
    const openings = proposals.filter(({ command }) => command.kind === 'open-session');
    const changes = proposals.filter(({ command }) => isMemberChange(command));
    checkEqual('the proposed bytes are the sum of the proposals', this.#bytes, bytes);
    const expiring = proposals.filter(({ deadline }) => deadline !== null);
    checkEqual('the proposed deadlines are listed', this.#deadlines.size, expiring.length);
    checkEqual('the opening sessions are counted', this.#openingSessionCount, openings.length);
    checkEqual(
      'a proposed change of a member is noted',
      Number(this.#hasMemberChange),
      changes.length,
    );
    const switches = proposals.filter(({ command }) => changesReadOnly(command));
    checkEqual('the changes of read-only are counted', this.#readOnlyChangeCount, switches.length);
  }
}

function deadlineSetBy(command: Command): number | null {
  if (command.kind !== 'write' || command.operation.kind !== 'modify') return null;
  return command.operation.ttlMs > 0 ? (command.timeMs ?? 0) + command.operation.ttlMs : null;
}

const changesReadOnly = (command: Command): boolean =>
  command.kind === 'write' && isReadOnlyChange(command.operation);

const isMemberChange = (command: Command): boolean =>
  command.kind === 'write' && command.operation.kind === 'change-member';
