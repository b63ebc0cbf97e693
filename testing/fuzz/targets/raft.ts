/** The consensus core, with peers that send well-formed garbage. */
import fc from 'fast-check';
import { InvariantBroken, logIndex, term, type Effect, type Message } from '#core/raft/index.js';
import { validateMessage } from '#core/raft/message-validation.js';
import { entriesOf, Solo } from '#core/raft/testing/solo.js';
import { toEnglish } from '#core/events/phrase.js';
import { raftMessages } from '../inputs/messages.js';
import { checkCounts, checkMessage, checkSame, holds, plain, type Target } from '../target.js';

interface Told {
  readonly from: number;
  readonly message: Message;
  /** Time that passes before it, ms. */
  readonly waitMs: number;
}

type Role = 'follower' | 'candidate' | 'leader';

/** A follower of 2, a candidate, or a leader of term 3, with five entries of which three are committed. */
function start(role: Role): Solo {
  const vote = { term: term(2), votedFor: null };
  const solo = new Solo(
    {},
    { entries: entriesOf([1, 1, 1, 2, 2]), commitIndex: logIndex(3), vote },
  );
  if (role === 'follower') return solo;
  solo.step({ type: 'campaign' });
  solo.from(2, { type: 'pre-vote-reply', term: term(2), granted: true, proposedTerm: term(3) });
  if (role === 'candidate') return solo;
  solo.from(2, { type: 'vote-reply', term: term(3), granted: true });
  solo.propose('"x":1');
  return solo;
}

const steps = fc.record({
  from: fc.constantFrom(2, 3, 3, 4, 1),
  message: raftMessages,
  waitMs: fc.constantFrom(0, 0, 0, 90, 1_500),
});

export const raft: Target<{ role: Role; steps: readonly Told[] }> = {
  name: 'raft',
  about:
    'core messages with any numbers: an invalid one changes nothing, the rest corrupts nothing',
  runs: 1_000,
  inputs: fc.record({
    role: fc.constantFrom('follower', 'candidate', 'leader', 'leader'),
    steps: fc.array(steps, { minLength: 1, maxLength: 8 }),
  }),
  take(input) {
    const solo = start(input.role);
    let refused = 0;
    for (const told of input.steps) {
      try {
        checkEffects(solo.wait(told.waitMs));
        const flaw = validateMessage(told.message);
        const before = flaw === null ? '' : stateOf(solo);
        checkEffects(solo.from(told.from, told.message));
        if (flaw === null) continue;
        refused += 1;
        checkMessage(flaw);
        checkSame(stateOf(solo), before, `refused (${flaw}), and it changed something`);
      } catch (error) {
        // A node must stop if it sees two leaders in a term, or a conflict with committed entries.
        if (!(error instanceof InvariantBroken)) throw error;
        checkMessage(error.message);
        return 'refused';
      }
    }
    return refused > 0 ? 'refused' : 'accepted';
  },
};

/** Ignore the clock, because time also passes while garbage arrives. */
function stateOf(solo: Solo): string {
  const {
    now: _now,
    effects: _effects,
    ...state
  } = solo.raft.dump() as unknown as Record<string, unknown>;
  return plain(state);
}

function checkEffects(effects: readonly Effect[]): void {
  for (const effect of effects) {
    switch (effect.type) {
      case 'send': {
        const flaw = validateMessage(effect.message);
        holds(
          flaw === null,
          () => `it sends a ${effect.message.type} that is flawed itself: ${flaw}`,
        );
        break;
      }
      case 'decision':
        checkMessage(toEnglish(effect.phrase));
        break;
      case 'append-log':
        for (const { index, term: of } of effect.entries) checkCounts([index, of], 'its log');
        break;
      case 'persist-vote':
        checkCounts([effect.vote.term, effect.vote.votedFor], 'its vote');
        break;
      case 'commit':
        checkCounts(effect.index, 'its commit index');
        break;
      default:
        break;
    }
  }
}
