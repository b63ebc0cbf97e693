/** Carries out what a node does by itself in its role. `services/leader/` and `services/follower/` decide what that is. */
import { ROOT } from '../../../core/kv/index.js';
import type { NodeId } from '../../../core/raft/index.js';
import type { Identity } from '../../../core/storage/index.js';
import { isTimeToLead } from '../../follower/core/index.js';
import type { LeaderDuties } from '../../leader/core/index.js';
import { memberCommands } from './members.js';
import type { Parts } from './parts.js';
import { stepRaft } from './raft-driver.js';
import type { ReplicaConfig } from './replica-config.js';
import { differenceText } from './state-check.js';

/** Call it at each tick. */
export function performDuties(parts: Parts, config: ReplicaConfig, now: number): void {
  const { duties, askingToLead } = parts;
  if (duties !== null && now >= duties.lookAt) lead(parts, config, duties, now);
  if (askingToLead !== null) askToLead(parts, config, askingToLead);
}

/** Exchanges and compares the hashes of the state, and acts on the result. Call it at each check of the health. */
export function checkState(parts: Parts, now: number): void {
  const { stateCheck, raft, health, ports, requests } = parts;
  stateCheck.inform(raft.membership, (to, hashes) =>
    ports.network.send(to, { type: 'state-hashes', hashes }),
  );
  const before = stateCheck.difference;
  stateCheck.compare(raft.membership);
  const { difference } = stateCheck;
  const isNew = difference?.isOutvoted !== before?.isOutvoted;
  if (difference === null) {
    health.divergence = null;
    if (isNew) ports.report({ type: 'state-agrees' });
    return;
  }
  const message = differenceText(difference);
  if (isNew) ports.report({ type: 'state-differs', message });
  health.divergence = difference.isOutvoted ? { code: 'diverged', message } : null;
  if (!difference.isOutvoted) return;
  if (isNew) requests.reads.abandon(message);
  if (raft.role === 'leader' && raft.transferTarget === null)
    handOver(parts, difference.others, now);
}

/** A leader answers writes from its state, and sends it to other nodes. So one of the majority must lead. */
function handOver(parts: Parts, majority: readonly NodeId[], now: number): void {
  const { voters } = parts.raft.membership;
  const [newest] = parts.raft
    .progress()
    .filter(({ node }) => majority.includes(node) && voters.includes(node))
    .sort((one, other) => other.lastHeard - one.lastHeard);
  stepRaft(parts, { type: 'transfer', to: newest?.node ?? null }, now);
}

/** Performs the periodic duties of a leader. */
function lead(parts: Parts, config: ReplicaConfig, duties: LeaderDuties, now: number): void {
  const { raft, applier, members, requests: handler, storage, health, counters } = parts;
  const { store } = applier;
  const { revision, compactedRevision, historyBytes: bytes, memory, quota } = store;
  const own = memberCommands(members, config, raft.membership, store);
  const view = {
    lastIndex: raft.lastIndex,
    growth: applier.growth(raft.snapshot?.size ?? 0),
    history: {
      revision,
      compactedRevision,
      bytes,
      room: quota - memory + bytes,
      user: store.auth.enabled ? ROOT : undefined,
    },
    expiring: store,
  };
  const { commands, marker } = duties.look(view, now);
  storage.keepSnapshots(raft.snapshotsInUse());
  for (const command of [...own, ...commands]) {
    handler.proposeCommand(command);
    if (command.kind === 'expire-session') counters.sessionsExpired += 1;
    if (command.kind === 'expire-lease') counters.leasesExpired += 1;
  }
  if (marker) handler.propose({ kind: 'snapshot' });
  if (health.isDiskStalled) stepRaft(parts, { type: 'disk-stalled' }, now);
}

/** The node saves that it has asked before it asks, so that it asks only once in its life. */
function askToLead(parts: Parts, config: ReplicaConfig, identity: Identity): void {
  const { raft, applier, members, storage } = parts;
  if (!isTimeToLead(raft, config.nodeId, applier.store.appliedIndex, members.greeted)) return;
  parts.askingToLead = null;
  storage.saveIdentity({ ...identity, askedToLead: true });
}
