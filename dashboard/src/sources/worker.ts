/**
 * The web worker that runs the playground: the production code of a cluster, in simulated time. A timer advances the
 * simulation and sends a frame (the cluster's status) to playground-source.ts. messages.ts has the protocol.
 */
import { rulesOf } from '#simulator/mutants/rules.js';
import {
  decodeScript,
  encodeScript,
  Playground,
  ScriptPlayer,
  scriptUntil,
  type Moment,
  type Script,
} from '#simulator/playground/index.js';
import { NO_LEASE, type Query, type RangeResult } from '../data/key-store.js';
import { diagramFactor, slowMotionFactor } from '../state/slow-motion.js';
import { recordLesson } from './lesson.js';
import type {
  FrameMessage,
  FromWorker,
  LessonStep,
  NodeValues,
  ToWorker,
  WorkerRequest,
} from './messages.js';
import { errorMessage } from './messages.js';

/** The worker's own scope. TypeScript has only the types of a window here. */
const workerScope = self as unknown as Pick<Worker, 'onmessage' | 'postMessage'>;

const FRAME_MS = 40;
/** One tick covers at most this much real time, even if the tab was inactive for longer. */
const CATCH_UP_MS_MAX = 250;
const ADVANCE_MS_MIN = 0.01;
/** Loading a script (the recorded actions of a run) produces this many frames, so that the user can go back. */
const PAST_FRAMES = 300;
const CALLS_MAX = 30;
const VALUES_MAX = 3;
/** A lesson plays faster while no event of the feed is this near, because it only waits for a timer. */
const QUIET_MS = 500;
const WAITING_FACTOR = 4;
/** Differs from every real moment, so the next frame is always sent. */
const NO_MOMENT: Moment = { events: -1, atMs: -1, actions: -1 };

let playground: Playground | null = null;
/** Replays the script of the open lesson. It is null outside a lesson. */
let player: ScriptPlayer | null = null;
let lessonStep: LessonStep | null = null;
let lessonEventsMs: readonly number[] = [];
/** Simulated ms per real ms. 0 pauses. */
let speed = 0;
let lastTickAt = performance.now();
/** The frames that the page has not received yet. */
let framesInFlight = 0;
// What the dashboard has already received, so that a frame contains only what is new.
let sentMoment = NO_MOMENT;
let sentLines = 0;
let sentCallsFingerprint = '';

workerScope.onmessage = ({ data }: MessageEvent<ToWorker>) => {
  try {
    handleMessage(data);
  } catch (error) {
    post({ type: 'error', text: errorMessage(error) });
  }
};

setInterval(() => {
  // A slow device gets fewer frames. Otherwise they would pile up, until the page no longer reacts.
  if (framesInFlight > 0) return;
  const now = performance.now();
  const elapsedMs = Math.min(now - lastTickAt, CATCH_UP_MS_MAX);
  lastTickAt = now;
  if (playground === null || speed === 0) return;
  try {
    advanceRealTime(playground, elapsedMs);
  } catch (error) {
    speed = 0;
    post({ type: 'error', text: errorMessage(error) });
  }
  postFrame();
}, FRAME_MS);

const untilNextEventMs = ({ nextMs, atMs }: Playground): number =>
  Math.max(ADVANCE_MS_MIN, nextMs - atMs);

function speedFactor({ atMs, travelMs }: Playground): number {
  if (player === null) return slowMotionFactor(speed, travelMs);
  if (lessonStep?.picture.parts.includes('diagram') === true)
    return diagramFactor(lessonStep, atMs);
  // The lesson's recorded events do not include those that the learner causes.
  if (lessonStep?.picture.parts.includes('controls') === true)
    return slowMotionFactor(speed, travelMs);
  const isWaiting = lessonEventsMs.every((eventMs) => Math.abs(eventMs - atMs) > QUIET_MS);
  return isWaiting ? WAITING_FACTOR : slowMotionFactor(speed, travelMs);
}

/** Advances by `ms` of real time. It goes event by event, because each event can change the slow-motion factor. */
function advanceRealTime(cluster: Playground, ms: number): void {
  for (let leftMs = ms * speed; leftMs > 0;) {
    const factor = speedFactor(cluster);
    const byMs = Math.min(leftMs * factor, untilNextEventMs(cluster));
    leftMs -= byMs / factor;
    if (player === null) cluster.advance(byMs);
    else if (player.advance(cluster, byMs)) {
      // The player has reached the end of the lesson's step.
      speed = 0;
      postFrame();
      post({ type: 'step-ended' });
      return;
    }
  }
}

function handleMessage(message: ToWorker): void {
  switch (message.type) {
    case 'lesson': {
      const { steps, script, eventsMs } = recordLesson(message.name, message.text, message.ruleOff);
      restart(new Playground(script.start, rulesOf));
      player = new ScriptPlayer(script);
      lessonEventsMs = eventsMs;
      post({ type: 'lesson', steps });
      return;
    }
    case 'play-step':
      playStep(message.step);
      return;
    case 'leave-lesson':
      player = null;
      return;
    case 'start':
      restart(new Playground(message.start, rulesOf));
      return;
    case 'load':
      load(decodeScript(message.link));
      return;
    case 'play':
      ({ speed } = message);
      lastTickAt = performance.now();
      return;
    case 'step':
      if (player === null || playground === null) playground?.step();
      else player.advance(playground, untilNextEventMs(playground));
      postFrame();
      return;
    case 'frame-received':
      framesInFlight -= 1;
      return;
    case 'request':
      answer(message.id, message.request);
  }
}

/** Jumps to the step, and lets the timer play it. A simulation cannot run backwards, so it may restart. */
function playStep(step: LessonStep): void {
  const { began: from, ended: to } = step;
  lessonStep = step;
  if (player === null || playground === null) return;
  const { atMs, actions } = playground.moment;
  if (atMs > from.atMs || actions > from.actions) {
    const { script } = player;
    restart(new Playground(script.start, rulesOf));
    player = new ScriptPlayer(script);
  }
  player.end = from;
  // The skipped part gets frames too, so that the user can go back into it.
  const past: FrameMessage[] = [];
  const frameMs = Math.max(FRAME_MS, from.atMs / PAST_FRAMES);
  while (!player.advance(playground, frameMs)) past.push(...takeFrame());
  post({ type: 'past', frames: [...past, ...takeFrame()] });
  player.end = to;
  postFrame();
}

function load(script: Script): void {
  const cluster = new Playground(script.start, rulesOf);
  restart(cluster);
  const past: FrameMessage[] = [];
  const replayer = new ScriptPlayer(script);
  replayer.end = { actions: script.actions.length, atMs: script.atMs };
  for (let i = 1; i < PAST_FRAMES; i += 1) {
    replayer.advance(cluster, script.atMs / PAST_FRAMES);
    past.push(...takeFrame());
  }
  post({ type: 'past', frames: past });
  // The frames stop just before the end of the script. Replay the rest exactly.
  for (const action of script.actions.slice(cluster.moment.actions)) cluster.redo(action);
  cluster.goTo(script);
  postFrame();
}

function restart(next: Playground): void {
  playground = next;
  player = null;
  sentLines = 0;
  sentMoment = NO_MOMENT;
  sentCallsFingerprint = '';
  post({ type: 'restarted' });
  postFrame();
}

function postFrame(): void {
  for (const each of takeFrame()) post(each);
}

/** Returns the current frame and marks it as sent. The array is empty if nothing has changed. */
function takeFrame(): readonly FrameMessage[] {
  if (playground === null) return [];
  const { moment } = playground;
  const isNew = moment.atMs !== sentMoment.atMs || moment.events !== sentMoment.events;
  if (!isNew && moment.actions === sentMoment.actions) return [];
  sentMoment = moment;
  const lines = playground.feed(sentLines);
  sentLines += lines.length;
  const latestCalls = playground.calls().slice(-CALLS_MAX);
  const fingerprint = latestCalls.map(({ call, outcome }) => `${call}${outcome}`).join();
  const changedCalls = fingerprint === sentCallsFingerprint ? null : latestCalls;
  sentCallsFingerprint = fingerprint;
  const values = player === null ? {} : readValues(playground);
  return [
    { type: 'frame', status: playground.status(), moment, values, lines, calls: changedCalls },
  ];
}

function readValues(cluster: Playground): NodeValues {
  return Object.fromEntries(
    [...cluster.names()].map(([node, name]) => [
      name,
      cluster.keys(node, VALUES_MAX).map(({ key, value }) => `${key}=${value}`),
    ]),
  );
}

function answer(id: number, request: WorkerRequest): void {
  if (playground === null) return;
  try {
    post({ type: 'answer', id, answer: handleRequest(playground, request) });
  } catch (error) {
    post({ type: 'refused', id, reason: errorMessage(error) });
  }
}

function handleRequest(cluster: Playground, request: WorkerRequest): unknown {
  switch (request.type) {
    case 'action': {
      const result = cluster.applyAction(request.action);
      postFrame();
      return result;
    }
    case 'range':
      return readRange(cluster, request.node || findMostUpToDateNode(cluster), request.query);
    case 'deletions':
      return cluster.deletions(findMostUpToDateNode(cluster), request.key);
    case 'files':
      return cluster.files(request.node);
    case 'read-file':
      return cluster.readFile(request.node, request.path);
    case 'fork':
      fork(cluster, request.moment);
      return null;
    case 'script':
      return { script: cluster.script, link: encodeScript(cluster.script), hash: cluster.hash() };
  }
}

function readRange(cluster: Playground, node: number, query: Query): RangeResult | null {
  const { from, to, limit, revision = 0, withValues = false } = query;
  // As in etcd's API, `\0` means "no bound", and revision 0 is the newest.
  const range = { key: from || '\0', end: to ?? '\0', limit, revision };
  const found = cluster.range(node, { ...range, keysOnly: !withValues, countOnly: limit === 0 });
  if (found === null) return null;
  const pairs = found.pairs.map((pair) => ({ ...pair, lease: NO_LEASE }));
  return { revision: found.revision, count: found.count, pairs };
}

function findMostUpToDateNode(cluster: Playground): number {
  const [best] = cluster
    .status(0)
    .members.sort((a, b) => (b.status?.appliedIndex ?? 0) - (a.status?.appliedIndex ?? 0));
  return best?.node ?? 0;
}

/** Rewinds to `moment` by replaying the script up to it. The dashboard keeps its earlier frames. */
function fork(cluster: Playground, moment: Moment): void {
  playground = Playground.replay(scriptUntil(cluster.script, moment), rulesOf);
  player = null;
  sentLines = playground.feed().length;
  sentCallsFingerprint = '';
  post({ type: 'forked', atMs: moment.atMs });
  postFrame();
}

function post(message: FromWorker): void {
  workerScope.postMessage(message);
  if (message.type === 'frame') framesInFlight += 1;
}
