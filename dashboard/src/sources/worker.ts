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
import { FrameBuilder } from './frame-builder.js';
import { recordLesson } from './lesson.js';
import type { FrameMessage, FromWorker, LessonStep, ToWorker, WorkerRequest } from './messages.js';
import { errorMessage } from './messages.js';

/** The worker's own scope. TypeScript has only the types of a window here. */
const workerScope = self as unknown as Pick<Worker, 'onmessage' | 'postMessage'>;

const FRAME_MS = 40;
/** One tick covers at most this much real time, even if the tab was inactive for longer. */
const CATCH_UP_MS_MAX = 250;
const ADVANCE_MS_MIN = 0.01;
/** Loading a script (the recorded actions of a run) produces this many frames, so that the user can go back. */
const PAST_FRAMES = 300;
/** A lesson plays faster while no event of the feed is this near, because it only waits for a timer. */
const QUIET_MS = 500;
const WAITING_FACTOR = 4;

interface Lesson {
  readonly kind: 'lesson';
  readonly cluster: Playground;
  /** Replays the lesson's script on `cluster`. */
  readonly player: ScriptPlayer;
  /** The simulated times of the lesson's recorded events. */
  readonly eventsMs: readonly number[];
}

type Mode =
  | { readonly kind: 'not-started' }
  | { readonly kind: 'free-play'; readonly cluster: Playground }
  | Lesson;

let mode: Mode = { kind: 'not-started' };
/** The step that the page has last asked for. In a lesson, its picture decides the speed. */
let lessonStep: LessonStep | null = null;
/** Simulated ms per real ms. 0 pauses. */
let speed = 0;
let lastTickAt = performance.now();
/** The frames that the page has not received yet. */
let framesInFlight = 0;
const frameBuilder = new FrameBuilder();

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
  if (mode.kind === 'not-started' || speed === 0) return;

  try {
    advanceRealTime(mode.cluster, elapsedMs);
  } catch (error) {
    speed = 0;
    post({ type: 'error', text: errorMessage(error) });
  }
  postFrame();
}, FRAME_MS);

const untilNextEventMs = ({ nextMs, atMs }: Playground): number =>
  Math.max(ADVANCE_MS_MIN, nextMs - atMs);

function speedFactor({ atMs, travelMs }: Playground): number {
  if (mode.kind !== 'lesson') return slowMotionFactor(speed, travelMs);
  if (lessonStep?.picture.parts.includes('diagram') === true)
    return diagramFactor(lessonStep, atMs);
  // The lesson's recorded events do not include those that the learner causes.
  if (lessonStep?.picture.parts.includes('controls') === true)
    return slowMotionFactor(speed, travelMs);

  const isWaiting = mode.eventsMs.every((eventMs) => Math.abs(eventMs - atMs) > QUIET_MS);
  return isWaiting ? WAITING_FACTOR : slowMotionFactor(speed, travelMs);
}

/** Advances by `ms` of real time. It goes event by event, because each event can change the slow-motion factor. */
function advanceRealTime(cluster: Playground, ms: number): void {
  for (let leftMs = ms * speed; leftMs > 0;) {
    const factor = speedFactor(cluster);
    const byMs = Math.min(leftMs * factor, untilNextEventMs(cluster));
    leftMs -= byMs / factor;

    if (mode.kind !== 'lesson') cluster.advance(byMs);
    else if (mode.player.advance(cluster, byMs)) {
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
      startLesson(script, eventsMs);
      post({ type: 'lesson', steps });
      return;
    }
    case 'play-step':
      playStep(message.step);
      return;
    case 'leave-lesson':
      if (mode.kind === 'lesson') mode = { kind: 'free-play', cluster: mode.cluster };
      return;
    case 'start':
      restart(new Playground(message.start, rulesOf));
      return;
    case 'load':
      load(decodeScript(message.link));
      return;
    case 'play':
      speed = message.speed;
      lastTickAt = performance.now();
      return;
    case 'step':
      if (mode.kind === 'lesson') mode.player.advance(mode.cluster, untilNextEventMs(mode.cluster));
      else if (mode.kind === 'free-play') mode.cluster.step();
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
  if (mode.kind !== 'lesson') return;

  const { atMs, actions } = mode.cluster.moment;
  const hasPassedStart = atMs > from.atMs || actions > from.actions;
  const { cluster, player } = hasPassedStart
    ? startLesson(mode.player.script, mode.eventsMs)
    : mode;

  // The skipped part gets frames too, so that the user can go back into it.
  player.end = from;
  const past: FrameMessage[] = [];
  const frameMs = Math.max(FRAME_MS, from.atMs / PAST_FRAMES);
  while (!player.advance(cluster, frameMs)) past.push(...takeFrame());
  post({ type: 'past', frames: [...past, ...takeFrame()] });

  player.end = to;
  postFrame();
}

/** Replays a shared run to its end, and leaves it in free play. */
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

function startLesson(script: Script, eventsMs: readonly number[]): Lesson {
  const cluster = new Playground(script.start, rulesOf);
  restart(cluster);
  mode = { kind: 'lesson', cluster, player: new ScriptPlayer(script), eventsMs };
  return mode;
}

/** Begins a new run in free play, and sends its first frame. */
function restart(cluster: Playground): void {
  mode = { kind: 'free-play', cluster };
  frameBuilder.restart();
  post({ type: 'restarted', isCopy: cluster.start.files !== undefined });
  postFrame();
}

function postFrame(): void {
  for (const each of takeFrame()) post(each);
}

/** Returns the current frame and marks it as sent. The array is empty if nothing has changed. */
function takeFrame(): readonly FrameMessage[] {
  if (mode.kind === 'not-started') return [];
  return frameBuilder.take(mode.cluster, /* withValues */ mode.kind === 'lesson');
}

function answer(id: number, request: WorkerRequest): void {
  if (mode.kind === 'not-started') return;
  try {
    post({ type: 'answer', id, answer: handleRequest(mode.cluster, request) });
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
    case 'script': {
      const shown = request.moment === null ? cluster : rewind(cluster, request.moment);
      return { script: shown.script, link: encodeScript(shown.script), hash: shown.hash() };
    }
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
  // A node that is down or starts still has its last status.
  const [best] = cluster
    .status(0)
    .members.filter(({ state, seenMsAgo }) => state !== 'down' && seenMsAgo === 0)
    .sort((a, b) => (b.status?.appliedIndex ?? 0) - (a.status?.appliedIndex ?? 0));
  if (best === undefined) throw new Error('no node answers');
  return best.node;
}

/** Replays the script up to `moment`. Its time may lie between two frames, after the events that it counts. */
function rewind({ script }: Playground, moment: Moment): Playground {
  const rewound = Playground.replay(scriptUntil(script, { ...moment, atMs: 0 }), rulesOf);
  if (moment.atMs > rewound.atMs) rewound.advanceTo(moment.atMs);
  return rewound;
}

/** The dashboard keeps its earlier frames. */
function fork(cluster: Playground, moment: Moment): void {
  const rewound = rewind(cluster, moment);
  mode = { kind: 'free-play', cluster: rewound };
  frameBuilder.fork(rewound);

  post({ type: 'forked', atMs: moment.atMs });
  postFrame();
}

function post(message: FromWorker): void {
  workerScope.postMessage(message);
  if (message.type === 'frame') framesInFlight += 1;
}
