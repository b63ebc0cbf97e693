import fc from 'fast-check';
import type { Action, Playground } from '#simulator/playground/index.js';
import { done, elected, followersOf, leaderOf } from '#simulator/playground/testing/played.js';
import { currentReports, findLeader } from './consistent-view.js';
import { advanceReplay, toReplay, type Playback } from './playback-state.js';
import { findScenes, type Scene } from './replay-scenes.js';
import { Timeline } from './timeline.js';

/** A simulated cluster, and what a dashboard records of it. */
class Recording {
  readonly cluster: Playground;
  readonly leader: number;
  readonly #timeline = new Timeline();
  readonly #frameMs: number;

  constructor(seed = 7, nodes = 3, frameMs = 250) {
    this.cluster = elected({ seed, nodes });
    this.leader = leaderOf(this.cluster);
    this.#frameMs = frameMs;
    this.pass(2 * frameMs);
  }

  do(...actions: readonly Action[]): this {
    for (const action of actions) done(this.cluster, action);
    return this;
  }

  pass(ms: number): this {
    for (let passed = 0; passed < ms; passed += this.#frameMs) {
      this.cluster.advance(this.#frameMs);
      this.#timeline.add({ status: this.cluster.status() });
    }
    return this;
  }

  /** Lets the election end. `skewsMs` shifts the clocks of the nodes. */
  scenes(skewsMs: readonly number[] = []): readonly Scene[] {
    this.pass(8_000);
    const lines = this.cluster.feed();
    this.#timeline.addLines(
      lines.map((line) => ({ ...line, atMs: line.atMs + (skewsMs[line.node - 1] ?? 0) })),
    );
    return findScenes(this.#timeline, this.cluster.status());
  }
}

const WRITE: Action = { type: 'set', key: 'x', value: '1', via: 'proxy' };
const kindsOf = (scenes: readonly Scene[]): string => scenes.map(({ step }) => step.kind).join(' ');

function killed(...actions: readonly Action[]): Recording {
  const recording = new Recording();
  return recording.do({ type: 'kill', node: recording.leader }, ...actions);
}

test('the proxy holds requests only if there are some', () => {
  expect(kindsOf(killed(WRITE).scenes())).toBe('led lost held asked won resumed');
  expect(kindsOf(killed().scenes())).toBe('led lost asked won resumed');
});

test('the queue of an earlier failover is not told again', () => {
  const recording = killed(WRITE).pass(5_000);
  recording.do({ type: 'start', node: recording.leader }).pass(3_000);
  recording.do({ type: 'kill', node: leaderOf(recording.cluster) });
  expect(kindsOf(recording.scenes())).toBe('led lost asked won resumed');
});

test('a handover loses no leader', () => {
  const recording = new Recording();
  const [to = 0] = followersOf(recording.cluster);
  const scenes = recording.do({ type: 'transfer', to }).scenes();
  expect(kindsOf(scenes)).toBe('led handover asked won resumed');
  expect(scenes.map(({ status }) => currentReports(status).length)).toEqual([3, 3, 3, 3, 3]);
});

test('an outage ends when a node comes back, and the old leader can win again', () => {
  const recording = new Recording();
  const { leader, cluster } = recording;
  const [one = 0, other = 0] = followersOf(cluster);
  // Only the leader gets this write, so no other node can win against it.
  recording.do({ type: 'kill', node: one }, { type: 'cut', from: leader, to: other }, WRITE);
  cluster.advance(150);
  recording.do({ type: 'kill', node: leader }, { type: 'heal' }).pass(15_000);
  const scenes = recording.do({ type: 'start', node: leader }).scenes();
  expect(kindsOf(scenes)).toMatch(/^led lost (held )?no-majority returned asked won resumed$/);
  expect(scenes.at(-1)?.step).toMatchObject({ node: leader });
});

test('a split vote is told as an election that nobody won', () => {
  const recording = new Recording();
  const followers = followersOf(recording.cluster);
  recording.do(
    { type: 'network', linkMs: 20, jitter: 0, loss: 0 },
    { type: 'pause', node: recording.leader },
  );
  recording.cluster.advance(100);
  const scenes = recording.do({ type: 'align-timers' }).scenes();
  expect(kindsOf(scenes)).toMatch(/^led lost (undecided )+asked won resumed$/);
  expect(scenes[2]?.step).toHaveProperty('candidates.length', followers.length);
  scenes.forEach(expectAgreement);
});

/** What the picture of a scene must show. */
function expectAgreement({ step, status, votes }: Scene): void {
  const reports = currentReports(status);
  const withRole = (wanted: string) =>
    reports.filter(({ role }) => role === wanted).map(({ node }) => node);
  const [proxy] = status.proxies;
  const hasLeader = ['led', 'handover', 'won', 'resumed'].includes(step.kind);
  const leader = hasLeader && 'node' in step ? step.node : 0;
  expect(findLeader(status)?.node ?? 0).toBe(leader);
  expect(withRole('leader').length).toBeLessThanOrEqual(1);
  expect(proxy?.leader).toBe(step.kind === 'won' ? 0 : leader);
  expect(votes.filter(({ vote }) => vote?.preVote)).toEqual([]);
  if (step.kind === 'held') expect(proxy?.queued).toBe(step.requests);
  if ('candidates' in step)
    expect(withRole('candidate')).toEqual(step.candidates.toSorted((a, b) => a - b));
  if (step.kind === 'won') {
    const voters = reports.filter(
      ({ term, votedFor }) => term === step.term && votedFor === leader,
    );
    expect(2 * voters.length).toBeGreaterThan(status.members.length);
  }
}

test('each picture shows its step, and causes come first, whatever the clocks say', () => {
  const failover = fc.record({
    seed: fc.integer({ min: 1, max: 1_000_000 }),
    nodes: fc.constantFrom(3, 5),
    frameMs: fc.constantFrom(100, 250, 2_000),
    type: fc.constantFrom('kill', 'pause', 'stop', 'isolate'),
    hasWrite: fc.boolean(),
    skewsMs: fc.array(fc.integer({ min: -500, max: 500 }), { minLength: 5, maxLength: 5 }),
  });
  fc.assert(
    fc.property(failover, ({ seed, nodes, frameMs, type, hasWrite, skewsMs }) => {
      const recording = new Recording(seed, nodes, frameMs);
      recording.do({ type, node: recording.leader }, ...(hasWrite ? [WRITE] : []));
      const scenes = recording.pass(8_000).scenes(skewsMs);
      expect(kindsOf(scenes)).toMatch(
        /^led (lost (held )?|handover )(returned |undecided )*asked (held )?won resumed$/,
      );
      scenes.forEach(expectAgreement);
      const times = scenes.map(({ status }) => status.atMs);
      expect(times).toEqual(times.toSorted((a, b) => a - b));
    }),
    { numRuns: 30 },
  );
});

test('each scene stays for at least 2 s, also after a late drawing, and then comes the present', () => {
  const scenes = killed(WRITE).scenes();
  let state: Playback = toReplay({ shows: 'present', isPlaying: true, speed: 0.5 }, scenes);
  const shownMs = scenes.map(() => 0);
  for (let drawing = 0; state.shows === 'replay'; drawing += 1) {
    const ms = drawing === 3 ? 4_000 : 16;
    shownMs[state.sceneIndex] = (shownMs[state.sceneIndex] ?? 0) + ms;
    state = advanceReplay(state, ms);
  }
  expect(Math.min(...shownMs)).toBeGreaterThanOrEqual(2_000);
  expect(state).toEqual({ shows: 'present', isPlaying: true, speed: 0.5 });
});
