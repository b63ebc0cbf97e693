/**
 * The web worker that runs the playground: the production replica, router and session in simulated time. A timer
 * advances the simulation and sends a frame (the cluster's status) to playground-source.ts. messages.ts has the
 * protocol.
 */
import { rulesOf } from '../../../simulator/mutants/rules.js';
import {
  decodeScript,
  encodeScript,
  Playground,
  ScriptPlayer,
  scriptUntil,
  type Moment,
  type Script,
} from '../../../simulator/playground/index.js';
import type { Query, RangeResult } from '../data/key-store.js';
import { slowMotionFactor } from '../state/slow-motion.js';
import { recordLesson } from './lesson.js';
import type {
  FrameMessage,
  FromWorker,
  LessonPosition,
  ToWorker,
  WorkerRequest,
} from './messages.js';
import { errorMessage } from './messages.js';

/** The worker's own scope. TypeScript has only the types of a window here. */
const thread = self as unknown as Pick<Worker, 'onmessage' | 'postMessage'>;

const FRAME_MS = 40;
/** The playground skips longer pauses, for example while the tab was inactive. */
const BEHIND_MS_MAX = 250;
const STEP_MS_MIN = 0.01;
/** How many frames of its past a loaded script gets, so that the user can go back. */
const PAST_FRAMES = 300;
const CALLS_MAX = 30;
const NO_MOMENT: Moment = { events: -1, atMs: -1, actions: -1 };

let playground: Playground | null = null;
let player: ScriptPlayer | null = null;
let speed = 0;
let lastAt = performance.now();
// What the dashboard has already received, so that a frame contains only what is new.
let sentMoment = NO_MOMENT;
let sentLines = 0;
let sentCalls = '';

thread.onmessage = ({ data }: MessageEvent<ToWorker>) => {
  try {
    handleMessage(data);
  } catch (error) {
    post({ type: 'error', text: errorMessage(error) });
  }
};

setInterval(() => {
  const now = performance.now();
  const elapsedMs = Math.min(now - lastAt, BEHIND_MS_MAX);
  lastAt = now;
  if (playground === null || speed === 0) return;
  try {
    advanceRealTime(playground, elapsedMs);
  } catch (error) {
    speed = 0;
    post({ type: 'error', text: errorMessage(error) });
  }
  postFrame();
}, FRAME_MS);

/** Advances by this much real time. */
function advanceRealTime(world: Playground, ms: number): void {
  for (let left = ms * speed; left > 0;) {
    const pace = slowMotionFactor(speed, world.travelMs);
    const step = Math.min(left * pace, Math.max(STEP_MS_MIN, world.nextMs - world.atMs));
    left -= step / pace;
    if (player === null) world.advance(step);
    else if (player.advance(world, step)) {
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
      const { steps, script } = recordLesson(message.name, message.text, message.ruleOff);
      restart(new Playground(script.start, rulesOf));
      player = new ScriptPlayer(script);
      post({ type: 'lesson', steps });
      return;
    }
    case 'play-to':
      playTo(message.from, message.to);
      return;
    case 'start':
      restart(new Playground(message.start, rulesOf));
      return;
    case 'load':
      load(decodeScript(message.link));
      return;
    case 'play':
      ({ speed } = message);
      lastAt = performance.now();
      return;
    case 'step':
      playground?.step();
      postFrame();
      return;
    case 'request':
      answer(message.id, message.request);
  }
}

/** Plays the part of the lesson between two places. If `from` has passed, the lesson first runs again up to there. */
function playTo(from: LessonPosition, to: LessonPosition): void {
  if (player === null || playground === null) return;
  const { atMs, actions } = playground.moment;
  if (atMs > from.atMs || actions > from.actions) {
    const { script } = player;
    restart(new Playground(script.start, rulesOf));
    player = new ScriptPlayer(script);
  }
  player.end = from;
  player.advance(playground, Infinity);
  player.end = to;
  postFrame();
}

function load(script: Script): void {
  const world = new Playground(script.start, rulesOf);
  restart(world);
  const past: FrameMessage[] = [];
  const replayer = new ScriptPlayer(script);
  replayer.end = { actions: script.actions.length, atMs: script.atMs };
  for (let i = 1; i < PAST_FRAMES; i += 1) {
    replayer.advance(world, script.atMs / PAST_FRAMES);
    past.push(...takeFrame());
  }
  post({ type: 'past', frames: past });
  for (const action of script.actions.slice(world.moment.actions)) world.redo(action);
  world.goTo(script);
  postFrame();
}

function restart(next: Playground): void {
  playground = next;
  player = null;
  sentLines = 0;
  sentMoment = NO_MOMENT;
  sentCalls = '';
  post({ type: 'restarted' });
  postFrame();
}

function postFrame(): void {
  for (const each of takeFrame()) post(each);
}

/** Returns the current frame, or nothing if there is no change since the last one. */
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
  const changed = fingerprint === sentCalls ? null : latestCalls;
  sentCalls = fingerprint;
  return [{ type: 'frame', status: playground.status(), moment, lines, calls: changed }];
}

function answer(id: number, request: WorkerRequest): void {
  if (playground === null) return;
  try {
    post({ type: 'answer', id, answer: handleRequest(playground, request) });
  } catch (error) {
    post({ type: 'refused', id, reason: errorMessage(error) });
  }
}

function handleRequest(world: Playground, request: WorkerRequest): unknown {
  switch (request.type) {
    case 'action': {
      // The user's own action ends the lesson.
      player = null;
      const result = world.applyAction(request.action);
      postFrame();
      return result;
    }
    case 'range':
      return readRange(world, request.node || findNewestNode(world), request.query);
    case 'deletions':
      return world.deletions(findNewestNode(world), request.key);
    case 'files':
      return world.files(request.node);
    case 'read-file':
      return world.readFile(request.node, request.path);
    case 'fork':
      fork(world, request.moment);
      return null;
    case 'script':
      return { script: world.script, link: encodeScript(world.script), hash: world.hash() };
  }
}

function readRange(world: Playground, node: number, query: Query): RangeResult | null {
  const { from, to, limit, revision = 0, withValues = false } = query;
  const range = { key: from || '\0', end: to ?? '\0', limit, revision };
  const found = world.range(node, { ...range, keysOnly: !withValues, countOnly: limit === 0 });
  if (found === null) return null;
  const pairs = found.pairs.map((pair) => ({ ...pair, lease: '0' }));
  return { revision: found.revision, count: found.count, pairs };
}

/** Returns the node with the highest applied index. */
function findNewestNode(world: Playground): number {
  const [best] = world
    .status(0)
    .members.sort((a, b) => (b.status?.appliedIndex ?? 0) - (a.status?.appliedIndex ?? 0));
  return best?.node ?? 0;
}

/** Restores the playground at this moment. The later history is discarded; the dashboard already has the earlier one. */
function fork(world: Playground, moment: Moment): void {
  playground = Playground.replay(scriptUntil(world.script, moment), rulesOf);
  player = null;
  sentLines = playground.feed().length;
  sentCalls = '';
  post({ type: 'forked', atMs: moment.atMs });
  postFrame();
}

function post(message: FromWorker): void {
  thread.postMessage(message);
}
