import type { Effect, RaftEvent, RaftState } from '#core/raft/index.js';
import { nodeId, Raft } from '#core/raft/index.js';
import { SEED } from '#testing/jest/seed.js';
import { IS_FULL_SIZE } from '#testing/jest/size.js';
import type { Moment } from './clock.js';
import { momentTime, timeless, unanswered } from './clock.js';
import type { NodeState } from './node-state.js';
import type { Case } from './testing/sample.js';
import { casesOf } from './testing/sample.js';

/** Deterministic numbers from 0 to `most`. */
class Numbers {
  private state = SEED;
  below(most: number): number {
    this.state = (Math.imul(this.state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.state / 2 ** 32) * (most + 1));
  }
}

/** The same state with realistic timestamps: up to four timeouts old. */
function aged(core: RaftState, numbers: Numbers): RaftState {
  const before = (): number => core.now - numbers.below(4000);
  const { timers, readIndexRequests, leadership } = core;
  return {
    ...core,
    random: numbers.below(2 ** 31),
    timers: {
      ...timers,
      electionDue: core.now + numbers.below(3000) - 1500,
      leaderContactAt: timers.leaderContactAt === null ? null : before(),
    },
    readIndexRequests: { ...readIndexRequests, sentAt: before(), silentSince: before() },
    leadership: leadership && {
      ...leadership,
      heartbeatDue: core.now + numbers.below(200) - 100,
      peers: leadership.peers.map((peer) => ({
        ...peer,
        probedAt: peer.probedAt === null ? null : before(),
        movedAt: before(),
        lastContactAt: before(),
      })),
    },
  };
}

const isSeen = ({ type }: Effect): boolean => type !== 'decision';

function outcome({ steps, node }: Case, core: RaftState, event: RaftEvent, now: number): string {
  const raft = new Raft(steps.configOf(node.id), core);
  try {
    const effects = raft.step(event, now).filter(isSeen);
    return JSON.stringify([effects, timeless(raft.dump())]);
  } catch (error) {
    return String(error);
  }
}

function eventOf({ event }: Case): { readonly event: RaftEvent; readonly moments: Moment[] } {
  if (event.kind !== 'message') {
    return { event: { type: 'tick' }, moments: ['at-once', 'heartbeat', 'silence'] };
  }
  const { from, message } = event.letter;
  return {
    event: { type: 'message', from: nodeId(from), message },
    moments: ['at-once', 'silence'],
  };
}

test('at any time, a step is one of those that the search takes', () => {
  const numbers = new Numbers();
  const strange: { readonly node: NodeState; readonly event: RaftEvent }[] = [];
  const seen = new Set<number>();
  for (const each of casesOf(IS_FULL_SIZE ? 23 : 67)) {
    const { event, moments } = eventOf(each);
    const { core } = each.node;
    const known = [
      ...moments.map((moment) => outcome(each, core, event, momentTime(moment))),
      ...(event.type === 'tick' ? [outcome(each, unanswered(core), event, core.now)] : []),
    ];
    for (let life = 0; life < 5; life++) {
      const now = each.node.core.now + numbers.below(300);
      const found = known.indexOf(outcome(each, aged(each.node.core, numbers), event, now));
      if (found < 0) strange.push({ node: each.node, event });
      else seen.add(found);
    }
  }
  expect(strange.slice(0, 3)).toEqual([]);
  expect([...seen].sort()).toEqual([0, 1, 2, 3]);
});
