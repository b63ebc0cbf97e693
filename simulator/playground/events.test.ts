/** What the nodes say about entries, in cases that are hard to arrange with real processes. */
import type { Playground, Start } from './index.js';
import { done, elected, followersOf, leaderOf, memberOf, texts, until } from './testing/played.js';

function start(change: Partial<Start> = {}) {
  const playground = elected(change);
  const [follower = 0] = followersOf(playground);
  set(playground, 'first');
  return { playground, leader: leaderOf(playground), follower };
}

function set(playground: Playground, key: string, ms = 500): void {
  done(playground, { type: 'set', key, value: 'secret', via: 'proxy' });
  playground.advance(ms);
}

const said = (playground: Playground, node: number): string => texts(playground, node).join('\n');

test('an entry that is replaced is never called committed', () => {
  const { playground, leader } = start();
  done(playground, { type: 'isolate', node: leader });
  done(playground, { type: 'set', key: 'lost', value: '1', via: leader, once: true });
  until(playground, () => ![0, leader].includes(leaderOf(playground)));
  set(playground, 'kept', 2_000);
  done(playground, { type: 'heal' });
  playground.advance(3_000);
  const text = said(playground, leader);
  const index = /entry (\d+) \(term \d+\): put lost · appended, not committed/.exec(text)?.[1];
  expect(text).toMatch(
    new RegExp(
      `cuts its log from entry ${index} [^]*put lost · discarded[^]*put kept[^]*has caught up`,
    ),
  );
  const [beforeReplacement] = text.split(`entry ${index} (term 2)`);
  expect(beforeReplacement).not.toContain(`entry ${index} committed`);
});

test('the second entry of a retried write says that it changes nothing', () => {
  const { playground, leader, follower } = start();
  set(playground, 'twice', 0);
  until(playground, () => said(playground, follower).includes('put twice'));
  done(playground, { type: 'kill', node: leader });
  playground.advance(5_000);
  const text = said(playground, follower);
  const indexes = [...text.matchAll(/entry (\d+) .*put twice/g)].map(([, index]) => index);
  const retries = [...text.matchAll(/entry (\d+) .*is a retry/g)].map(([, index]) => index);
  expect(indexes).toHaveLength(2);
  expect(retries).toEqual(indexes.slice(1));
});

test('a commit does not count a leader whose own disk has not written the entry', () => {
  const { playground, leader } = start();
  const [first, second] = followersOf(playground);
  done(playground, { type: 'disk', node: leader, how: 'stalls' });
  set(playground, 'late');
  const line = `committed: on disk at #${first}, #${second} (2 of 3)`;
  expect(said(playground, leader).split('put late')[1]).toContain(line);
});

test.each([
  ['entries', 10_000, 'it gets entries'],
  ['a snapshot', 5, 'sends its snapshot'],
])('both sides say how a follower catches up with %s', (_what, snapshotEntries, how) => {
  const { playground, leader, follower } = start({ snapshotEntries });
  const last = memberOf(playground, follower).status?.lastIndex ?? NaN;
  done(playground, { type: 'kill', node: follower });
  for (let count = 0; count < 40; count++) set(playground, `key${count}`);
  done(playground, { type: 'start', node: follower });
  playground.advance(3_000);
  expect(said(playground, leader)).toMatch(new RegExp(`${how}[^]*#${follower} has caught up`));
  expect(said(playground, follower)).toContain(`has caught up: it got entries ${last + 1} to`);
});

test('load is summarised, calls no follower behind, shows no value, and hides no election', () => {
  const { playground, leader } = start();
  const from = playground.feed().length;
  for (let count = 0; count < 400; count++) set(playground, `key${count}`, 20);
  const lines = playground.feed(from).filter(({ kind }) => kind !== 'call' && kind !== 'answer');
  const text = lines.map((line) => line.text).join('\n');
  expect(text).toMatch(
    /put key40 [^]*only summaries follow[^]*in the last 5 s, further entries appended/,
  );
  expect(text).not.toMatch(/key60|caught up|secret/);
  done(playground, { type: 'kill', node: leader });
  for (let count = 0; count < 200; count++) set(playground, 'more', 20);
  expect(said(playground, 0)).toMatch(/is lost[^]*holds[^]*leads in term[^]*releases \d+ requests/);
});
