/** The checks of the rules for requests: where reads go, what waits in the proxy, and which write is a repeat. */
import { Outcome } from '#core/envelope/frames.js';
import type { Playground } from '../../playground/index.js';
import {
  ADA_LEADS,
  cluster,
  each,
  elect,
  repeat,
  transfer,
  type Check,
  type Step,
} from './check.js';

/** Reads for two rounds and one more read, so that the next step begins at another node. */
function readInTurn(description: string, run: string, readers: readonly string[]): Step {
  const count = 2 * readers.length + 1;
  return {
    description: `${description} A client reads ${count} times.`,
    expected: `The reads must go in turn to ${readers.join(', ')}.`,
    run: `${run}; wait 300ms; ${repeat(count, () => 'get x expect value 1')}`,
    verify: (playground, calls) => {
      if (playground.routerView()?.resends !== 0)
        return 'a read went to a node that could not answer, and the proxy had to send it again';
      const served = calls.map(({ servedBy }) => playground.names().get(servedBy) ?? 'no node');
      const round = served.slice(0, readers.length);
      const isInTurn =
        readers.every((name) => round.includes(name)) &&
        served.every((name, index) => name === round[index % round.length]);
      return isInTurn ? null : `the reads went to ${served.join(', ')}`;
    },
  };
}

export const ROUND_ROBIN: readonly Check[] = [
  {
    title: 'Followers fail and return',
    settings: `${cluster(5)}; draw proxy`,
    steps: [
      ADA_LEADS,
      readInTurn('All nodes are healthy.', '', ['bob', 'cy', 'dan', 'eve']),
      readInTurn('Cy hangs.', 'pause cy; wait 1s', ['bob', 'dan', 'eve']),
      readInTurn('Bob is killed.', 'kill bob', ['dan', 'eve']),
      readInTurn(
        'Both return, and dan becomes the leader.',
        `resume cy; start bob; wait 2s; ${transfer('dan')}`,
        ['ada', 'bob', 'cy', 'eve'],
      ),
    ],
  },
];

/** Our client hides an error by a retry, so this counts the errors at the proxy. */
function findErrors(playground: Playground): string | null {
  const errors = Object.values(playground.routerView()?.served ?? {}).some(({ outcomes }) =>
    outcomes.some((count, outcome) => outcome !== Outcome.ok && count > 0),
  );
  return errors ? 'the proxy gave the client an error' : null;
}

/** The first write opens the session of the proxy's client. */
const check = (title: string, ...steps: Step[]): Check => ({
  title,
  settings: `${cluster(3)}; draw proxy`,
  steps: [{ ...ADA_LEADS, run: `${elect('ada')}; set x 1; until converged` }, ...steps],
});

const loseAnswers = (keys: readonly string[], option = ''): Step => ({
  description: `The client writes ${keys.join(', ')}. Ada copies that to its followers, and is killed before it answers.`,
  expected: 'Bob must have it in its log.',
  run: `${each(keys, (key) => `set ${key} 1 ${option} as ${key} within 10s`)}; wait 75ms; kill ada; expect uncommitted bob`,
});

const changedOnce = (keys: readonly string[]): string =>
  each(keys, (key) => `until call ${key} done; expect version bob ${key} 1`);

const applyOnce = (keys: readonly string[]): Step => ({
  description: 'Bob becomes the leader, and gets the requests that wait in the proxy.',
  expected: 'Each write must succeed, and change its key exactly once.',
  run: `${elect('bob')}; ${changedOnce(keys)}`,
});

const arrivesInElection = (request: string, statement: string): Check =>
  check(`A ${request} arrives during an election`, {
    description: `Ada is killed. The client sends a ${request}. Then bob becomes the leader.`,
    expected: 'The request must wait, and then succeed.',
    run: `kill ada; wait 1s; ${statement} as request within 10s; ${elect('bob')}; until call request done`,
    verify: findErrors,
  });

export const ELECTION_QUEUE = [
  arrivesInElection('write with a serial number', 'set y 1'),
  arrivesInElection('write without a serial number', 'set y 1 once'),
  arrivesInElection('read', 'get x'),
  check('A write without a serial number loses its answer', loseAnswers(['y'], 'once'), {
    ...applyOnce([]),
    expected: 'The key y must change only once.',
    run: `${elect('bob')}; wait 1s; expect version bob y 1`,
  }),
  check('A write with a serial number loses its answer', loseAnswers(['y']), {
    ...applyOnce(['y']),
    verify: findErrors,
  }),
  check('A read loses its answer', {
    description: 'The proxy sends one read to each follower. Cy is killed before it answers.',
    expected: 'Both reads must succeed without an error.',
    run: 'wait 300ms; get x as first; get x as second; wait 50ms; kill cy; until call first done; until call second done',
    verify: findErrors,
  }),
];

const KEYS = ['a', 'b', 'c'];

export const REPEATED_WRITE = [
  check('A write loses its answer', loseAnswers(['y']), applyOnce(['y'])),
  check('Three writes lose their answers', loseAnswers(KEYS), applyOnce(KEYS)),
  check(
    'A write overtakes an earlier one',
    {
      description: 'Ada is cut off. A client sends it a write of a. Bob campaigns.',
      expected: 'Bob must become the leader, without that write.',
      run: `set x 2 via ada; isolate ada; set a 1 via ada as a within 10s; ${elect('bob')}`,
    },
    {
      ...applyOnce([]),
      description:
        'The network heals. The same client writes b, and only then is the lost write of a sent again.',
      run: `heal; until role ada follower; set b 1 via ada as b; ${changedOnce(['b', 'a'])}`,
    },
  ),
];
