/** The checks of the rules that count nodes: the majority, one vote in a term, and safe reads. */
import { quorumSize } from '#core/raft/quorum.js';
import {
  ADA_LEADS,
  campaign,
  capitalize,
  cluster,
  each,
  elect,
  names,
  partition,
  type Check,
} from './check.js';

function splitElection(size: number): Check {
  const left = names(Math.floor(size / 2));
  const right = names(size).slice(left.length);
  const [rival = ''] = right;
  return {
    title: `A cluster of ${size} is split in two`,
    settings: cluster(size),
    steps: [
      {
        description: `The network separates ${left.join(', ')} from ${right.join(', ')}. Ada and ${rival} campaign.`,
        expected: 'At most one of them may become the leader.',
        run: `wait 500ms; ${partition(left, right)}; expire timer ada; expire timer ${rival}; wait 300ms`,
      },
    ],
  };
}

function smallestMajority(size: number): Check {
  const spare = names(size).slice(quorumSize(size));
  // A leader counts its followers once in each election timeout.
  const work =
    'expect leader is ada for 1200ms; get x via ada expect value 1; get x expect value 1';
  return {
    title: `A cluster of ${size} works with ${quorumSize(size)} running`,
    settings: cluster(size, '500ms'),
    steps: [
      {
        description: `These nodes are down: ${spare.join(', ')}. Ada campaigns. A client writes and reads.`,
        expected: 'Ada must become the leader and stay it, and the requests must succeed.',
        // The nodes must have met, or they do not found their cluster.
        run: `wait 300ms; ${each(spare, (node) => `kill ${node}`)}; until leader is ada; set x 1 via ada; ${work}`,
      },
      ...spare.map((node) => ({
        description: `${capitalize(node)} starts, and the client reads again.`,
        expected: 'Ada must stay the leader, and the reads must succeed.',
        run: `start ${node}; ${work}`,
      })),
    ],
  };
}

function twoCandidates(first: string, second: string, voter: string): Check {
  return {
    title: `${capitalize(first)} and ${second} ask for the same vote`,
    settings: `${cluster(3)}; draw votes`,
    steps: [
      {
        description: `${capitalize(first)} and ${second} cannot reach each other. Both campaign in term 1, and ask ${voter}.`,
        expected: `Exactly one of them must become the leader. If ${voter} voted for both, both would lead, and could commit different entries.`,
        run: `wait 500ms; cut ${first} <-> ${second}; ${campaign(first)}; wait 15ms; expire timer ${second}; wait 300ms; expect leader`,
      },
    ],
  };
}

function readAtOldLeader(size: number): Check {
  const minority = names(size - quorumSize(size));
  const majority = names(size).slice(minority.length);
  const [next = ''] = majority;
  return {
    title: `A read at a replaced leader, in a cluster of ${size}`,
    settings: cluster(size),
    steps: [
      ADA_LEADS,
      {
        description: `The network separates ${minority.join(', ')} from the others. They elect ${next}, and a client writes x=2 there.`,
        expected: 'The write must succeed.',
        run: `${partition(minority, majority)}; ${elect(next)}; set x 2 via ${next}`,
      },
      {
        description: 'Ada does not know of the new leader. A client asks ada for x.',
        expected: 'Ada must not answer, because its value is old.',
        run: 'get x via ada expect pending',
      },
    ],
  };
}

const SMALLEST_MAJORITIES = [3, 4].map(smallestMajority);

export const MAJORITY = [...[4, 3].map(splitElection), ...SMALLEST_MAJORITIES];
export const ONE_VOTE = [twoCandidates('ada', 'bob', 'cy')];
export const SAFE_READS = [...[3, 5].map(readAtOldLeader), ...SMALLEST_MAJORITIES];
