/**
 * Applies the commands that are not writes of clients. The leader proposes these commands to keep track of sessions,
 * logins, expired leases, members, epochs (periods of one leader) and the version of the data format. `Store` calls
 * these functions for committed entries.
 */
import type { Command, ExpireKey, ExpireKeys, Write, Applied } from './command.js';
import { type State, countFillingLeases, getMemoryUsage } from '../state.js';
import { noSpace, storeIdChanged } from '../refusal.js';
import { deriveId, revisionAfterRestore, withEpoch } from '../epoch.js';
import type { Steps } from '../work.js';
import { endLease } from '../execution.js';
import { type Member, mergeMember, computeQuota } from '../members.js';

type LeaseExpiry = Extract<Command, { kind: 'expire-lease' }>;

const DONE = { kind: 'done' } as const;

/** Applies the command of the log entry `index`. These commands are short, so they never pause. */
export function applyBookkeeping(
  state: State,
  command: Exclude<Command, Write | LeaseExpiry | ExpireKeys | ExpireKey>,
  index: number,
): Applied {
  const { keyspace, sessions, auth, epochs, rules } = state;
  switch (command.kind) {
    case 'open-session': {
      if (!sessions.mayOpen(getMemoryUsage(state)))
        return noSpace(state.quota, countFillingLeases(state));
      const session = sessions.open(
        index,
        command.session ?? deriveId(epochs, index),
        command.owner,
      );
      return { kind: 'session-opened', session };
    }
    case 'close-session':
      sessions.end(command.session);
      return DONE;
    case 'expire-session': {
      const session = sessions.get(command.session);
      // A write after the leader proposed the expiry keeps the session open.
      if (session && rules.expiresOnlyIdleSessions(session.lastActivity, command.lastActivity)) {
        sessions.end(command.session);
      }
      return DONE;
    }
    case 'login':
      return auth.logIn(command, index) ?? { kind: 'logged-in', revision: keyspace.revision };
    case 'expire-login':
      auth.logins.end(command.login);
      return DONE;
    case 'member':
      return recordMember(state, command.node, command);
    case 'begin-epoch':
      // A restored cluster jumps above all revisions that clients of the old cluster may have seen.
      if (epochs.source === 'restored') {
        keyspace.skipTo(revisionAfterRestore(keyspace.revision, command.clockUs));
        keyspace.timeline.add(keyspace.revision, Math.floor(command.clockUs / 1_000));
      }
      state.epochs = withEpoch(epochs, command.id, keyspace.revision);
      return DONE;
  }
}

/** Ends a lease and deletes its keys. This may pause, because a lease may have any number of keys. */
export function* expireLease(state: State, { lease, granted }: LeaseExpiry): Steps<Applied> {
  const found = state.leases.get(lease);
  // The same id may have been granted again since the leader proposed the expiry.
  if (found !== undefined && state.rules.expiresOnlySameGrant(found.granted, granted)) {
    yield* endLease(state, lease);
  }
  return DONE;
}

/** Refuses a member that has another data directory than before, because it has lost its votes and its log. */
function recordMember(state: State, node: number, member: Member): Applied {
  const known = state.members.get(node);
  if (known?.storeId && member.storeId !== '' && known.storeId !== member.storeId) {
    return storeIdChanged(node, known.storeId, member.storeId);
  }
  state.members.set(node, mergeMember(known, member));
  state.quota = computeQuota(state.members);
  return DONE;
}
