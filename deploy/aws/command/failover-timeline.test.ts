import { phrase, type Phrase } from '#core/events/phrase.js';
import { tellFailover, tellNoFailover } from './failover-timeline.js';

const NAMES = new Map(['ada', 'bob', 'cy'].map((name, at) => [at + 1, name]));
const of = (host: string, ...phrases: Phrase[]) => phrases.map((each) => ({ host, phrase: each }));

const Requests = phrase('one-request', { count: 1 });
const Reason = phrase('both-logs-empty');
const notices = (ms: number) =>
  phrase('pre-vote-started', { Reason: phrase('heartbeat-late', { ms }) });
const campaigns = (term: number, why: Phrase) => phrase('election-started', { term, Reason: why });
const wins = phrase('election-won', { term: 3, voters: '#3, #2', count: 2, total: 3 });
const preVoteWon = phrase('pre-vote-won', { voters: '#3, #2' });
const transfer = phrase('transfer-from', { node: 1 });
const known = phrase('leader-known', { leader: 3, term: 3 });
const put = { operation: 'put', key: 'k', node: 3, Role: phrase('leader'), ms: 25, waitedMs: 20 };

test('a crash is told in the order of its causes, without repetitions and other events', () => {
  const nodes = [
    ...of(
      'cy',
      notices(140),
      campaigns(2, preVoteWon),
      notices(300),
      campaigns(3, preVoteWon),
      wins,
    ),
    ...of(
      'bob',
      phrase('pre-vote-granted', { node: 3, Reason }),
      notices(150),
      phrase('vote-granted', { node: 3, term: 3, Reason }),
    ),
  ];
  const proxy = of(
    'proxy',
    phrase('node-silent', { node: 1 }),
    phrase('node-silent', { node: 2 }),
    phrase('leader-unreachable', { leader: 1, node: 2 }),
    phrase('holding', { Requests }),
    known,
    phrase('released', { Requests, ms: 20 }),
    phrase('request-held', put),
  );
  expect(tellFailover('ada', [...proxy, ...nodes, ...structuredClone(nodes)], NAMES)).toEqual([
    'ada ended without a handover. The other nodes noticed that, and elected cy:',
    "  cy     asks for pre-votes: the leader's heartbeat is late by more than 140 ms",
    '  proxy  ada is silent: its connection is open, but nothing arrives',
    '  proxy  cannot reach the leader, ada · tries to send writes through bob',
    '  proxy  holds 1 request until there is a leader',
    '  bob    would vote for cy: I hear no leader, and both logs are empty',
    '  cy     asks for votes in term 3: cy, bob would vote for it',
    '  bob    votes for cy in term 3: both logs are empty',
    '  cy     leads in term 3 by the votes of cy, bob (2 of 3)',
    '  proxy  cy leads in term 3, and gets the writes',
    '  proxy  releases 1 request after 20 ms',
    '  proxy  put k → cy (leader) · 25 ms · waited 20 ms in the queue',
    'The last line is a write during the failover:',
    "that write waited 20 ms in the proxy's queue, and then went to cy.",
    'The client saw no error, only an OK after 25 ms.',
  ]);
});

test('it follows a write to the new leader through one proxy, without a late symptom', () => {
  const events = [
    ...of('proxy', known, phrase('request-held', { ...put, operation: 'get' })),
    ...of(
      'proxy2',
      phrase('request-held', { ...put, node: 1 }),
      known,
      phrase('taken-back', { node: 1, Requests, Reason: phrase('retry-deposed') }),
      phrase('node-silent', { node: 1 }),
      phrase('request-retried', { ...put, attempts: 2 }),
    ),
    ...of('cy', wins),
  ];
  expect(tellFailover('ada', events, NAMES)?.slice(2, -1)).toEqual([
    '  proxy2 cy leads in term 3, and gets the writes',
    '  proxy2 takes 1 request back from ada: another node gets the writes now',
    '  proxy2 put k → cy (leader) · 25 ms · attempt 2, sent after 20 ms',
    'The last line is a write during the failover:',
    'that write waited 20 ms in the proxy, which then retried it at cy.',
  ]);
});

test("of several writes that have waited, it tells the probe's, also after a handover", () => {
  const own = phrase('request-held', { ...put, key: 'probe/0123abcd/1', waitedMs: 7 });
  const events = [
    ...of('cy', campaigns(3, transfer), wins),
    ...of('proxy', known, phrase('request-held', put), own),
  ];
  expect(tellFailover('ada', events, NAMES)?.slice(-3, -1)).toEqual([
    "The last line is the probe's write during the failover:",
    "that write waited 7 ms in the proxy's queue, and then went to cy.",
  ]);
});

test('it says so if no write has waited', () => {
  expect(tellFailover('ada', [...of('proxy', known), ...of('cy', wins)], NAMES)?.slice(2)).toEqual([
    '  proxy  cy leads in term 3, and gets the writes',
    'The events show no write that had to wait.',
  ]);
});

test('it is a handover only if a transfer has begun the election that was won', () => {
  const heading = (...phrases: Phrase[]) => tellFailover('ada', of('cy', ...phrases), NAMES)?.[0];
  expect(heading(campaigns(3, transfer), wins)).toMatch(/^ada handed over to cy/);
  expect(heading(campaigns(2, transfer), campaigns(3, preVoteWon), wins)).toMatch(
    /without a handover/,
  );
});

test('without a winner there is no timeline', () => {
  expect(tellFailover('ada', of('cy', notices(140)), NAMES)).toBeNull();
});

test('without a failover it says so, and that the leader is lost anyway', () => {
  expect(tellNoFailover('ada')).toMatch(/^There was no failover[^]*ends ada anyway.*-- replace$/);
});
