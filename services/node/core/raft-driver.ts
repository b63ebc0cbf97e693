/**
 * Connects Raft to the other parts of the node. It carries out Raft's effects in their order, passes completed disk
 * writes to Raft, and informs the request handler when the leader changes.
 */
import {
  logIndex,
  type SnapshotMeta,
  type Effect,
  type EffectOf,
  type Entry,
  type LogIndex,
  type NodeId,
  type RaftEvent,
  type Term,
} from '../../../core/raft/index.js';
import { CommandMalformed, type Applied, type Command } from '../../../core/kv/index.js';
import { encodeCommand } from '../../../core/kv/index.js';
import { formatProblem, PROGRAM } from '../../../core/call/versions.js';
import type { StorageEvent } from '../../../core/storage/index.js';
import { LeaderDuties } from '../../leader/core/index.js';
import { askAgain, followLeader, OWN_READ } from './contact.js';
import { countBytes, countReplicated } from './event-work.js';
import { addRecords, cutRecords, isAboutMembers, proposeAgain } from './members.js';
import type { Failure } from './node-health.js';
import type { Parts, TimedEntry } from './parts.js';
import { acceptProposals } from './proposals.js';
import { NODE_RULES } from './rules.js';

/** The maximum number of entries that the log keeps for a follower that is still receiving a snapshot. */
const TRANSFER_ENTRIES_MAX = 200_000;
/**
 * The same limit in bytes, as a share of the snapshot's size: sending a large one takes longer, and more is written
 * meanwhile.
 */
const TRANSFER_SHARE = 0.5;
const CHUNK_BYTES = 256 * 1024;

export function stepRaft(parts: Parts, event: RaftEvent, now: number): void {
  parts.work.step = 0;
  for (const effect of parts.raft.step(event, now)) carryOut(parts, effect, now);
  if (parts.timedEntry !== null) measureCommit(parts, parts.timedEntry, now);
}

/** Proposes the pending entries of the request handler. */
export function propose(parts: Parts, now: number): void {
  const { raft, requests: handler, counters, duties } = parts;
  const { proposals } = handler;
  if (parts.applier.store.awaitsEpoch) proposeEpochFirst(parts);
  const { bodies } = proposals;
  counters.proposed += bodies.length;
  parts.work.step = 0;
  const effects = raft.step({ type: 'propose', bodies }, now);
  const appended = effects.find((effect) => effect.type === 'append-log');
  if (appended?.entries[0]) {
    const first = appended.entries[0].index;
    acceptProposals(proposals, first);
    if (duties?.isEnding === true) duties.proposalsAccepted();
    parts.timedEntry ??= { index: first, at: now };
  }
  for (const effect of effects) carryOut(parts, effect, now);
  if (parts.timedEntry !== null) measureCommit(parts, parts.timedEntry, now);
}

/**
 * In a restored cluster no command may come before the epoch. Raft may refuse or lose a proposal, so each one begins with the
 * epoch until that is applied. Only the first has an effect.
 */
function proposeEpochFirst({ requests: { proposals }, ports }: Parts): void {
  const [first] = proposals.bodies;
  if (first?.kind === 'command' && first.text.startsWith('"begin-epoch"')) return;
  const clockUs = Math.max(0, ports.wallClockMs?.() ?? 0) * 1_000;
  proposals.bodies.unshift({
    kind: 'command',
    text: encodeCommand({ kind: 'begin-epoch', clockUs }),
  });
  proposals.origins.unshift(null);
}

/** Ends the measurement of the commit time if the entry is committed. */
function measureCommit(parts: Parts, { index, at }: TimedEntry, now: number): void {
  const { raft, counters } = parts;
  if (raft.commitIndex < index) return;
  counters.commits += 1;
  counters.commitMs += now - at;
  parts.timedEntry = null;
}

function carryOut(parts: Parts, effect: Effect, now: number): void {
  const { storage, requests: handler, members, health, work } = parts;
  switch (effect.type) {
    case 'send':
      if (effect.message.type === 'append-request') {
        countReplicated(work, effect.message.entries);
      }
      parts.ports.network.send(effect.to, { type: 'raft', message: effect.message });
      return;
    case 'append-log':
      countReplicated(work, effect.entries);
      storage.append(effect.entries);
      if (effect.entries.some(isAboutMembers)) {
        addRecords(members, effect.entries, parts.applier.store.appliedIndex);
      }
      return;
    case 'persist-vote':
      storage.saveVote(effect.vote);
      return;
    case 'truncate-log':
      storage.truncate(effect.from);
      cutRecords(members, effect.from);
      return;
    case 'commit':
      storage.noteCommit(effect.index);
      return;
    case 'read-ready':
      if (effect.id === OWN_READ) health.contact.index = effect.index;
      else handler.reads.confirmed(effect.id, effect.index);
      return;
    case 'read-failed':
      if (effect.id === OWN_READ) askAgain(health.contact, now);
      else handler.reads.failed(effect.id, effect.reason, parts.raft.leader);
      return;
    case 'proposal-refused':
      handler.proposalRefused(effect.reason, effect.leader);
      parts.duties?.proposalsRefused();
      proposeAgain(members);
      return;
    case 'send-snapshot':
      readChunk(parts, effect);
      return;
    case 'store-snapshot':
      storage.storeSnapshot(effect.snapshot, effect.offset, effect.data);
      return;
    case 'role-changed':
      roleChanged(parts, effect.role, effect.term, effect.leader, now);
      return;
    case 'transfer-ended':
      transferEnded(parts);
      return;
    case 'entries-lost':
    case 'decision':
      parts.ports.report(effect);
      return;
    case 'membership-changed':
      parts.ports.report({ type: 'membership', ...effect.membership });
      return;
    case 'change-refused':
      parts.ports.report({ type: 'decision', text: `membership: ${effect.reason}` });
  }
}

function roleChanged(
  parts: Parts,
  role: string,
  term: Term,
  leader: NodeId | null,
  now: number,
): void {
  const { requests: handler, counters, health } = parts;
  if (role === 'candidate') counters.elections++;
  if (leader !== health.contact.leader) counters.leaderChanges++;
  if (followLeader(health.contact, parts.config.nodeId, { leader, term }, now)) {
    handler.leaderChanged();
  }
  if (role === 'leader' && parts.duties === null) {
    const { lastIndex } = parts.raft;
    const { leaseTermMs } = parts.config.rules?.node ?? NODE_RULES;
    parts.duties = new LeaderDuties(parts.config.leader, now, (ttlMs, granted) =>
      leaseTermMs(ttlMs, granted <= lastIndex),
    );
    proposeAgain(parts.members);
    if (parts.applier.store.awaitsEpoch) proposeEpochFirst(parts);
  } else if (role !== 'leader' && parts.duties !== null) {
    parts.duties = null;
    // Another leader may replace the entry.
    parts.timedEntry = null;
    parts.storage.keepSnapshots([]);
    handler.leadershipLost();
  }
  health.checkAt = now;
  parts.ports.report({ type: 'role', role, term, leader });
}

function transferEnded(parts: Parts): void {
  const { health, raft } = parts;
  if (health.stopping && raft.transferTarget === null) health.handedOver = true;
}

/** Handles the completion or the failure of a storage operation. */
export function stored(parts: Parts, event: StorageEvent, now: number): void {
  switch (event.type) {
    case 'log-durable':
      stepRaft(parts, event, now);
      if (parts.earlySnapshot !== null) releaseLog(parts, parts.earlySnapshot, now);
      return;
    case 'vote-durable':
    case 'snapshot-stored':
      stepRaft(parts, event, now);
      return;
    case 'snapshot-saved':
      snapshotSaved(parts, event.snapshot, now);
      return;
    case 'snapshot-installed':
      snapshotInstalled(parts, event.snapshot, now);
      return;
    case 'snapshot-rejected':
      stepRaft(parts, { type: 'snapshot-rejected', index: event.index }, now);
      parts.ports.report({
        type: 'decision',
        text: `the snapshot of index ${event.index} did not verify: ${event.reason}`,
      });
      return;
    case 'snapshot-read':
      countBytes(parts.work, event.data.length);
      sendChunk(parts, event, now);
      return;
    case 'identity-saved':
      askForLeadership(parts, now);
      return;
    case 'failed':
      fail(
        parts,
        { code: event.code === 'full' ? 'disk-full' : 'failed', message: event.message },
        now,
      );
  }
}

function readChunk(parts: Parts, { to, term, snapshot, offset }: EffectOf<'send-snapshot'>): void {
  const { chunkBytes = CHUNK_BYTES } = parts.config;
  const token = parts.nextToken++;
  parts.chunks.set(token, { to, term, snapshot });
  parts.storage.readSnapshot(snapshot.index, offset, chunkBytes, token);
}

/** Sends a chunk that was read, if this node still leads in the same term. */
function sendChunk(
  parts: Parts,
  { token, offset, data }: StorageEvent & { readonly type: 'snapshot-read' },
  now: number,
): void {
  const { chunks, raft } = parts;
  const chunk = chunks.get(token);
  chunks.delete(token);
  if (chunk === undefined || raft.role !== 'leader' || raft.term !== chunk.term) return;
  const { to, term, snapshot } = chunk;
  if (data.length === 0) {
    // The file no longer exists.
    stepRaft(parts, { type: 'snapshot-gone', to, index: snapshot.index }, now);
    return;
  }
  const message = { type: 'snapshot-chunk', term, snapshot, offset, data } as const;
  parts.ports.network.send(to, { type: 'raft', message });
}

/** Whether this release can read the format level. If not, the node fails, and stops writing and applying. */
export function canRead(parts: Parts, level: number, now: number): boolean {
  const { name, program = PROGRAM } = parts.config;
  if (level <= Math.max(1, program.formatMax)) return true;
  const message = formatProblem({ who: name, versions: program }, level) ?? '';
  fail(parts, { code: 'failed', message }, now);
  return false;
}

/**
 * Applies the entry, or its next slice, as `Applier.apply`. If this node cannot read the entry, it fails, and stops writing
 * and applying: other nodes may have applied it.
 */
export function applyEntry(
  parts: Parts,
  entry: Entry,
  known: Command | null,
  now: number,
): Applied | null {
  try {
    return parts.applier.apply(entry, known);
  } catch (error) {
    if (!(error instanceof CommandMalformed)) throw error;
    const message =
      `${parts.config.name} cannot read the committed entry ${entry.index}: ${error.message} It stops, so that its ` +
      'data cannot differ from that of other nodes. See docs/runbooks/unreadable-entry.md.';
    fail(parts, { code: 'unreadable-entry', message }, now);
    return null;
  }
}

/** Writes the next lines of this node's snapshot. */
export function writeSnapshot({ applier, counters, ports }: Parts, now: number): void {
  const failure = applier.writeSlice(now);
  if (failure === null) return;
  counters.snapshotsFailed++;
  ports.report({ type: 'snapshot-failed', ...failure });
}

function fail(parts: Parts, failure: Failure, now: number): void {
  const { raft, health, requests: handler } = parts;
  // A leader first hands over to a node whose disk works. These messages need no disk write.
  const handOver = raft.role === 'leader' ? raft.step({ type: 'disk-failed' }, now) : [];
  for (const effect of handOver) if (effect.type === 'send') carryOut(parts, effect, now);
  health.failure = failure;
  health.checkAt = now;
  parts.duties = null;
  handler.failed(failure.message);
  parts.ports.report({ type: failure.code, message: failure.message });
}

function snapshotSaved(parts: Parts, snapshot: SnapshotMeta, now: number): void {
  const { applier, counters, storage, stateCheck } = parts;
  counters.snapshotsSaved++;
  if (storage.snapshotHash !== null) stateCheck.saved(storage.snapshotHash);
  releaseLog(parts, snapshot, now);
  counters.snapshotMs = applier.snapshotEnded(now);
  reportSnapshot(parts, snapshot, 'saved');
}

/** Removes the durable entries that the snapshot replaces. */
function releaseLog(parts: Parts, snapshot: SnapshotMeta, now: number): void {
  const keepAfter = releasableIndex(parts, snapshot);
  stepRaft(parts, { type: 'snapshot-saved', snapshot, keepAfter }, now);
  parts.storage.releaseLog(keepAfter);
  parts.earlySnapshot = parts.raft.durableIndex < keepAfter ? snapshot : null;
}

/**
 * The last index that may be removed from the log. The log keeps entries for followers that are a little behind, and
 * all entries after a snapshot that is being sent to a follower: without them the follower would need a newer
 * snapshot at once. Both are limited; a follower that needs older entries gets a newer snapshot.
 */
function releasableIndex(parts: Parts, { index, size }: SnapshotMeta): LogIndex {
  const { trailingEntries, trailingBytes } = parts.config;
  const { raft, storage } = parts;
  const trailing = Math.max(index - trailingEntries, storage.reach(index, trailingBytes));
  const transferBytes = Math.max(trailingBytes, size * TRANSFER_SHARE);
  const sent = Math.max(
    Math.min(index, ...raft.snapshotsInUse()),
    index - TRANSFER_ENTRIES_MAX,
    storage.reach(index, transferBytes),
  );
  return logIndex(Math.max(0, Math.min(sent, trailing)));
}

function snapshotInstalled(parts: Parts, snapshot: SnapshotMeta, now: number): void {
  const { incoming, counters, applier, storage, stateCheck } = parts;
  if (!canRead(parts, incoming.formatLevel, now)) return;
  counters.snapshotsInstalled++;
  parts.earlySnapshot = null;
  applier.install(snapshot, incoming);
  if (storage.snapshotHash !== null) stateCheck.installed(storage.snapshotHash);
  stepRaft(parts, { type: 'snapshot-installed', snapshot }, now);
  reportSnapshot(parts, snapshot, 'installed');
}

function reportSnapshot(
  parts: Parts,
  { index, size }: SnapshotMeta,
  how: 'saved' | 'installed',
): void {
  parts.ports.report({ type: 'snapshot', index, bytes: size, how });
}

/** The identity of a node is saved again only before it asks for its first leadership. */
function askForLeadership(parts: Parts, now: number): void {
  const { role, leader } = parts.raft;
  if (role === 'leader') return;
  if (leader === null) stepRaft(parts, { type: 'campaign' }, now);
  else parts.ports.network.send(leader, { type: 'leadership-request' });
}
