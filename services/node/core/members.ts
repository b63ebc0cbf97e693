/**
 * What this node knows of the other members: their data directories, their addresses, and which format levels they can
 * read.
 *
 * The leader writes a record of each member into the replicated state. So a wiped disk under a known node id is noticed,
 * and every node and proxy finds a member that has moved. A record counts as soon as it is in this node's log, committed
 * or not, like a membership change: after a start a node does not know at first what is committed, and must not accept a
 * wiped node as a new one meanwhile.
 *
 * The leader also raises the format level of the cluster (`core/kv/format-level.ts`) when all members are connected and
 * can read a higher one. See docs/releases.md.
 */
import {
  CommandMalformed,
  decodeCommand,
  type Command,
  type Member,
  type Store,
} from '../../../core/kv/index.js';
import { PROGRAM } from '../../../core/call/versions.js';
import {
  nodeId,
  type Entry,
  type LogIndex,
  type Membership,
  type NodeId,
} from '../../../core/raft/index.js';
import type { ReplicaConfig } from './replica-config.js';
import { NODE_RULES, type NodeRules } from './rules.js';

/** An entry of the log that records a data directory, or that removes members. */
type Logged = { readonly index: LogIndex } & (
  { readonly node: NodeId; readonly storeId: string } | { readonly kept: readonly NodeId[] }
);

/** What the greeting of a node says about its data directory. */
export interface Directory {
  readonly storeId: string;
  /** An index of the log at which this was the recorded directory; 0: none is known. */
  readonly recordedAt: number;
  /** The directories of all members at that index. */
  readonly recordedStores: string[];
}

export interface Members {
  /** The id of this node's data directory. */
  readonly storeId: string;
  /** The peers that have sent a greeting since this process started. */
  readonly greeted: Map<NodeId, Member>;
  /** In the order of the log. Those that are applied are in the replicated state as well. */
  logged: Logged[];
  /** Why each peer rejected this node's last connection; null if the peer accepted it. */
  readonly admissions: Map<NodeId, string | null>;
  /** The highest format level that each connected peer can read. */
  readonly formats: Map<NodeId, number>;
  /** Records may be missing or old. The leader checks this at its next round of duties. */
  mayLackRecords: boolean;
  /** The last proposed format level. It is proposed again only after a rejection, or by a new leader. */
  formatProposed: number;
}

/** The text of each record in the log begins with this. */
const RECORD = '"member":';

export function newMembers(storeId: string): Members {
  return {
    storeId,
    greeted: new Map(),
    logged: [],
    admissions: new Map(),
    formats: new Map(),
    mayLackRecords: false,
    formatProposed: 0,
  };
}

export function isAboutMembers({ body }: Entry): boolean {
  if (body.kind !== 'command') return body.kind === 'membership';
  return body.startsWith?.(RECORD) ?? body.text.startsWith(RECORD);
}

/** These entries were appended to the log. `applied`: the last applied index. */
export function addRecords(members: Members, entries: readonly Entry[], applied: number): void {
  members.logged = members.logged.filter(({ index }) => index > applied);
  for (const entry of entries) {
    if (!isAboutMembers(entry)) continue;
    const { index, body } = entry;
    if (body.kind === 'membership') {
      const kept = allMembers(body.membership);
      members.logged.push({ index, kept });
      forgetOthers(members, kept);
      continue;
    }
    const record = recordOf(entry);
    if (record !== null && record.storeId !== '') {
      members.logged.push({ index, node: nodeId(record.node), storeId: record.storeId });
    }
  }
}

/**
 * A removed node may be added again with another data directory, before the connection to its last process breaks. What
 * that one said must not be recorded for the new one, which would be rejected from then on.
 */
function forgetOthers({ greeted, formats }: Members, kept: readonly NodeId[]): void {
  for (const node of greeted.keys()) {
    if (kept.includes(node)) continue;
    greeted.delete(node);
    formats.delete(node);
  }
}

/** The log was truncated: the entries from `from` on are gone. */
export function cutRecords(members: Members, from: LogIndex): void {
  members.logged = members.logged.filter(({ index }) => index < from);
}

/** Call it when this node becomes leader, and after a rejected proposal. */
export function proposeAgain(members: Members): void {
  members.mayLackRecords = true;
  members.formatProposed = 0;
}

/** What the leader has to propose: missing and outdated records, and a higher format level. */
export function memberCommands(
  members: Members,
  config: ReplicaConfig,
  membership: Membership,
  store: Store,
): Command[] {
  const commands: Command[] = [];
  if (members.mayLackRecords) {
    members.mayLackRecords = false;
    const { storeId } = members;
    const address = config.nodes.get(config.nodeId) ?? '';
    const own = { storeId, name: config.name, address, capacity: config.capacity };
    const all = new Map(members.greeted).set(config.nodeId, own);
    for (const node of allMembers(membership)) {
      const said = all.get(node);
      // A node that is not connected may return with another data directory, if it was removed and added again.
      const isThere = node === config.nodeId || members.formats.has(node);
      if (said !== undefined && isThere && isChanged(said, store.memberOf(node))) {
        commands.push({ kind: 'member', node, ...said });
      }
    }
  }
  const level = readableLevel(members, config, membership);
  if (level > Math.max(store.formatLevel, members.formatProposed)) {
    members.formatProposed = level;
    commands.push({ kind: 'raise-format', level });
  }
  return commands;
}

function isChanged({ name, address, capacity }: Member, known: Member | undefined): boolean {
  if (known === undefined || known.storeId === '') return true;
  const isMoved = address !== '' && address !== known.address;
  return isMoved || name !== known.name || (capacity !== 0 && capacity !== known.capacity);
}

/** The format level that the leader may write. */
function readableLevel(
  { formats }: Members,
  { nodeId: self, program = PROGRAM, rules }: ReplicaConfig,
  membership: Membership,
): number {
  const others = allMembers(membership).filter((member) => member !== self);
  const read = others.map((member) => formats.get(member) ?? 0);
  return (rules?.node ?? NODE_RULES).formatToWrite(program.formatWritten, read);
}

/** What this node says about its data directory in a greeting. Only committed records count. */
export function ownDirectory(
  { storeId }: Members,
  store: Store,
  self: NodeId,
  membership: Membership,
): Directory {
  const recorded = (node: NodeId): string => store.memberOf(node)?.storeId ?? '';
  const recordedAt = recorded(self) === storeId ? store.appliedIndex : 0;
  return { storeId, recordedAt, recordedStores: allMembers(membership).map(recorded) };
}

/** Why this node must reject a peer with this data directory (a wiped or swapped disk); null if it accepts the peer. */
export function checkDirectory(
  members: Members,
  store: Store,
  peer: NodeId,
  { storeId, recordedAt, recordedStores }: Directory,
  rules: NodeRules = NODE_RULES,
): string | null {
  const known = knownDirectory(members, store, peer);
  if (known.storeId === '' || !rules.isStranger(known.storeId, storeId)) return null;
  // The peer was replaced while this node was away. If it leads now, nobody else sends the new record.
  // Two clusters may have the same id, so the peer must also know this node's directory.
  if (recordedAt > known.recordedAt && recordedStores.includes(members.storeId)) return null;
  return (
    `node ${peer} joined with the data directory ${known.storeId}, but now has ${storeId}: its disk was wiped or ` +
    `swapped. Put its old directory back. If that is lost, leave the node running, and run on a client: relevo member replace ${peer}`
  );
}

/**
 * Whether this node's log ends before it joined with its present directory. Then it can't tell whose records are old: even
 * the leader may have been replaced since. `takesPart`: by its own log, it votes or leads.
 */
export function isReplaying(
  members: Members,
  store: Store,
  self: NodeId,
  takesPart: boolean,
): boolean {
  const known = knownDirectory(members, store, self).storeId;
  if (known !== '') return known !== members.storeId;
  // The state still has its record while its removal is not committed.
  return !takesPart && store.memberOf(self)?.storeId !== members.storeId;
}

/** The data directory that is recorded for the node; its id is empty if none is. */
function knownDirectory(
  { logged }: Members,
  store: Store,
  node: NodeId,
): Omit<Directory, 'recordedStores'> {
  let storeId = store.memberOf(node)?.storeId ?? '';
  let recordedAt = store.appliedIndex;
  for (const item of logged) {
    if (item.index <= store.appliedIndex) continue;
    if ('kept' in item) storeId = item.kept.includes(node) ? storeId : '';
    else if (item.node === node && storeId === '')
      [storeId, recordedAt] = [item.storeId, item.index];
  }
  return { storeId, recordedAt };
}

/** Why a leader turns away a node that is no member. A member that gets this answer has been removed. */
export function notMemberText(node: NodeId, address: string): string {
  const where = address === '' ? '' : `=${address}`;
  return `node ${node} is not a member of this cluster; to add it, run: relevo member add ${node}${where}`;
}

/**
 * The addresses where a node may answer, as in NODES. The first is the newest: what the node said itself, then what the
 * cluster has recorded, then NODES.
 */
export function addressesOf(
  { greeted }: Members,
  config: ReplicaConfig,
  store: Store,
  node: NodeId,
): string[] {
  const all = [
    greeted.get(node)?.address,
    store.memberOf(node)?.address,
    config.nodes.get(node),
  ].filter((address) => address !== undefined && address !== '');
  return [...new Set(all)] as string[];
}

/** Voters and learners, ascending. */
export function allMembers({ voters, learners }: Membership): NodeId[] {
  return [...voters, ...learners].sort((a, b) => a - b);
}

function recordOf({ body }: Entry): (Command & { readonly kind: 'member' }) | null {
  if (body.kind !== 'command') return null;
  try {
    const command = decodeCommand(body.text);
    return command.kind === 'member' ? command : null;
  } catch (error) {
    // `Store` reports a malformed command when it is applied.
    if (error instanceof CommandMalformed) return null;
    throw error;
  }
}
