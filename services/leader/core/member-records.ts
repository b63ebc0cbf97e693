/**
 * Decides what the leader writes about the members into the replicated state. `Leadership` proposes it.
 *
 * A member's record has the id of its data directory, its name, its address and its memory capacity. The member sends
 * these values in its greeting, the first message on a peer connection. With the records, every node notices a wiped
 * disk, and finds a member that has moved. The leader also raises the format level (the version of the log's format)
 * when all members can read a higher one (docs/releases.md).
 */
import type { Command, Member, Store } from '../../../core/kv/index.js';
import { allMembers, type Membership, type NodeId } from '../../../core/raft/index.js';
import { PROGRAM } from '../../../core/session/versions.js';
import type { ReplicaConfig } from '../../node/core/replica-config.js';
import { NODE_RULES } from '../../node/core/rules.js';

export interface ConnectedPeer {
  readonly member: Member;
  /** The highest format level that the peer can read. */
  readonly formatMax: number;
}

export class MemberRecords {
  readonly #config: ReplicaConfig;
  readonly #ownRecord: Member;
  readonly #peers: ReadonlyMap<NodeId, ConnectedPeer>;
  #mayBeOutdated = false;
  #proposedLevel = 0;

  /**
   * `storeId` is the id of this node's data directory. `peers` is a live view of the connected peers. Disconnected
   * peers are left out, because they may return with another data directory or release.
   */
  constructor(config: ReplicaConfig, storeId: string, peers: ReadonlyMap<NodeId, ConnectedPeer>) {
    const { nodeId, name, nodes, capacity } = config;
    this.#config = config;
    this.#ownRecord = { storeId, name, address: nodes.get(nodeId) ?? '', capacity };
    this.#peers = peers;
  }

  /** Call it after each greeting, which may differ from the peer's record. */
  onGreeting(): void {
    this.#mayBeOutdated = true;
  }

  /** Call it when this node becomes the leader, and when Raft has refused its proposals. */
  proposeAgain(): void {
    this.#mayBeOutdated = true;
    this.#proposedLevel = 0;
  }

  /** Returns the commands for missing or outdated records, and for a higher format level. It returns each only once. */
  takeCommands(membership: Membership, store: Store): Command[] {
    const nodes = allMembers(membership);
    const commands = this.#mayBeOutdated ? this.#findChangedRecords(nodes, store) : [];
    this.#mayBeOutdated = false;
    const level = this.#chooseFormatLevel(nodes);
    if (level > Math.max(store.formatLevel, this.#proposedLevel)) {
      this.#proposedLevel = level;
      commands.push({ kind: 'raise-format', level });
    }
    return commands;
  }

  #findChangedRecords(nodes: readonly NodeId[], store: Store): Command[] {
    return nodes.flatMap((node): Command[] => {
      const member = node === this.#config.nodeId ? this.#ownRecord : this.#peers.get(node)?.member;
      if (member === undefined || !needsUpdate(member, store.memberOf(node))) return [];
      return [{ kind: 'member', node, ...member }];
    });
  }

  #chooseFormatLevel(nodes: readonly NodeId[]): number {
    const { nodeId: self, program = PROGRAM, rules } = this.#config;
    const others = nodes.filter((node) => node !== self);
    // A disconnected peer may run any release. It counts as level 0, which prevents a raise.
    const readableLevels = others.map((node) => this.#peers.get(node)?.formatMax ?? 0);
    return (rules?.node ?? NODE_RULES).formatToWrite(program.formatWritten, readableLevels);
  }
}

/** An empty `storeId` or address, or a capacity of 0, means "unknown". It never replaces a recorded value. */
function needsUpdate({ name, address, capacity }: Member, record: Member | undefined): boolean {
  if (record === undefined || record.storeId === '') return true;
  const hasMoved = address !== '' && address !== record.address;
  return hasMoved || name !== record.name || (capacity !== 0 && capacity !== record.capacity);
}
