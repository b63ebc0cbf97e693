/** Runs the playground in a worker: the production replica, router and session in simulated time. */
import {
  decodeScript,
  encodeScript,
  Playground,
  scriptUntil,
  ScriptPlayer,
  type Moment,
  type Script,
} from '../../../simulator/playground/index.js';
import type { Found, Query } from '../data/key-store.js';
import { paceAt } from '../state/pace.js';
import { performLesson } from './lesson.js';
import type { FromWorker, Picture, Place, Question, ToWorker } from './messages.js';
import { resolveRules } from './rules.js';

/** The worker's own scope. TypeScript has only the types of a window here. */
const thread = self as unknown as Pick<Worker, 'onmessage' | 'postMessage'>;

const FRAME_MS = 40;
/** The playground skips longer pauses, for example while the tab was inactive. */
const BEHIND_MS_MAX = 250;
const STEP_MS_MIN = 0.01;

let playground: Playground | null = null;
let player: ScriptPlayer | null = null;
let speed = 0;
let lastAt = performance.now();
const NONE: Moment = { events: -1, atMs: -1, actions: -1 };
let last = NONE;
let told = 0;
let calls = '';

thread.onmessage = ({ data }: MessageEvent<ToWorker>) => {
  try {
    take(data);
  } catch (error) {
    post({ type: 'trouble', text: textOf(error) });
  }
};

setInterval(() => {
  const now = performance.now();
  const passed = Math.min(now - lastAt, BEHIND_MS_MAX);
  lastAt = now;
  if (playground === null || speed === 0) return;
  try {
    pass(playground, passed);
  } catch (error) {
    speed = 0;
    post({ type: 'trouble', text: textOf(error) });
  }
  show();
}, FRAME_MS);

/** Advances by this much real time. */
function pass(world: Playground, ms: number): void {
  for (let left = ms * speed; left > 0;) {
    const pace = paceAt(speed, world.travelMs);
    const step = Math.min(left * pace, Math.max(STEP_MS_MIN, world.nextMs - world.atMs));
    left -= step / pace;
    if (player === null) world.advance(step);
    else if (player.advance(world, step)) {
      speed = 0;
      show();
      post({ type: 'held' });
      return;
    }
  }
}

function take(message: ToWorker): void {
  switch (message.type) {
    case 'lesson': {
      const { steps, script } = performLesson(message.name, message.text, message.ruleOff);
      begin(new Playground(script.start, resolveRules));
      player = new ScriptPlayer(script);
      post({ type: 'lesson', steps });
      return;
    }
    case 'play-to':
      playTo(message.from, message.to);
      return;
    case 'start':
      begin(new Playground(message.start, resolveRules));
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
      show();
      return;
    case 'ask':
      answer(message.id, message.question);
  }
}

/** Plays the part of the lesson between two places. If `from` has passed, the lesson first runs again up to there. */
function playTo(from: Place, to: Place): void {
  if (player === null || playground === null) return;
  const { atMs, actions } = playground.moment;
  if (atMs > from.atMs || actions > from.actions) {
    const { script } = player;
    begin(new Playground(script.start, resolveRules));
    player = new ScriptPlayer(script);
  }
  player.end = from;
  player.advance(playground, Infinity);
  player.end = to;
  show();
}

/** How many frames of its past a loaded script gets, so that the user can go back. */
const PICTURES = 300;

function load(script: Script): void {
  const story = new Playground(script.start, resolveRules);
  begin(story);
  const past: Picture[] = [];
  const whole = new ScriptPlayer(script);
  whole.end = { actions: script.actions.length, atMs: script.atMs };
  for (let i = 1; i < PICTURES; i += 1) {
    whole.advance(story, script.atMs / PICTURES);
    past.push(...picture());
  }
  post({ type: 'past', pictures: past });
  for (const action of script.actions.slice(story.moment.actions)) story.redo(action);
  story.goTo(script);
  show();
}

function begin(next: Playground): void {
  playground = next;
  player = null;
  told = 0;
  last = NONE;
  calls = '';
  post({ type: 'restarted' });
  show();
}

function show(): void {
  for (const each of picture()) post(each);
}

/** Returns the current frame; empty if nothing has changed since the last one. */
function picture(): readonly Picture[] {
  if (playground === null) return [];
  const { moment } = playground;
  const isNew = moment.atMs !== last.atMs || moment.events !== last.events;
  if (!isNew && moment.actions === last.actions) return [];
  last = moment;
  const lines = playground.feed(told);
  told += lines.length;
  const nowCalls = playground.calls().slice(-CALLS_SHOWN);
  const asText = nowCalls.map(({ call, outcome }) => `${String(call)}${outcome}`).join();
  const changed = asText === calls ? null : nowCalls;
  calls = asText;
  return [{ type: 'frame', status: playground.status(), moment, lines, calls: changed }];
}

const CALLS_SHOWN = 30;

function answer(id: number, question: Question): void {
  if (playground === null) return;
  try {
    post({ type: 'answer', id, answer: answerTo(playground, question) });
  } catch (error) {
    post({ type: 'refused', id, reason: textOf(error) });
  }
}

function answerTo(world: Playground, question: Question): unknown {
  switch (question.type) {
    case 'action': {
      // The user's own action ends the lesson.
      player = null;
      const result = world.applyAction(question.action);
      show();
      return result;
    }
    case 'range':
      return rangeOf(world, question.node || bestNode(world), question.query);
    case 'deletions':
      return world.deletions(bestNode(world), question.key);
    case 'files':
      return world.files(question.node);
    case 'read-file':
      return world.readFile(question.node, question.path);
    case 'fork':
      fork(world, question.moment);
      return null;
    case 'script':
      return { script: world.script, link: encodeScript(world.script), hash: world.hash() };
  }
}

function rangeOf(world: Playground, node: number, query: Query): Found | null {
  const { from, to, limit, revision = 0, withValues = false } = query;
  const range = { key: from || '\0', end: to ?? '\0', limit, revision };
  const found = world.range(node, { ...range, keysOnly: !withValues, countOnly: limit === 0 });
  if (found === null) return null;
  const pairs = found.pairs.map((pair) => ({ ...pair, lease: '0' }));
  return { revision: found.revision, count: found.count, pairs };
}

/** The node with the highest applied index. */
function bestNode(world: Playground): number {
  const statuses = world
    .status(0)
    .members.map(({ node, status }) => [node, status?.appliedIndex ?? 0]);
  const [best = [0, 0]] = statuses.sort(([, one = 0], [, other = 0]) => other - one);
  return best[0] ?? 0;
}

/** Restores the playground at this moment. The later history is discarded; the dashboard already has the earlier one. */
function fork(world: Playground, moment: Moment): void {
  playground = Playground.replay(scriptUntil(world.script, moment), resolveRules);
  player = null;
  told = playground.feed().length;
  calls = '';
  post({ type: 'forked', atMs: moment.atMs });
  show();
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function post(message: FromWorker): void {
  thread.postMessage(message);
}
