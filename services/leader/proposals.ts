/**
 * The entries that this leader proposes, and the clients that wait for them. Some entries are the leader's own,
 * and no client waits for them.
 *
 * A proposal is first queued. When the node has handled the current event (such as a batch of requests), Raft gets the
 * whole queue as one batch. A client's proposal is then remembered by its log index until it is applied. A queued
 * proposal that fails was certainly not executed. A proposal in the log has an unknown outcome, because the next leader
 * may still commit it.
 */
import { utf8Length } from '#core/collections/utf8-length.js';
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
import { commandBody, type EntryBody } from '#core/raft/index.js';
import { auditUnknown } from '#services/replica/audit.js';
import type { Ports } from '#services/replica/ports.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import type { WriteSource, Replies } from '#services/replica/replies.js';
import { check, checkEqual, sumOf } from '#core/invariants/checks.js';
import { LONG_COMMAND_BYTES, LongCommandSteps } from './long-command.js';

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
  readonly #longBytes: number;
  #queuedEntries: EntryBody[] = [];
  /** Parallel to `#queuedEntries`: the client's proposal, or null for an entry of the leader itself. */
  #queuedProposals: (Proposal | null)[] = [];
  readonly #inLog = new IdMap<Proposal>();
  readonly #deadlines = new Heap<null>();
  #openingSessionCount = 0;
  #hasMemberChange = false;
  #readOnlyChangeCount = 0;
  #longCount = 0;
  /** Raft gets the queue only after these steps. It is null unless a very long command is queued. */
  #steps: LongCommandSteps | null = null;
  #bytes = 0;

  constructor(
    ports: Pick<Ports, 'report' | 'audit'>,
    counters: ReplicaCounters,
    replies: Replies,
    longBytes = LONG_COMMAND_BYTES,
  ) {
    this.#longBytes = longBytes;
    this.#ports = ports;
    this.#counters = counters;
    this.#replies = replies;
  }

  get queued(): readonly EntryBody[] {
    return this.#queuedEntries;
  }

  /** Whether the queue waits for the steps of a very long command. */
  get isHeld(): boolean {
    return this.#steps !== null;
  }

  /** Whether a very long command is not applied yet. */
  get hasLongCommand(): boolean {
    return this.#longCount > 0;
  }

  /** When `tick` is due, in ms. */
  get deadline(): number {
    return this.#steps?.deadline ?? Infinity;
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

    // To measure a new text, V8 first copies it. For a very long one, that would lengthen the longest step.
    const bytes = this.#isLong(text.length) ? text.length : utf8Length(text);
    const isLong = this.#isLong(bytes + PROPOSAL_OVERHEAD_BYTES);
    const problem = isLong ? null : checkText(command, text);
    if (problem !== null) {
      this.#refuse(source, problem);
      return;
    }

    if (isLong) this.#steps = new LongCommandSteps();
    this.#queuedProposals.push(this.#createProposal(command, source, address, bytes));
    this.#queuedEntries.push(commandBody(text, bytes));
  }

  /** Does the next step for a very long command, if one is due. */
  tick(now: number): void {
    const step = this.#steps?.tick(now);
    if (step === 'release') this.#steps = null;
    if (step === 'check') this.#queuedEntries.forEach((body, at) => this.#checkIfLong(body, at));
  }

  /** Also finds the exact size. A no-op takes the place of a command that is refused. */
  #checkIfLong(body: EntryBody, position: number): void {
    const proposal = this.#queuedProposals[position];
    if (!proposal || !this.#isLong(proposal.bytes) || body.kind !== 'command') return;
    const problem = checkText(proposal.command, body.text);
    if (problem === null) {
      const textBytes = utf8Length(body.text);
      const bytes = textBytes + PROPOSAL_OVERHEAD_BYTES;
      this.#queuedEntries[position] = commandBody(body.text, textBytes);
      this.#queuedProposals[position] = { ...proposal, bytes };
      this.#bytes += bytes - proposal.bytes;
      return;
    }
    this.#queuedEntries[position] = { kind: 'no-op' };
    this.#queuedProposals[position] = null;
    this.#subtractFromTotals(proposal);
    this.#refuse(proposal, problem);
  }

  #isLong(proposalBytes: number): boolean {
    return proposalBytes > this.#longBytes;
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
    this.#inLog.set(index, this.#createProposal(command, source, address, utf8Length(text)));
    return text;
  }

  #createProposal(
    command: Command,
    { connection, id, session, sequence }: WriteSource,
    address: string | undefined,
    textBytes: number,
  ): Proposal {
    const bytes = textBytes + PROPOSAL_OVERHEAD_BYTES;
    this.#bytes += bytes;
    if (this.#isLong(bytes)) this.#longCount += 1;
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
  addOwnCommand(command: Command, position?: number): void {
    const text = checkedText(command);
    if (typeof text === 'string') this.addOwn(commandBody(text, utf8Length(text)), position);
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
    return this.#queuedProposals.some(isSame) || this.#inLog.some(isSame);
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
    const proposals = this.#queuedProposals.filter((each) => each !== null);
    this.#steps = null;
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

  #subtractFromTotals({ command, bytes, deadline }: Proposal): void {
    if (this.#isLong(bytes)) this.#longCount -= 1;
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
    return [...this.#queuedProposals, ...this.#inLog.values()].filter((each) => each !== null);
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
    const long = proposals.filter(({ bytes }) => this.#isLong(bytes));
    checkEqual('the long commands are counted', this.#longCount, long.length);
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
