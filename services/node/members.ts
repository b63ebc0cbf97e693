/**
 * What every node knows about the other members: their data directories and their addresses. `Replica` uses these facts
 * to find a peer, and to reject a peer whose disk was wiped or swapped. Such a peer has forgotten its votes and its
 * log, so it could break the guarantees of Raft.
 *
 * The facts come from a peer's greeting (the first message of its stream), and from the record of each member that the
 * leader writes (`services/leader/member-records.ts`). Like a membership change, a record counts as soon as it is
 * in the log: after a start, a node does not know at first what is committed, and must not accept a wiped node
 * meanwhile.
 */
import {
  CommandMalformed,
  decodeCommand,
  isCommand,
  type Command,
  type Member,
  type Store,
} from '#core/kv/index.js';
import {
  nodeId,
  type Entry,
  type LogIndex,
  type Membership,
  type NodeId,
  allMembers,
} from '#core/raft/index.js';
import type { MemberDescription } from '#proto/generated/messages.js';
import { check } from '#core/invariants/checks.js';
import type { ReplicaConfig } from '#services/replica/replica-config.js';
import { NODE_RULES, type NodeRules } from '#services/replica/rules.js';

/** An entry of the log that records a data directory, or that removes members. */
type MemberEntry = { readonly index: LogIndex } & (
  | { readonly node: NodeId; readonly storeId: string }
  | { readonly kept: readonly NodeId[] }
);

/** What the greeting of a node says about its data directory. `storeId` is the id of that directory. */
export interface Directory {
  readonly storeId: string;
  /** A log index at which this was the recorded directory of the node, or 0 if no such index is known. */
  readonly recordedAt: number;
  /** The directory ids of all members at that index. */
  readonly recordedStores: string[];
  /**
   * The random id that the cluster's first leader gave to the data (`core/kv/epoch.ts`), or 0 if the data has no id
   * yet.
   */
  readonly origin: number;
}

export class Members {
  readonly #config: ReplicaConfig;
  readonly #rules: NodeRules;
  /** The id of this node's data directory. */
  readonly #storeId: string;
  readonly #greeted = new Map<NodeId, Member>();
  readonly #connected = new Map<NodeId, Member>();
  /** The entries about members, in the order of the log. Only the unapplied entries matter. */
  #memberEntries: MemberEntry[] = [];

  constructor(config: ReplicaConfig, storeId: string) {
    this.#config = config;
    this.#rules = config.rules?.node ?? NODE_RULES;
    this.#storeId = storeId;
  }

  /** The peers that have sent a greeting since this process started. */
  get greeted(): ReadonlyMap<NodeId, Member> {
    return this.#greeted;
  }

  /** The peers whose streams have not broken since their last greeting. */
  get connected(): ReadonlyMap<NodeId, Member> {
    return this.#connected;
  }

  onGreeting(peer: NodeId, member: Member): void {
    this.#greeted.set(peer, member);
    this.#connected.set(peer, member);
  }

  onDisconnected(peer: NodeId): void {
    this.#connected.delete(peer);
  }

  /** Call it for all entries that are appended to the log. */
  onAppended(entries: readonly Entry[], appliedIndex: number): void {
    if (!entries.some(isAboutMembers)) return;
    this.#memberEntries = this.#memberEntries.filter(({ index }) => index > appliedIndex);
    for (const entry of entries.filter(isAboutMembers)) {
      const { index, body } = entry;
      if (body.kind === 'membership') {
        const kept = allMembers(body.membership);
        this.#memberEntries.push({ index, kept });
        this.#forgetGreetingsExcept(kept);
        continue;
      }
      const record = decodeRecord(entry);
      if (record !== null && record.storeId !== '') {
        this.#memberEntries.push({ index, node: nodeId(record.node), storeId: record.storeId });
      }
    }
  }

  /** Call it when the entries from `from` on are removed from the log. */
  onTruncated(from: LogIndex): void {
    this.#memberEntries = this.#memberEntries.filter(({ index }) => index < from);
  }

  /** Describes the data directory of this node for its greeting. Only committed records count. */
  ownDirectory(store: Store, membership: Membership): Directory {
    const storeId = this.#storeId;
    const recorded = (node: NodeId): string => store.memberOf(node)?.storeId ?? '';
    const recordedAt = recorded(this.#config.nodeId) === storeId ? store.appliedIndex : 0;
    const recordedStores = allMembers(membership).map(recorded);
    return { storeId, recordedAt, recordedStores, origin: store.epochs.origin };
  }

  /** Returns why this node must reject a peer with this data directory, or null if it accepts the peer. */
  checkDirectory(store: Store, peer: NodeId, directory: Directory): string | null {
    const { storeId, recordedAt, recordedStores } = directory;
    const known = this.#findRecordedDirectory(store, peer);
    if (known.storeId === '' || !this.#rules.isOtherDirectory(known.storeId, storeId)) return null;
    // Accept a peer with a newer record: the peer was replaced while this node was down, and may now be the leader. The
    // peer must also know this node's directory, which proves that the peer is not from another cluster with the same
    // id.
    if (recordedAt > known.recordedAt && recordedStores.includes(this.#storeId)) return null;
    return (
      `node ${peer} joined with the data directory ${known.storeId}, but now has ${storeId}: its disk was wiped or ` +
      `swapped. Put its old directory back, but never an older copy. If that is lost, leave the node running, and run on a client: relevo member replace ${peer}`
    );
  }

  /**
   * Whether this node's log lacks the record of its current data directory. The log's records of the other members may
   * then be outdated too. `isVoterOrLeader` is this node's role according to its own log.
   */
  isReplaying(store: Store, isVoterOrLeader: boolean): boolean {
    const self = this.#config.nodeId;
    const known = this.#findRecordedDirectory(store, self).storeId;
    if (known !== '') return known !== this.#storeId;
    // If the removal of this node is in the log but not committed, only the applied state has its record.
    return !isVoterOrLeader && store.memberOf(self)?.storeId !== this.#storeId;
  }

  /** Returns a node's addresses, the newest first: from its greeting, its record, and the setting NODES. */
  addressesOf(store: Store, node: NodeId): string[] {
    const all = [
      this.#greeted.get(node)?.address,
      store.memberOf(node)?.address,
      this.#config.nodes.get(node),
    ].filter((address) => address !== undefined && address !== '');
    return [...new Set(all)] as string[];
  }

  /** Describes the members as etcd's API shows them. As in etcd, a member that has never started has no name. */
  describe(store: Store, membership: Membership): MemberDescription[] {
    return allMembers(membership).map((id) => {
      const { storeId = '', name = '', peerUrls = [], becomesVoter } = store.memberOf(id) ?? {};
      return {
        id,
        name: storeId === '' ? '' : name,
        address: this.addressesOf(store, id)[0] ?? '',
        peerUrls: [...peerUrls],
        isLearner: membership.learners.includes(id) && becomesVoter !== true,
      };
    });
  }

  /**
   * A removed node may be added again with another data directory, before the connection to its last process breaks.
   * The old greeting must not be recorded for the new process, which would be rejected from then on.
   */
  #forgetGreetingsExcept(kept: readonly NodeId[]): void {
    for (const node of this.#greeted.keys()) {
      if (kept.includes(node)) continue;
      this.#greeted.delete(node);
      this.#connected.delete(node);
    }
  }

  /** The data directory that is recorded for the node; `storeId` is empty if no directory is recorded. */
  #findRecordedDirectory(store: Store, node: NodeId): Pick<Directory, 'storeId' | 'recordedAt'> {
    let storeId = store.memberOf(node)?.storeId ?? '';
    let recordedAt = store.appliedIndex;
    for (const entry of this.#memberEntries) {
      if (entry.index <= store.appliedIndex) continue;
      // A removal clears the record. Otherwise the first recorded directory stays.
      if ('kept' in entry) storeId = entry.kept.includes(node) ? storeId : '';
      else if (entry.node === node && storeId === '')
        [storeId, recordedAt] = [entry.storeId, entry.index];
    }
    return { storeId, recordedAt };
  }

  checkInvariants(lastIndex: LogIndex): void {
    for (const [peer, member] of this.#connected)
      check('a connected peer is known by its last greeting', this.#greeted.get(peer) === member);

    let previous = 0;
    for (const { index } of this.#memberEntries) {
      check(
        'the noted entries about members follow the log',
        previous < index && index <= lastIndex,
      );
      previous = index;
    }
  }
}

/**
 * Returns why this node must reject a peer whose data has another origin, or null. Raft would not notice, because
 * both logs may have the same indexes and terms.
 */
export function checkOrigin({ epochs }: Store, peer: NodeId, { origin }: Directory): string | null {
  if (origin === epochs.origin || origin === 0 || epochs.origin === 0) return null;
  return (
    `the data of node ${peer} has the origin ${origin}, and that of its peer has ${epochs.origin}: one of them is from before a wipe or a ` +
    'restore. Compare their keys.txt. Then stop the outdated node, and rename its data directory. Keep it: it may have writes that the other lacks'
  );
}

function isAboutMembers({ body }: Entry): boolean {
  if (body.kind !== 'command') return body.kind === 'membership';
  return isCommand(body, 'member');
}

function decodeRecord({ body }: Entry): (Command & { readonly kind: 'member' }) | null {
  if (body.kind !== 'command') return null;
  try {
    const command = decodeCommand(body.text);
    return command.kind === 'member' ? command : null;
  } catch (error) {
    // `Store` reports a malformed command when the command is applied.
    if (error instanceof CommandMalformed) return null;
    throw error;
  }
}
