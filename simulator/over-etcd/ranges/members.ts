/** Three members of etcd behind the production router and `SlowReads`, with a clock in milliseconds. */
import { asAdmitted } from '#core/admission/admission.js';
import {
  NodeRole,
  RequestKind,
  type NodeState,
  type Reply,
  type Request,
  type Welcome,
} from '#core/envelope/frames.js';
import { FAILURE_DETECTION, SlowReads } from '#services/proxy/over-etcd/slow-reads.js';
import { Router, ROUTER_DEFAULTS, type RouterRules } from '#services/proxy/router.js';
import type { RouterEvent } from '#services/proxy/types.js';
import { EventQueue } from '../../cluster/event-queue.js';
import { MonotonicReads } from '../../cluster/invariants/monotonic-reads.js';
import type { Random } from '../../cluster/random.js';

export const RANGE_EVENTS = [
  'page',
  'slow page',
  'moved page',
  'retried page',
  'failed member',
  'complete range',
  'failed range',
  'repeated read',
] as const;
export type RangeNote = (event: (typeof RANGE_EVENTS)[number], detail: () => string) => void;

const NODES = [1, 2, 3];
const CONNECTION = { kind: 'stream', id: 1 } as const;
/** Each member reports its status, and sends some bytes of a response, at this interval. */
const STEP_MS = 150;

interface Member {
  readonly id: number;
  readonly slowReads: SlowReads;
  /** A member that is cut off from the others still reports its status, and answers serializable reads. */
  state: 'healthy' | 'dead' | 'frozen' | 'cut off';
}

export class RoutedMembers {
  readonly #random: Random;
  readonly #note: RangeNote;
  readonly #answer: (node: number, request: Request) => Reply;
  readonly #router: Router;
  readonly #members = NODES.map((id): Member => ({
    id,
    slowReads: new SlowReads(),
    state: 'healthy',
  }));
  readonly #tasks = new EventQueue<() => void>();
  readonly #replies: Reply[] = [];
  readonly #readCheck = new MonotonicReads();
  #now = 0;
  #leadership = { leader: 1, term: 1 };

  /** `answer` executes a read at a member. */
  constructor(
    random: Random,
    note: RangeNote,
    answer: (node: number, request: Request) => Reply,
    rules?: RouterRules,
  ) {
    this.#random = random;
    this.#note = note;
    this.#answer = answer;
    this.#router = new Router(
      { ...ROUTER_DEFAULTS, ...FAILURE_DETECTION, nodes: NODES },
      {
        toNode: (node, requests) => {
          for (const request of requests) this.#serve(this.#members[node - 1] as Member, request);
        },
        toClient: (connection, replies) => {
          this.#readCheck.recordReplies(connection, replies);
          this.#replies.push(...replies);
        },
        report: (report) => {
          this.#readCheck.recordReport(report);
          if (report.type !== 'taken-back') return;
          note('moved page', () => JSON.stringify(report));
          if (this.healthyIds.includes(report.node))
            throw new Error(
              `a read was taken from the healthy member ${report.node} as ${report.reason}`,
            );
        },
      },
      rules,
    );
    this.#emit({ type: 'client-opened', connection: CONNECTION });
    for (const member of this.#members) {
      const welcome = { requestsMax: 0, bytesMax: 0 } as Welcome;
      this.#emit({ type: 'node-connected', node: member.id, welcome });
      this.#poll(member);
    }
  }

  get healthyIds(): number[] {
    return this.#members.filter(({ state }) => state === 'healthy').map(({ id }) => id);
  }

  /** Sends a read to the router, and lets time pass until its reply. Throws if the read goes back in time. */
  read(request: Request): Reply {
    this.#emit({
      type: 'client-requests',
      connection: CONNECTION,
      requests: asAdmitted([request]),
    });
    for (;;) {
      if (this.#readCheck.violation !== null) throw new Error(this.#readCheck.violation);
      const reply = this.#replies.pop();
      if (reply !== undefined) return reply;
      const { nextTime } = this.#tasks;
      this.#now = Math.max(this.#now, Math.min(nextTime, this.#router.deadline()));
      if (this.#now < nextTime) this.#emit({ type: 'tick' });
      else this.#tasks.take()?.event();
    }
  }

  /** One member fails for good after this time. If it leads, the others elect a leader. */
  scheduleFailure(delayMs: number): void {
    const member = this.#random.pick(this.#members);
    this.#after(delayMs, () => {
      member.state = this.#random.pick(['dead', 'frozen', 'cut off'] as const);
      this.#note('failed member', () => `${member.id} is ${member.state}`);
      if (member.state === 'dead') this.#emit({ type: 'node-lost', node: member.id });
      if (member.id === 1) this.#after(1_000, () => (this.#leadership = { leader: 2, term: 2 }));
    });
  }

  /** A failed member never answers, so its connection ends first. */
  checkAtRest(): void {
    for (const { id, state } of this.#members)
      if (state !== 'healthy') this.#emit({ type: 'node-lost', node: id });
    this.#router.checkAtRest();
  }

  #poll(member: Member, lastKnown = this.#leadership): void {
    if (member.state === 'dead' || member.state === 'frozen') return;
    const isHealthy = member.state === 'healthy';
    if (member.slowReads.startProbe(this.#now) && isHealthy)
      this.#after(this.#random.below(500), () => this.#recordProgress(member));
    const known = isHealthy ? this.#leadership : lastKnown;
    const role = known.leader === member.id ? NodeRole.leader : NodeRole.follower;
    // The routes depend only on these fields.
    const state = {
      ...known,
      nodeId: member.id,
      role,
      problem: '',
      voters: NODES.length,
      commitIndex: 0,
      appliedIndex: 0,
      revision: 0,
    } as NodeState;
    this.#emit({ type: 'node-state', node: member.id, state });
    this.#after(STEP_MS, () => this.#poll(member, known));
  }

  /** The member builds the whole response in silence, and then sends it. */
  #serve(member: Member, request: Request): void {
    if (request.kind === RequestKind.cancel) return;
    const drawMs = () => this.#random.below(this.#random.chance(0.05) ? 5_000 : 20);
    const buildMs = drawMs();
    const totalMs = buildMs + drawMs();
    const doneAt = this.#now + totalMs;
    if (totalMs > FAILURE_DETECTION.readStallMs) this.#note('slow page', () => `${totalMs} ms`);
    member.slowReads.begin(this.#now);
    if (member.state === 'cut off' && request.kind !== RequestKind.staleRead) return;
    const reply = this.#answer(member.id, request);
    const send = (): void => {
      if (member.state === 'dead' || member.state === 'frozen') return;
      if (this.#now < doneAt) {
        this.#recordProgress(member);
        this.#after(STEP_MS, send);
        return;
      }
      member.slowReads.end(this.#now);
      this.#emit({ type: 'node-replies', node: member.id, replies: [reply] });
    };
    this.#after(buildMs, send);
  }

  #recordProgress({ id, slowReads }: Member): void {
    if (slowReads.recordProgress(this.#now)) this.#emit({ type: 'node-receiving', node: id });
  }

  #after(delayMs: number, task: () => void): void {
    this.#tasks.add(this.#now + delayMs, task);
  }

  #emit(event: RouterEvent): void {
    this.#readCheck.recordEvent(event);
    this.#router.handle(event, this.#now);
    // Most events are ticks and states, which change little.
    if (event.type !== 'tick' && event.type !== 'node-state')
      this.#router.checkInvariants(this.#now);
  }
}
