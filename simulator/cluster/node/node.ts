/** A node process: runs the production replica with a simulated disk and network. */
import { AdmittedStreams } from '../admitted-streams.js';
import { productionRules } from '#core/kv/index.js';
import type { MembershipChange, NodeId } from '#core/raft/index.js';
import type { NodeState, Reply, Welcome } from '#core/envelope/frames.js';
import type { DiskRequest, DiskResult, Refusal } from '#core/storage/index.js';
import { SimulatedDisk } from '../disk/disk.js';
import { describeReport } from '../state-machines.js';
import type { PeerMessage, RecoveredReplica, Replica, Report } from '../state-machines.js';
import type { Stream } from '../network.js';
import { listed, showReply, showRequest } from './descriptions.js';
import { beginsRepair, eventOf } from './disk-events.js';
import type { Named } from './config.js';
import {
  clientBytesOf,
  capacityOf,
  directionsOf,
  type Directions,
  replicaConfigOf,
  welcomeOf,
} from './config.js';
import { NodeStreams } from './streams.js';
import { NodeStart } from './start.js';
import type { Greeting } from './peer-links.js';
import { NodePeers, type PeersOwner } from './peers.js';
import { simulatedPasswords } from '../etcd-api/users.js';
import { PropertyBroken } from '../invariants/index.js';
import { isReplaying } from '../invariants/ready-leader.js';
import { checkSnapshotFiles } from '../invariants/snapshot-files.js';
import { counterClientsOf } from '../plan.js';
import { Process } from '../process.js';
import type { WireMessage, Signal, Environment } from '../process.js';
import { drawDamage, isSegment, lastNote } from '../faults/rot.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { WallClock } from './wall-clock.js';

/** An observer that is called after each event of a node. */
export interface NodeWatch {
  started(node: SimulatedNode): void;
  /** The node is about to handle this event. */
  handling?(node: SimulatedNode, event: Parameters<Replica['handle']>[0]): void;
  replied?(node: SimulatedNode, connection: number, replies: readonly Reply[]): void;
  stepped(node: SimulatedNode): void;
  stopped(node: SimulatedNode): void;
  /** The node refuses to start because its directory is damaged. */
  refused(node: SimulatedNode, why: string): void;
  /** A peer was rejected because its directory is not the known one. */
  strangerRefused(node: SimulatedNode, peer: number): void;
  sent(node: SimulatedNode, to: NodeId, message: PeerMessage): void;
  reported(node: SimulatedNode, report: Report): void;
}

export class SimulatedNode extends Process implements PeersOwner {
  readonly id: NodeId;
  readonly disk: SimulatedDisk;
  readonly wallClock: WallClock;
  replica: Replica | null = null;
  /** The node stops by itself, on request or because its disk failed, and must be started again. */
  leaving = false;
  /** The node runs, or will be restarted if it is down. */
  inService: boolean;
  /** The node lost its directory, and returned with an empty one. The others reject it until it was removed. */
  wiped = false;
  /** The node has CLUSTER_STATE=existing. */
  private readonly mustJoin: boolean;
  /** The disk no longer contains everything that the node wrote. */
  spoiled = false;
  /** While its log is damaged: the last entry that a note confirms. Recovery may remove the entries after it. */
  private confirmedAtDamage: number | null = null;
  private durableAtDeath = 0;
  /** If an older copy has replaced the disk: the last index before that; 0 when the node has those entries again. */
  lost = 0;
  readonly peers: NodePeers;
  private readonly clientStreams: NodeStreams;
  private directions: Directions = {};
  private streams: AdmittedStreams | null = null;
  private starting: NodeStart | null = null;
  /** The release of the current run. */
  private identity = { clusterId: this.world.clusterId, storeId: '' };
  /** What fails in a crash: only the process, or the power of the host; null: random. */
  private death: 'process' | 'power' | null = null;
  /** How long after the start of its next repair the node crashes; null: it does not. */
  private crashInRepairMs: number | null = null;
  private sendBuffersFullUntil = 0;
  /** When the current slice of the replay ends, on the node's clock. Until then, no timer of the node fires. */
  private sliceEndsAt = -Infinity;

  constructor(
    world: Environment,
    number: number,
    { id, name }: Named,
    clockRate: number,
    private readonly voters: readonly NodeId[],
    private readonly watch: NodeWatch,
  ) {
    super(world, number, name, clockRate);
    this.id = id;
    this.wallClock = new WallClock(world, name, id);
    this.inService = voters.includes(this.id);
    this.mustJoin = !this.inService;
    this.peers = new NodePeers(
      world,
      this,
      {
        refused: (peer) => {
          watch.strangerRefused(this, peer);
        },
        sent: (to, message) => {
          watch.sent(this, to, message);
        },
      },
      this.random.fork(),
    );
    this.clientStreams = new NodeStreams((stream, message) => {
      this.world.network.send(stream, 1, message, this.world.now);
    });
    const mean = world.plan.diskMsMean;
    this.disk = new SimulatedDisk(
      this.random.fork(),
      {
        now: () => world.now,
        accepted: (request, result, delayMs) => this.observeDisk(request, result, delayMs),
        complete: (completion, delayMs) => {
          world.schedule(this, delayMs, { type: 'disk', completion });
        },
      },
      { latencyMs: { min: 0.2 * mean, max: 1.8 * mean } },
    );
  }

  /** Requests a clean stop: the node transfers its leadership, and exits. */
  requestStop(): void {
    if (this.replica === null || !this.isUp) return;
    this.say('is asked to stop');
    this.leaving = true;
    this.replica.handle({ type: 'stop' }, this.clock);
    this.afterStep();
    this.world.schedule(this, 3_000, { type: 'timer', timer: { kind: 'exit' } });
  }

  /** `to` null: the leader chooses the transferee. */
  requestTransfer(to: NodeId | null = null): void {
    if (this.replica === null || !this.isUp) return;
    this.say('is asked to hand the leadership over');
    this.step({ type: 'transfer', to });
  }

  requestChange(change: MembershipChange): void {
    if (this.replica === null || !this.isUp) return;
    this.say(`is asked to change the membership: ${change.type} ${String(change.node)}`);
    this.step({ type: 'change-membership', change });
  }

  /** Crashes the host: data that was not synced may be lost. */
  losePower(): void {
    this.death = 'power';
    this.crash('loses its power');
    this.death = null;
  }

  /** Kills only the process: the host keeps all written data. */
  kill(): void {
    this.death = 'process';
    this.crash('is killed');
    this.death = null;
  }

  /** Crashes the node when it next truncates or replaces its log, after about this many disk operations. */
  crashInNextRepair(operations: number): void {
    this.crashInRepairMs = operations * this.world.plan.diskMsMean;
  }

  private observeDisk(request: DiskRequest, result: DiskResult, delayMs: number): void {
    const event = eventOf(request, result);
    if (event !== null) this.world.count(event);

    if (this.crashInRepairMs === null || !beginsRepair(request)) return;
    this.after(delayMs + this.crashInRepairMs, () => {
      if (this.world.isCalm) return;
      this.world.count('crash in a repair of the log');
      this.giveOut();
    });
    this.crashInRepairMs = null;
  }

  /** For this time, the node sees so many unsent bytes on each connection that watches and long ranges must wait. */
  fillSendBuffers(ms: number): void {
    this.say('its send buffers are full');
    this.sendBuffersFullUntil = this.world.now + ms;
  }

  /** The bytes in the send buffer of each connection. */
  unreadBytes(): number {
    const { isCalm, now, plan } = this.world;
    // This is twice the limit of a connection.
    return !isCalm && now < this.sendBuffersFullUntil ? clientBytesOf(plan) / 16 : 0;
  }

  /** Makes the node campaign, as if its election timer had expired. Returns false if the node does not run. */
  expireElectionTimer(): boolean {
    if (this.replica === null || !this.isUp) return false;
    this.say('its election timer expires by hand');
    this.step({ type: 'campaign' });
    return true;
  }

  /** Damages a file while the node is down. Returns false if there is nothing to damage. */
  spoil(): boolean {
    const damage = drawDamage(this.random, this.disk.files());
    if (damage === null) return false;
    const { path, at, data } = damage;
    this.confirmedAtDamage = isSegment(path) ? (lastNote(this.disk.files())?.synced ?? null) : null;
    this.disk.spoil(path, at, data);
    this.say(`its ${path} rots: ${String(data.length)} bytes at ${String(at)}`);
    this.spoiled = true;
    return true;
  }

  /**
   * Restores an earlier copy of the log and the snapshots while the node is down. The vote stays as it is: a node that
   * votes twice in a term can make two candidates leader, and no node could detect that.
   */
  restoreOlder(files: readonly (readonly [string, Uint8Array])[], held: number): void {
    this.say('an older copy of its directory is put back');
    const isKept = (path: string): boolean => path === 'vote.json' || path === 'identity.json';
    for (const [path] of this.disk.files()) if (!isKept(path)) this.disk.setFile(path, null);
    for (const [path, data] of files) if (!isKept(path)) this.disk.setFile(path, data);
    this.lost = held;
  }

  /** Gives the node an empty disk while it is down. */
  wipe(): void {
    this.say('its disk is lost, and replaced by an empty one');
    this.disk.wipe();
    this.wiped = true;
  }

  /** The wiped node was removed, and may join again. */
  renew(): void {
    this.wiped = false;
    // Any entry shows that a leader has accepted it.
    this.lost = 1;
  }

  accept(stream: Stream<WireMessage>): WireMessage | null {
    if (this.replica === null) return null;
    if (stream.kind === 'envelope') return { type: 'welcome', welcome: this.welcome() };
    const { greeting } = stream;
    if (greeting.type !== 'peer-greeting') return null;
    const answer = this.peers.accept(greeting);
    stream.refusal = answer !== null && 'message' in answer ? answer : null;
    return answer !== null && 'message' in answer ? null : answer;
  }

  private welcome(): Welcome {
    return { ...welcomeOf(this.world.plan, this.identity.clusterId, this), ...this.directions };
  }

  private updateWelcome({ origin, members }: NodeState): void {
    const directions = directionsOf(this.world.plan, origin, members);
    if (directions.origin === this.directions.origin && directions.nodes === this.directions.nodes)
      return;
    this.directions = directions;
    this.clientStreams.updateWelcome(this.welcome());
  }

  override checkInvariants(): void {
    this.streams?.checkInvariants(this.clientStreams);
    // A test of a mutant expects its own symptom.
    if (Object.keys(this.world.rules).length === 0) this.replica?.checkInvariants();
  }

  override checkAtRest(): void {
    this.streams?.checkAtRest();
    if (this.replica === null) return;
    const { storage, store } = this.replica;
    this.replica.checkAtRest();
    storage.checkAtRest();
    store.checkAtRest();
    checkSnapshotFiles(storage, this.disk);
  }

  protected boot(): void {
    const { rules, clusterId } = this.world;
    this.starting = new NodeStart(
      this.disk,
      { clusterId, nodeId: this.id, name: this.name },
      this.voters,
      () => `${this.name}-${String(this.random.bits())}`,
      rules.storage,
      {
        begun: (recovered) => {
          if (this.hasLostUnconfirmed(recovered))
            this.retire('damage has cost it entries that no note confirmed');
          else this.begin(recovered);
        },
        refused: (refusal) => {
          this.notStarted(refusal);
        },
        failed: () => {
          this.leaving = true;
          this.crash('exits');
        },
      },
    );
    this.starting.begin();
  }

  protected die(): void {
    this.watch.stopped(this);
    if (this.replica !== null) this.durableAtDeath = this.replica.raft.durableIndex;
    this.replica = null;
    this.leaving = false;
    this.starting = null;
    this.sliceEndsAt = -Infinity;
    this.clientStreams.clear();
    this.streams = null;
    this.peers.drop();
    // Either the host loses its power, or only the process dies and all written data stays.
    const losesPower = this.death === null ? this.random.chance(0.5) : this.death === 'power';
    if (losesPower) this.disk.crash(this.random);
    else this.disk.kill();
  }

  protected tick(): void {
    this.step({ type: 'tick' });
    this.peers.closeRefusedStreams();
    if (this.replica === null || this.replica.peerPolicy.removal === null) return;
    // It is started again unless the operator has switched it off, because the operator may add it again.
    this.world.count('removed node stopped');
    this.leaving = true;
    this.crash('exits');
  }

  protected deadline(): number {
    return Math.max(this.replica?.deadline() ?? Infinity, this.sliceEndsAt);
  }

  protected override giveOut(): void {
    this.leaving = true;
    super.giveOut();
  }

  protected take(signal: Exclude<Signal, { type: 'wake' }>): void {
    switch (signal.type) {
      case 'disk':
        if (this.replica === null) this.starting?.completed(signal.completion);
        else this.step({ type: 'disk', completions: [signal.completion] });
        return;
      case 'stray':
        this.peers.hear(signal.from, [signal.message]);
        return;
      case 'timer':
        if (signal.timer.kind === 'exit') this.crash('exits');
        else if (signal.timer.kind === 'redial') this.peers.redial(signal.timer.to);
        else if (signal.timer.kind === 'callback') signal.timer.run();
        return;
      case 'opened':
        if (signal.stream.kind === 'peer') this.peers.opened(signal.stream, signal.side);
        else this.clientStreams.opened(signal.stream, this.replica?.monitor.state() ?? null);
        return;
      case 'ended':
        if (signal.stream.kind === 'envelope') this.clientStreamEnded(signal.stream);
        else this.peers.ended(signal.stream, signal.side, signal.refused);
        return;
      case 'received':
        if (signal.stream.kind === 'peer') this.peers.received(signal.stream, signal.messages);
        else this.requestsReceived(signal.stream, signal.messages);
    }
  }

  private notStarted(refusal: Refusal): void {
    if (!this.spoiled) {
      throw new PropertyBroken('recovery', `${this.name} refuses to start: ${refusal.message}`);
    }
    this.retire(`refuses to start: ${refusal.message}`);
  }

  /**
   * Whether damage has cost durable entries, but only those that docs/limits.md allows. Raft is not safe with such a
   * node, so the simulator replaces it. After any other loss the node starts, and `DurableStays` fails.
   */
  private hasLostUnconfirmed({ entries, base }: RecoveredReplica): boolean {
    if (!this.spoiled || this.confirmedAtDamage === null) return false;
    const { index } = entries.at(-1) ?? base;
    return this.confirmedAtDamage <= index && index < this.durableAtDeath;
  }

  private retire(why: string): void {
    this.say(why);
    this.inService = false;
    this.watch.refused(this, why);
    this.crash('exits');
  }

  private begin(recovered: RecoveredReplica): void {
    this.starting = null;
    this.identity = recovered.identity;
    for (const remark of recovered.remarks) this.say(`recovery: ${remark}`);
    const { plan } = this.world;
    const { raftOf, stateOf, ...others } = this.world.rules;
    const own = stateOf?.(capacityOf(plan, this.id), this.wallClock);
    const rules = {
      ...others,
      ...(raftOf && { raft: raftOf(this.id) }),
      ...(own && { state: { ...productionRules, ...others.state, ...own } }),
    };
    const seed = this.random.bits();
    const config = replicaConfigOf(plan, this, seed, this.mustJoin, rules);
    this.replica = this.world.makeReplica(config, recovered, {
      disk: this.disk,
      network: {
        send: (to, message) => this.peers.send(to, message),
        reply: (connection, replies) => {
          this.detail(() => `answers on ${String(connection)}: ${listed(replies, showReply)}`);
          this.watch.replied?.(this, connection, replies);
          this.streams?.reply(connection, replies);
        },
        unread: () => this.unreadBytes(),
        publish: (state) => {
          this.clientStreams.publish(this.stateOnWire(state));
          this.updateWelcome(state);
        },
      },
      clientMemory: new ClientMemory(clientBytesOf(plan)),
      digest: (token) => token,
      secret: () => this.random.bits(),
      ...((plan.hasEpochs === true || counterClientsOf(plan) > 0) && {
        wallClockMs: () => this.wallClock.ms,
      }),
      passwords: simulatedPasswords(this.incarnationName, (ms, result) => {
        this.after(ms, () => this.step({ type: 'password', result }));
      }),
      report: (report) => {
        this.watch.reported(this, report);
        this.say(describeReport(report).text);
      },
    });
    this.streams = this.createStreams();
    this.watch.started(this);
    this.peers.dialAll();
    this.step({ type: 'tick' });
  }

  private createStreams(): AdmittedStreams {
    return new AdmittedStreams(
      {
        now: () => this.clock,
        after: (ms, run) => this.after(ms, run),
        closed: (connection) => this.step({ type: 'connection-closed', connection }),
        admit: (connection, requests, isProxy) =>
          this.step({ type: 'requests', connection, isProxy, requests }),
        send: (connection, replies) =>
          this.clientStreams.reply(connection, this.repliesOnWire(replies)),
      },
      this.world.plan.hasUsers,
    );
  }

  step(event: Parameters<Replica['handle']>[0]): void {
    if (this.replica === null) return;
    this.watch.handling?.(this, event);
    this.replica.handle(event, this.clock);
    this.afterStep();
  }

  private afterStep(): void {
    const { replica } = this;
    if (replica === null) return;
    if (replica.monitor.isHoldingBatch) this.world.count('long command in steps');
    if (replica.store.isApplying) this.world.count('entry applied in several events');
    // Messages do not postpone the end of the slice, or they would keep the timers from ever firing.
    if (replica.work.applied > 0 && isReplaying(replica) && this.clock >= this.sliceEndsAt)
      this.sliceEndsAt = this.clock + (this.world.plan.replaySliceMs ?? 0);
    this.watch.stepped(this);
    if (replica.failure !== null) {
      if (this.leaving) return;
      this.leaving = true;
      const wait = this.random.between(0, 50);
      this.world.schedule(this, wait, { type: 'timer', timer: { kind: 'exit' } });
    } else if (replica.stopped()) {
      this.crash('exits');
    }
  }

  greeting(): Greeting {
    const raft = this.replica?.raft;
    return {
      type: 'peer-greeting',
      clusterId: this.identity.clusterId,
      node: this.id,
      name: this.name,
      storeId: this.identity.storeId,
      incarnation: this.incarnationName,
      recordedAt: this.replica?.directory.recordedAt ?? 0,
      recordedStores: this.replica?.directory.recordedStores ?? [],
      origin: this.replica?.directory.origin ?? 0,
      hasHistory: (raft?.lastIndex ?? 0) > 0,
      mustJoin: this.mustJoin,
    };
  }

  get incarnationName(): string {
    return `${this.name}.${String(this.incarnation)}`;
  }

  private clientStreamEnded(stream: Stream<WireMessage>): void {
    const connection = this.clientStreams.ended(stream);
    if (connection !== null) this.streams?.close(connection);
  }

  private requestsReceived(stream: Stream<WireMessage>, messages: readonly WireMessage[]): void {
    const asked = this.clientStreams.received(stream, messages);
    if (asked === null) return;
    const { connection, isProxy, requests } = asked;
    this.detail(() => `asked on ${String(connection)}: ${listed(requests, showRequest)}`);
    this.streams?.receive(connection, requests, isProxy);
  }

  private stateOnWire(state: NodeState): NodeState {
    return this.world.wire?.state(state) ?? { ...state };
  }
}
