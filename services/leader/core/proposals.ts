/** The entries that this leader has proposed for clients, until they are applied and answered. */
import { checkedText, type Command, type Refused } from '../../../core/kv/index.js';
import type { EntryBody } from '../../../core/raft/index.js';
import { IdMap } from '../../../core/collections/id-map.js';
import type { ConnectionId, Ports } from '../../node/core/ports.js';
import type { ReplicaCounters } from '../../node/core/replica-config.js';

/** The connection and the id of a request, to which its answer is sent. */
export interface Origin {
  readonly connection: ConnectionId;
  readonly id: number;
  /** The session and the sequence number of a write; both 0 if it has none. */
  readonly session: number;
  readonly sequence: number;
}

/** A proposal with its decoded command. */
export interface Proposed extends Origin {
  readonly command: Command;
  /** The address of the client; undefined: nobody needs it. */
  readonly address: string | undefined;
}

export interface Proposals {
  /** What Raft gets at the end of the event. */
  bodies: EntryBody[];
  /** The origins of `bodies`, in the same order; null for proposals of the leader itself. */
  origins: (Proposed | null)[];
  /** Proposals in the log that are not applied yet, by index. */
  readonly inLog: IdMap<Proposed>;
  /** How many of all these open a session. */
  opening: number;
}

export function noProposals(): Proposals {
  return { bodies: [], origins: [], inLog: new IdMap(), opening: 0 };
}

/** The entry for a command, or why it is refused. A text that does not read back is counted and reported. */
export function commandBody(
  command: Command,
  ports: Pick<Ports, 'report'>,
  counters: ReplicaCounters,
): EntryBody | Omit<Refused, 'kind'> {
  const text = checkedText(command);
  if (typeof text === 'string') return { kind: 'command', text };
  const { code, message } = text;
  if (code === 'too-large') return { code, message };
  counters.commandsRefused++;
  ports.report({ type: 'command-refused', message });
  return {
    code: 'invalid',
    message: `nothing was written because of a bug; please report it: ${message}`,
  };
}

export function addProposal(proposals: Proposals, body: EntryBody, origin: Proposed | null): void {
  proposals.bodies.push(body);
  proposals.origins.push(origin);
  if (opensSession(origin)) proposals.opening += 1;
}

/** Raft has appended the pending entries; the first one has the index `first`. */
export function acceptProposals(proposals: Proposals, first: number): void {
  const { origins, inLog } = proposals;
  for (let i = 0; i < origins.length; i++) {
    const origin = origins[i];
    if (origin) inLog.set(first + i, origin);
  }
  proposals.bodies = [];
  proposals.origins = [];
}

/** Removes the proposal with this index, because it is answered. */
export function endProposal(proposals: Proposals, index: number): void {
  if (opensSession(proposals.inLog.get(index) ?? null)) proposals.opening -= 1;
  proposals.inLog.delete(index);
}

/** Removes the pending entries, which Raft has not appended. Returns their requests. */
export function takePending(proposals: Proposals): Origin[] {
  const origins = proposals.origins.filter((origin) => origin !== null);
  proposals.opening -= origins.filter(opensSession).length;
  proposals.bodies = [];
  proposals.origins = [];
  return origins;
}

/** Removes all proposals in the log. Returns their requests, whose outcome is now unknown. */
export function takeInLog(proposals: Proposals): Proposed[] {
  const origins = proposals.inLog.values();
  proposals.opening -= origins.filter(opensSession).length;
  proposals.inLog.clear();
  return origins;
}

function opensSession(proposed: Proposed | null): boolean {
  return proposed?.command.kind === 'open-session';
}
