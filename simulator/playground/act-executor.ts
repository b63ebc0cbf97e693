/** Carries out the user's actions, or explains why one is not possible. Refused actions change nothing. */
import type { SimulatedNode } from '../cluster/node/node.js';
import type { Faults } from './faults.js';
import { actionOf, whatOf, type CallAct, type Calls } from './calls.js';
import type { PlayWorld } from './play-world.js';
import type { Act, ActResult, NetworkAct, NodeActType } from './types.js';

const DONE: ActResult = Object.freeze({ ok: true });
const VOTERS_MAX = 7;

/** Events for the feed, which shows the name of the node before them. */
const DISK_TEXTS = {
  stalls: 'has a disk that does not respond',
  full: 'has a full disk',
  fails: 'has a disk that fails',
  works: 'has a working disk again',
} as const;

export class ActExecutor {
  constructor(
    private readonly world: PlayWorld,
    private readonly faults: Faults,
    private readonly calls: Calls,
  ) {}

  act(act: Act): ActResult {
    switch (act.type) {
      case 'set':
      case 'get':
      case 'delete':
      case 'cas':
        return this.call(act);
      case 'expire':
        return this.with(act.node, (node) => this.expire(node));
      case 'cut':
      case 'mend':
        return this.link(act.type, act.from, act.to);
      case 'drop':
        return this.drop(act.flight);
      case 'disk':
        return this.with(act.node, (node) => {
          if (!this.faults.disk(node, act.how))
            return refused(`its disk already has the state "${act.how}"`);
          return this.say(node.id, DISK_TEXTS[act.how]);
        });
      case 'network':
        return this.network(act);
      case 'heal':
        if (!this.faults.heal()) return refused('there are no faults');
        return this.say(0, 'all faults are removed');
      case 'add-node':
        return this.add();
      case 'transfer':
        return this.with(act.to, (node) => this.transfer(node));
      case 'align-timers':
        return this.alignTimers();
      default:
        return this.with(act.node, (node) => this.nodeAct(act.type, node));
    }
  }

  private call(act: CallAct): ActResult {
    const manualClient = this.world.asker(act.via === 'proxy' ? 0 : act.via);
    if (manualClient === null) return refused(`there is no node ${String(act.via)}`);
    const call = this.calls.asked(act, this.world.now);
    const by = act.via === 'proxy' ? 'the proxy' : `#${String(act.via)}`;
    const text = `call ${String(call)}: ${whatOf(act)}, sent to ${by}`;
    this.world.feed.say(this.world.now, 0, 'call', text);
    this.world.guard(manualClient, () => {
      manualClient.call(actionOf(act), act, (settlement, answer) => {
        const { now, feed } = this.world;
        feed.say(now, 0, 'answer', this.calls.done(call, settlement, answer, now));
      });
    });
    return { ok: true, call };
  }

  private nodeAct(type: NodeActType, node: SimulatedNode): ActResult {
    const { id, state } = node;
    switch (type) {
      case 'kill':
        if (state === 'down') return refused('the node is not running');
        this.say(id, 'is killed');
        return this.do(node, () => node.kill());
      case 'lose-power':
        if (state === 'down') return refused('the node is not running');
        this.say(id, 'loses power');
        return this.do(node, () => node.losePower());
      case 'stop':
        return this.stop(node);
      case 'start':
        if (state !== 'down') return refused('the node is already running');
        this.say(id, 'is started');
        return this.do(node, () => node.start());
      case 'pause':
        if (state !== 'up')
          return refused(
            state === 'down' ? 'the node is not running' : 'the node is already paused',
          );
        this.say(id, 'is paused');
        return this.do(node, () => node.freeze());
      case 'resume':
        if (state !== 'frozen') return refused('the node is not paused');
        this.say(id, 'is resumed');
        return this.do(node, () => node.resume());
      case 'wipe':
        return this.wipe(node);
      case 'isolate':
        return this.isolate(node);
      case 'remove-node':
        return this.remove(node);
    }
  }

  private stop(node: SimulatedNode): ActResult {
    if (node.state === 'down') return refused('the node is not running');
    if (node.state === 'frozen') return refused('the node is paused; resume or kill it first');
    if (node.replica === null) return refused('the node is still starting; wait, or kill it');
    this.say(node.id, 'is asked to stop');
    return this.do(node, () => node.requestStop());
  }

  private wipe(node: SimulatedNode): ActResult {
    if (node.state !== 'down') return refused('the node is running; stop or kill it first');
    this.say(node.id, 'has a new, empty disk');
    this.world.views.forget(node);
    return this.do(node, () => node.wipe());
  }

  private expire(node: SimulatedNode): ActResult {
    const raft = node.replica?.raft;
    if (node.state !== 'up' || raft === undefined) return refused('the node is not running');
    if (raft.role === 'leader') return refused('the leader has no election timer');
    this.say(node.id, 'gets the request to let its election timer expire');
    return this.do(node, () => node.expireElectionTimer());
  }

  private link(type: 'cut' | 'mend', from: number, to: number): ActResult {
    if (from === to) return refused('a link needs two different nodes');
    return this.with(from, (sender) =>
      this.with(to, (receiver) => {
        const done =
          type === 'cut' ? this.faults.cut(sender, receiver) : this.faults.mend(sender, receiver);
        if (!done)
          return refused(type === 'cut' ? 'the link is already cut' : 'the link is not cut');
        const is = type === 'cut' ? 'is cut' : 'is restored';
        return this.say(0, `the link from #${String(from)} to #${String(to)} ${is}`);
      }),
    );
  }

  private isolate(node: SimulatedNode): ActResult {
    const others = this.world.members.filter((other) => other !== node);
    const cut = others.map((other) => [this.faults.cut(node, other), this.faults.cut(other, node)]);
    if (!cut.flat().includes(true)) return refused('the node is already isolated');
    return this.say(node.id, 'is isolated from all other nodes');
  }

  private drop(number: number): ActResult {
    const flight = this.world.network.flights().find((one) => one.number === number);
    if (flight === undefined) return refused('the message has already arrived');
    const { message } = flight;
    const isRaft =
      message.type === 'peer' &&
      !(message.message instanceof Uint8Array) &&
      message.message.type === 'raft';
    if (!isRaft)
      return refused('only Raft messages can be dropped; other messages use reliable streams');
    this.world.network.drop(number);
    const [from, to] = [this.world.name(flight.from), this.world.name(flight.to)];
    return this.say(0, `a message from #${String(from.node)} to #${String(to.node)} is lost`);
  }

  private network({ linkMs, jitter, loss }: NetworkAct): ActResult {
    if (!this.faults.network(linkMs, jitter, loss))
      return refused('the network is like this already');
    const percent = (part: number): string => `${(part * 100).toFixed(0)} %`;
    const delay = `messages take ${linkMs.toFixed(0)} ms ± ${percent(jitter)}`;
    return this.say(0, `${delay}, and ${percent(loss)} of Raft's messages are lost`);
  }

  private add(): ActResult {
    const { voters, learners } = this.world.invariants.changes.membership;
    if (voters.length + learners.length >= VOTERS_MAX)
      return refused(`the maximum is ${String(VOTERS_MAX)} nodes`);
    if (!this.world.operator.idle)
      return refused('a membership change is in progress; wait until it is complete');
    const node = this.world.makeMember();
    if (node === null)
      return refused('this playground cannot have more new nodes; start a new one');
    this.say(node.id, 'joins the cluster, first as a learner');
    this.world.operator.add();
    return DONE;
  }

  private remove(node: SimulatedNode): ActResult {
    const { voters } = this.world.invariants.changes.membership;
    if (voters.includes(node.id) && voters.length === 1)
      return refused('it is the only voting node');
    if (!this.world.operator.idle)
      return refused('a membership change is in progress; wait until it is complete');
    this.say(node.id, 'leaves the cluster');
    this.world.operator.remove(node);
    return DONE;
  }

  private transfer(to: SimulatedNode): ActResult {
    const { leader } = this.world;
    if (leader === null) return refused('there is no leader');
    if (leader === to) return refused('the node is already the leader');
    this.say(leader.id, `gets the request to transfer the leadership to #${String(to.id)}`);
    return this.do(leader, () => leader.requestTransfer(to.id));
  }

  private alignTimers(): ActResult {
    const waiting = this.world.members.flatMap((node) => {
      const timers = node.state === 'up' ? (node.replica?.raft.timers() ?? []) : [];
      const timer = timers.find(({ name }) => name === 'election');
      return timer === undefined ? [] : [{ node, left: timer.due - node.clock }];
    });
    if (waiting.length < 2) return refused('fewer than two election timers are running');
    const first = Math.min(...waiting.map(({ left }) => left));
    const unless = this.world.leader === null ? '' : ', unless the leader restarts them';
    this.say(0, `all election timers expire in ${first.toFixed(0)} ms${unless}`);
    for (const { node, left } of waiting) {
      if (left > first) this.world.guard(node, () => node.leap(left - first));
    }
    return DONE;
  }

  private with(id: number, what: (node: SimulatedNode) => ActResult): ActResult {
    const node = this.world.node(id);
    return node === null ? refused(`there is no node ${String(id)}`) : what(node);
  }

  private do(node: SimulatedNode, what: () => void): ActResult {
    this.world.guard(node, what);
    return DONE;
  }

  private say(node: number, text: string): ActResult {
    this.world.feed.say(this.world.now, node, 'act', text);
    return DONE;
  }
}

function refused(reason: string): ActResult {
  return { ok: false, reason };
}
