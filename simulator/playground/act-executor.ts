/** Carries out the user's actions, or explains why one is not possible. Refused actions change nothing. */
import type { SimulatedNode } from '../cluster/node/node.js';
import { describeLoss, type Faults } from './faults.js';
import { actionOf, describeRequest, type CallAct, type Calls } from './calls.js';
import type { PlayWorld } from './play-world.js';
import type { Act, ActResult, NetworkAct, NodeActType } from './types.js';
import { phrase, type Phrase } from '../../core/events/phrase.js';

const DONE: ActResult = Object.freeze({ ok: true });
const VOTERS_MAX = 7;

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
            return refused(phrase('disk-unchanged', { state: act.how }));
          return this.say(node.id, phrase(`disk-${act.how}`));
        });
      case 'network':
        return this.network(act);
      case 'heal':
        if (!this.faults.heal()) return refused(phrase('no-faults'));
        return this.say(0, phrase('healed'));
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
    if (manualClient === null) return refused(phrase('no-such-node', { node: act.via }));
    const call = this.calls.asked(act, this.world.now);
    const values = { call, Request: describeRequest(act), node: act.via };
    this.world.report(
      0,
      'call',
      phrase(act.via === 'proxy' ? 'call-to-proxy' : 'call-to-node', values),
    );
    this.world.guard(manualClient, () => {
      manualClient.call(actionOf(act), act, (settlement, answer) => {
        this.world.report(0, 'answer', this.calls.done(call, settlement, answer, this.world.now));
      });
    });
    return { ok: true, call };
  }

  private nodeAct(type: NodeActType, node: SimulatedNode): ActResult {
    const { id, state } = node;
    switch (type) {
      case 'kill':
        if (state === 'down') return refused(phrase('not-running'));
        this.say(id, phrase('killed'));
        return this.do(node, () => node.kill());
      case 'lose-power':
        if (state === 'down') return refused(phrase('not-running'));
        this.say(id, phrase('power-lost'));
        return this.do(node, () => node.losePower());
      case 'stop':
        return this.stop(node);
      case 'start':
        if (state !== 'down') return refused(phrase('already-in-state', { state: 'running' }));
        this.say(id, phrase('started'));
        return this.do(node, () => node.start());
      case 'pause':
        if (state !== 'up')
          return refused(
            state === 'down'
              ? phrase('not-running')
              : phrase('already-in-state', { state: 'paused' }),
          );
        this.say(id, phrase('process-paused'));
        return this.do(node, () => node.freeze());
      case 'resume':
        if (state !== 'frozen') return refused(phrase('not-paused'));
        this.say(id, phrase('resumed'));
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
    if (node.state === 'down') return refused(phrase('not-running'));
    if (node.state === 'frozen') return refused(phrase('still-paused'));
    if (node.replica === null) return refused(phrase('still-starting'));
    this.say(node.id, phrase('stop-requested'));
    return this.do(node, () => node.requestStop());
  }

  private wipe(node: SimulatedNode): ActResult {
    if (node.state !== 'down') return refused(phrase('still-running'));
    this.say(node.id, phrase('wiped'));
    this.world.views.forget(node);
    return this.do(node, () => node.wipe());
  }

  private expire(node: SimulatedNode): ActResult {
    const raft = node.replica?.raft;
    if (node.state !== 'up' || raft === undefined) return refused(phrase('not-running'));
    if (raft.role === 'leader') return refused(phrase('no-election-timer'));
    this.say(node.id, phrase('timeout-requested'));
    return this.do(node, () => node.expireElectionTimer());
  }

  private link(type: 'cut' | 'mend', from: number, to: number): ActResult {
    if (from === to) return refused(phrase('link-to-itself'));
    return this.with(from, (sender) =>
      this.with(to, (receiver) => {
        const done =
          type === 'cut' ? this.faults.cut(sender, receiver) : this.faults.mend(sender, receiver);
        if (!done)
          return refused(type === 'cut' ? phrase('link-already-cut') : phrase('link-not-cut'));
        return this.say(0, phrase(type === 'cut' ? 'link-cut' : 'link-restored', { from, to }));
      }),
    );
  }

  private isolate(node: SimulatedNode): ActResult {
    const others = this.world.members.filter((other) => other !== node);
    const cut = others.map((other) => [this.faults.cut(node, other), this.faults.cut(other, node)]);
    if (!cut.flat().includes(true))
      return refused(phrase('already-in-state', { state: 'isolated' }));
    return this.say(node.id, phrase('isolated'));
  }

  private drop(number: number): ActResult {
    const flight = this.world.network.flights().find((one) => one.number === number);
    if (flight === undefined) return refused(phrase('message-arrived'));
    const { message } = flight;
    const isRaft =
      message.type === 'peer' &&
      !(message.message instanceof Uint8Array) &&
      message.message.type === 'raft';
    if (!isRaft) return refused(phrase('message-reliable'));
    this.world.network.drop(number);
    const [from, to] = [this.world.name(flight.from), this.world.name(flight.to)];
    return this.say(0, phrase('message-dropped', { from: from.node, to: to.node }));
  }

  private network({ linkMs, jitter, loss }: NetworkAct): ActResult {
    if (!this.faults.network(linkMs, jitter, loss)) return refused(phrase('network-unchanged'));
    const values = { ms: linkMs.toFixed(0), jitter: (jitter * 100).toFixed(0) };
    return this.say(0, phrase('network-changed', { ...values, Loss: describeLoss(loss) }));
  }

  private add(): ActResult {
    const { voters, learners } = this.world.invariants.changes.membership;
    if (voters.length + learners.length >= VOTERS_MAX)
      return refused(phrase('too-many-nodes', { count: VOTERS_MAX }));
    if (!this.world.operator.idle) return refused(phrase('membership-changing'));
    const node = this.world.makeMember();
    if (node === null) return refused(phrase('no-spare-node'));
    this.say(node.id, phrase('joins'));
    this.world.operator.add();
    return DONE;
  }

  private remove(node: SimulatedNode): ActResult {
    const { voters } = this.world.invariants.changes.membership;
    if (voters.includes(node.id) && voters.length === 1) return refused(phrase('last-voter'));
    if (!this.world.operator.idle) return refused(phrase('membership-changing'));
    this.say(node.id, phrase('leaves'));
    this.world.operator.remove(node);
    return DONE;
  }

  private transfer(to: SimulatedNode): ActResult {
    const { leader } = this.world;
    if (leader === null) return refused(phrase('no-leader'));
    if (leader === to) return refused(phrase('already-in-state', { state: 'the leader' }));
    this.say(leader.id, phrase('transfer-requested', { node: to.id }));
    return this.do(leader, () => leader.requestTransfer(to.id));
  }

  private alignTimers(): ActResult {
    const waiting = this.world.members.flatMap((node) => {
      const timers = node.state === 'up' ? (node.replica?.raft.timers() ?? []) : [];
      const timer = timers.find(({ name }) => name === 'election');
      return timer === undefined ? [] : [{ node, left: timer.due - node.clock }];
    });
    if (waiting.length < 2) return refused(phrase('too-few-timers'));
    const first = Math.min(...waiting.map(({ left }) => left));
    const code = this.world.leader === null ? 'timers-aligned' : 'timers-aligned-with-leader';
    this.say(0, phrase(code, { ms: first.toFixed(0) }));
    for (const { node, left } of waiting) {
      if (left > first) this.world.guard(node, () => node.leap(left - first));
    }
    return DONE;
  }

  private with(id: number, what: (node: SimulatedNode) => ActResult): ActResult {
    const node = this.world.node(id);
    return node === null ? refused(phrase('no-such-node', { node: id })) : what(node);
  }

  private do(node: SimulatedNode, what: () => void): ActResult {
    this.world.guard(node, what);
    return DONE;
  }

  private say(node: number, event: Phrase): ActResult {
    this.world.report(node, 'act', event);
    return DONE;
  }
}

function refused(reason: Phrase): ActResult {
  return { ok: false, reason };
}
