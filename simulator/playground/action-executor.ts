/**
 * Carries out the user's actions for `Playground`, and adds an event to the feed for each. An impossible action is
 * refused with a reason, and changes nothing.
 */
import { phrase, type Phrase } from '#core/events/phrase.js';
import type { SimulatedNode } from '../cluster/node/node.js';
import { describeRequest, toClientAction, type CallAction, type Calls } from './calls.js';
import { describeLoss, type Faults } from './faults.js';
import type { Action, ActionResult, NetworkAction, NodeActionType } from './types.js';
import { NO_NODE, type PlaygroundWorld } from './world.js';

const DONE: ActionResult = Object.freeze({ ok: true });
const VOTERS_MAX = 7;

export class ActionExecutor {
  constructor(
    private readonly world: PlaygroundWorld,
    private readonly faults: Faults,
    private readonly calls: Calls,
  ) {}

  applyAction(action: Action): ActionResult {
    switch (action.type) {
      case 'set':
      case 'get':
      case 'delete':
      case 'cas':
        return this.call(action);
      case 'expire':
        return this.withNode(action.node, (node) => this.expire(node));
      case 'cut':
      case 'heal-link':
        return this.changeLink(action.type, action.from, action.to);
      case 'drop':
        return this.drop(action.flight);
      case 'disk':
        return this.withNode(action.node, (node) => {
          if (!this.faults.disk(node, action.how))
            return refuse(phrase('disk-unchanged', { state: action.how }));
          return this.report(node.id, phrase(`disk-${action.how}`));
        });
      case 'network':
        return this.network(action);
      case 'heal':
        if (!this.faults.heal()) return refuse(phrase('no-faults'));
        return this.report(NO_NODE, phrase('healed'));
      case 'add-node':
        return this.add();
      case 'transfer':
        return this.withNode(action.to, (node) => this.transfer(node));
      case 'align-timers':
        return this.alignTimers();
      default:
        return this.withNode(action.node, (node) => this.applyToNode(action.type, node));
    }
  }

  private call(action: CallAction): ActionResult {
    const manualClient = this.world.client(action.via === 'proxy' ? NO_NODE : action.via);
    if (manualClient === null) return refuse(phrase('no-such-node', { node: action.via }));
    const call = this.calls.add(action, this.world.now);
    const values = { call, Request: describeRequest(action), node: action.via };
    this.world.report(
      NO_NODE,
      'call',
      phrase(action.via === 'proxy' ? 'call-to-proxy' : 'call-to-node', values),
    );
    this.world.guard(manualClient, () => {
      manualClient.call(toClientAction(action), action, (settlement, answer) => {
        this.world.report(
          NO_NODE,
          'answer',
          this.calls.complete(call, settlement, answer, this.world.now),
        );
      });
    });
    return { ok: true, call };
  }

  private applyToNode(type: NodeActionType, node: SimulatedNode): ActionResult {
    const { id, state } = node;
    switch (type) {
      case 'kill':
        if (state === 'down') return refuse(phrase('not-running'));
        this.report(id, phrase('killed'));
        return this.run(node, () => node.kill());
      case 'lose-power':
        if (state === 'down') return refuse(phrase('not-running'));
        this.report(id, phrase('power-lost'));
        return this.run(node, () => node.losePower());
      case 'stop':
        return this.stop(node);
      case 'start':
        if (state !== 'down') return refuse(phrase('already-in-state', { state: 'running' }));
        this.report(id, phrase('started'));
        return this.run(node, () => node.start());
      case 'pause':
        if (state !== 'up')
          return refuse(
            state === 'down'
              ? phrase('not-running')
              : phrase('already-in-state', { state: 'paused' }),
          );
        this.report(id, phrase('process-paused'));
        return this.run(node, () => node.freeze());
      case 'resume':
        if (state !== 'frozen') return refuse(phrase('not-paused'));
        this.report(id, phrase('resumed'));
        return this.run(node, () => node.resume());
      case 'wipe':
        return this.wipe(node);
      case 'isolate':
        return this.isolate(node);
      case 'remove-node':
        return this.remove(node);
    }
  }

  private stop(node: SimulatedNode): ActionResult {
    if (node.state === 'down') return refuse(phrase('not-running'));
    if (node.state === 'frozen') return refuse(phrase('still-paused'));
    if (node.replica === null) return refuse(phrase('still-starting'));
    this.report(node.id, phrase('stop-requested'));
    return this.run(node, () => node.requestStop());
  }

  private wipe(node: SimulatedNode): ActionResult {
    if (node.state !== 'down') return refuse(phrase('still-running'));
    this.report(node.id, phrase('wiped'));
    this.world.views.forget(node);
    this.world.lastStatuses.delete(node.id);
    return this.run(node, () => node.wipe());
  }

  private expire(node: SimulatedNode): ActionResult {
    const raft = node.replica?.raft;
    if (node.state !== 'up' || raft === undefined) return refuse(phrase('not-running'));
    if (raft.role === 'leader') return refuse(phrase('no-election-timer'));
    this.report(node.id, phrase('timeout-requested'));
    return this.run(node, () => node.expireElectionTimer());
  }

  private changeLink(type: 'cut' | 'heal-link', from: number, to: number): ActionResult {
    if (from === to) return refuse(phrase('link-to-itself'));
    return this.withNode(from, (sender) =>
      this.withNode(to, (receiver) => {
        const done =
          type === 'cut'
            ? this.faults.cut(sender, receiver)
            : this.faults.healLink(sender, receiver);
        if (!done)
          return refuse(type === 'cut' ? phrase('link-already-cut') : phrase('link-not-cut'));
        return this.report(
          NO_NODE,
          phrase(type === 'cut' ? 'link-cut' : 'link-restored', { from, to }),
        );
      }),
    );
  }

  private isolate(node: SimulatedNode): ActionResult {
    const others = this.world.members.filter((other) => other !== node);
    const cut = others.map((other) => [this.faults.cut(node, other), this.faults.cut(other, node)]);
    if (!cut.flat().includes(true))
      return refuse(phrase('already-in-state', { state: 'isolated' }));
    return this.report(node.id, phrase('isolated'));
  }

  private drop(number: number): ActionResult {
    const flight = this.world.network.flights().find((candidate) => candidate.number === number);
    if (flight === undefined) return refuse(phrase('message-arrived'));
    const { message } = flight;
    const isRaft =
      message.type === 'peer' &&
      !(message.message instanceof Uint8Array) &&
      message.message.type === 'raft';
    if (!isRaft) return refuse(phrase('message-reliable'));
    this.world.network.drop(number);
    const [from, to] = [this.world.name(flight.from), this.world.name(flight.to)];
    return this.report(NO_NODE, phrase('message-dropped', { from: from.node, to: to.node }));
  }

  private network({ linkMs, jitter, loss }: NetworkAction): ActionResult {
    if (!this.faults.network(linkMs, jitter, loss)) return refuse(phrase('network-unchanged'));
    const values = { ms: linkMs.toFixed(0), jitter: (jitter * 100).toFixed(0) };
    return this.report(NO_NODE, phrase('network-changed', { ...values, Loss: describeLoss(loss) }));
  }

  private add(): ActionResult {
    const { voters, learners } = this.world.invariants.changes.membership;
    if (voters.length + learners.length >= VOTERS_MAX)
      return refuse(phrase('too-many-nodes', { count: VOTERS_MAX }));
    if (!this.world.operator.idle) return refuse(phrase('membership-changing'));
    const node = this.world.makeMember();
    if (node === null) return refuse(phrase('no-spare-node'));
    this.report(node.id, phrase('joins'));
    this.world.operator.add();
    return DONE;
  }

  private remove(node: SimulatedNode): ActionResult {
    const { voters } = this.world.invariants.changes.membership;
    if (voters.includes(node.id) && voters.length === 1) return refuse(phrase('last-voter'));
    if (!this.world.operator.idle) return refuse(phrase('membership-changing'));
    this.report(node.id, phrase('leaves'));
    this.world.operator.remove(node);
    return DONE;
  }

  private transfer(to: SimulatedNode): ActionResult {
    const { leader } = this.world;
    if (leader === null) return refuse(phrase('no-leader'));
    if (leader === to) return refuse(phrase('already-in-state', { state: 'the leader' }));
    this.report(leader.id, phrase('transfer-requested', { node: to.id }));
    return this.run(leader, () => leader.requestTransfer(to.id));
  }

  /** Moves the clocks of the nodes forward, so that all election timers expire together. This can split the vote. */
  private alignTimers(): ActionResult {
    const waiting = this.world.members.flatMap((node) => {
      const timers = node.state === 'up' ? (node.replica?.raft.timers() ?? []) : [];
      const timer = timers.find(({ name }) => name === 'election');
      return timer === undefined ? [] : [{ node, leftMs: timer.due - node.clock }];
    });
    if (waiting.length < 2) return refuse(phrase('too-few-timers'));
    const first = Math.min(...waiting.map(({ leftMs }) => leftMs));
    const code = this.world.leader === null ? 'timers-aligned' : 'timers-aligned-with-leader';
    this.report(NO_NODE, phrase(code, { ms: first.toFixed(0) }));
    for (const { node, leftMs } of waiting) {
      if (leftMs > first) this.world.guard(node, () => node.leap(leftMs - first));
    }
    return DONE;
  }

  private withNode(id: number, effect: (node: SimulatedNode) => ActionResult): ActionResult {
    const node = this.world.node(id);
    return node === null ? refuse(phrase('no-such-node', { node: id })) : effect(node);
  }

  private run(node: SimulatedNode, effect: () => void): ActionResult {
    this.world.guard(node, effect);
    return DONE;
  }

  private report(node: number, event: Phrase): ActionResult {
    this.world.report(node, 'action', event);
    return DONE;
  }
}

function refuse(reason: Phrase): ActionResult {
  return { ok: false, reason };
}
