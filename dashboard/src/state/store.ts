/** The state of the dashboard as signals, and the actions that change it. */
import { batch, computed, signal } from '@preact/signals';
import type { FeedLine, SimulatedConditions } from '../../../proto/generated/relevo/v1/status.js';
import type { Action, CallStatus, Start } from '../../../simulator/playground/index.js';
import { LiveSource } from '../sources/live-source.js';
import { PlaygroundSource, type Beginning } from '../sources/playground-source.js';
import { ProxyApi } from '../sources/proxy-api.js';
import { openRecording, recordingText } from '../sources/recording-source.js';
import type { LessonStep } from '../sources/messages.js';
import type { ActionAnswer, Frame, Playable, Source, SourceEvents } from '../sources/source.js';
import { isElectionLine, statusAt } from './elections.js';
import { isAlone } from './files.js';
import { packed } from './link.js';
import { paceAt } from './pace.js';
import { unheard } from './silence.js';
import { Timeline } from './timeline.js';
import { t } from '../views/translations.js';

export type View = 'cluster' | 'data' | 'metrics' | 'lessons';

export const SPEEDS = [0.02, 0.05, 0.1, 0.25, 0.5, 1, 2, 5] as const;
/** Slow enough to see the messages between nodes. While they travel, the playground is slower still. */
const PLAYGROUND_SPEED = 0.5;
export const STANDARD_START: Start = { seed: 7, nodes: 3 };

/** In this many frames, the proxy has learned that a process has ended. */
const FRAMES_LATER = 5;

const timeline = new Timeline();
export const source = signal<Source | null>(null);
export const kind = computed(() => source.value?.kind ?? null);
/** Increases whenever the timeline changes. */
export const version = signal(0);
/** The selected time in the past, ms of the source; null: show the newest frame. */
export const cursor = signal<number | null>(null);
export const isPlaying = signal(true);
export const speed = signal<(typeof SPEEDS)[number]>(PLAYGROUND_SPEED);
export const trouble = signal<string | null>(null);
/** How long the running cluster has been silent, ms; null: it sends data. */
export const silentMs = signal<number | null>(null);
export const said = signal<string | null>(null);
export const view = signal<View>('cluster');
export const selected = signal<number>(0);
export const calls = signal<readonly CallStatus[]>([]);
export const isHelpOpen = signal(false);
/** Presentation mode: shows fewer and larger elements, for a lecture hall. */
export const isPresenting = signal(false);
export const hasLive = signal(false);

export interface OpenLesson {
  readonly name: string;
  readonly text: string;
  readonly ruleOff: boolean;
  /** Empty until the scenario has run. */
  readonly steps: readonly LessonStep[];
  /** The index of the current step; -1: before the first. */
  readonly at: number;
}

export const lesson = signal<OpenLesson | null>(null);
/** The played step of the lesson has come to its end. */
export const hasStepEnded = signal(false);
/** The lessons play one after another, until the user does something. */
export const isDemo = signal(false);

/** The token that allows the dashboard to change a running cluster. This tab keeps it. */
export const TOKEN_KEY = 'relevo-token';

/** `read` must return a new array each time. Signals compare arrays by identity, so they would miss changes. */
const asOfNow = <Value>(read: () => Value) =>
  computed(() => (version.value >= 0 ? read() : read()));
export const frames = asOfNow(() => [...timeline.frames]);
/** Sorted by time, because the events of several nodes do not arrive in order. */
export const lines = asOfNow(() => [...timeline.lines].sort((one, other) => one.atMs - other.atMs));
export const reigns = asOfNow(() => [...timeline.reigns]);
export const marks = asOfNow(() => timeline.marks());

/** True if the proxy does not answer. The newest frame is then the last known state. */
export const isLost = computed(() => silentMs.value !== null);

export const frame = computed<Frame | null>(() => {
  const all = frames.value;
  const at = cursor.value;
  if (at !== null) {
    const index = timeline.at(at);
    const before = all[index];
    if (before === undefined) return null;
    const later = all.slice(index + 1, index + 1 + FRAMES_LATER).map((each) => each.status);
    const status = statusAt(before.status, later, lines.value, at);
    return status === before.status ? before : { ...before, status };
  }
  const newest = all.at(-1);
  if (newest === undefined) return null;
  return isLost.value ? { ...newest, status: unheard(newest.status) } : newest;
});

/** The members of an etcd cluster report less than nodes of Relevo. The views leave out what is unknown. */
export const isOverEtcd = computed(() => {
  const now = source.value;
  return (now instanceof LiveSource ? now.about : frame.value?.status)?.overEtcd === true;
});

/** False: the cluster has users, and the viewer is not root. */
export const seesCluster = computed(
  () => !(source.value instanceof LiveSource) || source.value.about.seesCluster,
);

/** The lines up to the selected time. */
export const shownLines = computed<readonly FeedLine[]>(() => {
  const at = cursor.value;
  return at === null ? lines.value : lines.value.filter(({ atMs }) => atMs <= at);
});

export const names = computed<ReadonlyMap<number, string>>(() => {
  const members = frame.value?.status.members ?? [];
  return new Map(members.map(({ node, name }) => [node, name]));
});

export function nameOf(node: number): string {
  return names.value.get(node) ?? `#${String(node)}`;
}

const events: SourceEvents = {
  frame(next) {
    timeline.add(next);
    version.value += 1;
  },
  lines(more) {
    timeline.say(more);
  },
  restarted() {
    batch(() => {
      timeline.clear();
      calls.value = [];
      cursor.value = null;
      version.value += 1;
    });
  },
  forked(atMs) {
    timeline.cut(atMs);
    goLive();
    version.value += 1;
  },
  trouble(text) {
    trouble.value = text;
  },
  silence(ms) {
    silentMs.value = ms;
  },
  calls(all) {
    calls.value = all;
  },
  loginEnded() {
    void openLive();
  },
  lesson(steps) {
    if (lesson.value !== null) lesson.value = { ...lesson.value, steps };
    showStep(0);
  },
  held() {
    isPlaying.value = false;
    hasStepEnded.value = true;
  },
};

/** Plays one step of the lesson from its beginning. */
export function showStep(at: number): void {
  const open = lesson.value;
  const step = open?.steps[at];
  if (open === null || step === undefined) return;
  lesson.value = { ...open, at };
  hasStepEnded.value = false;
  cursor.value = null;
  playable()?.playTo(step.began, step.ended);
  isPlaying.value = true;
  tellPace();
}

export function openLesson(name: string, text: string, ruleOff: boolean): void {
  lesson.value = { name, text, ruleOff, steps: [], at: -1 };
  hasStepEnded.value = false;
  selected.value = 0;
  openPlayground({ lesson: { name, text, ruleOff } });
  view.value = 'cluster';
}

function use(next: Source): void {
  batch(() => {
    if (next.kind !== kind.value) speed.value = next.kind === 'playground' ? PLAYGROUND_SPEED : 1;
    source.value = next;
    cursor.value = null;
    trouble.value = null;
    silentMs.value = null;
    isPlaying.value = true;
  });
  tellPace();
}

/** Offers the running cluster, if there is one, while something else is open. */
export function findLive(): void {
  if (isAlone) return;
  void fetch('/api/about').then(
    ({ ok }) => (hasLive.value = ok),
    () => undefined,
  );
}

let api: ProxyApi | undefined;

/** Returns false if there is no running cluster, or it does not answer. */
export async function openLive(): Promise<boolean> {
  api ??= new ProxyApi(sessionStorage.getItem(TOKEN_KEY));
  const live = await LiveSource.open(api).catch(() => null);
  if (live === null) return false;
  source.value?.close();
  events.restarted();
  hasLive.value = true;
  use(live);
  await live.begin(events);
  return true;
}

export function openPlayground(from: Beginning): void {
  if (!('lesson' in from)) lesson.value = null;
  source.value?.close();
  events.restarted();
  use(new PlaygroundSource(from, events));
}

export function openRecorded(text: string): void {
  const next = batch(() => openRecording(text, events));
  source.value?.close();
  use(next);
  // Start at the first leader, because there is little to see before.
  const led = timeline.reigns.find(({ leader }) => leader !== 0)?.fromMs;
  look(led ?? timeline.frames[0]?.status.atMs ?? 0);
}

export function recording(): string {
  return recordingText(timeline.frames, timeline.lines);
}

/** Continues in the playground from the current state of the running cluster. */
export async function forkLive(): Promise<void> {
  const live = source.value;
  const now = frame.value;
  if (!(live instanceof LiveSource) || now === null || isOverEtcd.value) return;
  say(t('reading the data files of every node …'));
  const files = await live.forkedNodes(now.status).catch((error: unknown) => {
    say(`cannot read the files: ${messageOf(error)}`);
    return null;
  });
  if (files === null) return;
  openPlayground({ start: { ...STANDARD_START, nodes: files.length, files } });
  say(t('this is now the playground; your actions do not affect the real cluster'));
}

export function playable(): Playable | null {
  const now = source.value;
  return now?.kind === 'playground' ? (now as Playable) : null;
}

/** Applies an action at the selected time. In the playground's past, this discards everything later. */
export async function applyAction(what: Action): Promise<ActionAnswer> {
  const now = source.value;
  if (now === null) return { ok: false, reason: 'there is no cluster' };
  isDemo.value = false;
  if (now.readOnly !== null) return refusedHere(now.readOnly);
  if (isLost.value) return refusedHere(t('not done, because the proxy does not answer'));
  const at = cursor.value;
  if (at !== null && now.kind === 'live') {
    return refusedHere(
      t(
        'you cannot change the past: press l to go to the newest moment, or f to continue in the playground',
      ),
    );
  }
  if (at !== null) await forkHere();
  const answer = await now
    .applyAction(what)
    .catch((error: unknown) => ({ ok: false, reason: messageOf(error) }));
  if (!answer.ok) say(answer.reason ?? 'not done');
  return answer;
}

export async function forkHere(): Promise<void> {
  const world = playable();
  const here = frame.value;
  if (world === null || here?.moment === undefined || cursor.value === null) return;
  await world.forkAt(here.moment);
  say(t('continuing from this moment'));
}

const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

function refusedHere(reason: string): ActionAnswer {
  say(reason);
  return { ok: false, reason };
}

let forgetting: ReturnType<typeof setTimeout> | undefined;

export function say(text: string): void {
  said.value = text;
  clearTimeout(forgetting);
  forgetting = setTimeout(() => (said.value = null), 6_000);
}

export function tellPace(): void {
  playable()?.play(isPlaying.value && cursor.value === null ? speed.value : 0);
}

/** Pauses or continues. In the past, playback continues until it reaches the newest frame. */
export function togglePlay(): void {
  const [oldest, newest] = [timeline.frames[0], timeline.frames.at(-1)];
  if (cursor.value === null && kind.value === 'live') look(newest?.status.atMs ?? 0);
  else {
    if (cursor.value === null && kind.value === 'recording') look(oldest?.status.atMs ?? 0);
    isPlaying.value = !isPlaying.value;
  }
  tellPace();
}

/** How long the fastest visible message takes, ms. */
function travelMs(): number {
  const { flights = [], atMs = 0 } = frame.value?.status ?? {};
  const shown = flights.filter(({ kind, dueMs }) => kind !== 'state' && dueMs > atMs);
  return Math.min(...shown.map(({ sentMs, dueMs }) => dueMs - sentMs));
}

/** Advances the selected time during playback of the past. `ms`: real time that has passed. */
export function replay(ms: number): void {
  if (cursor.value === null || !isPlaying.value) return;
  const next = cursor.value + ms * speed.value * paceAt(speed.value, travelMs());
  if (next < (timeline.frames.at(-1)?.status.atMs ?? 0)) cursor.value = next;
  else goLive();
}

export function setSpeed(next: number): void {
  speed.value = SPEEDS.find((each) => each >= next) ?? 1;
  tellPace();
}

export function shiftSpeed(by: number): void {
  const at = SPEEDS.indexOf(speed.value) + by;
  setSpeed(SPEEDS[Math.max(0, Math.min(SPEEDS.length - 1, at))] ?? 1);
}

export function goLive(): void {
  cursor.value = null;
  if (kind.value !== 'playground') isPlaying.value = kind.value === 'live';
  tellPace();
}

/**
 * Moves by frames, and by the events of elections between them. After the newest frame, the dashboard follows the
 * source again.
 */
export function shiftCursor(by: number): void {
  const all = timeline.moments();
  const at = cursor.value ?? Infinity;
  const next = all.findLastIndex((ms) => ms <= at) + by;
  if (next >= all.length) {
    if (by > 0 && cursor.value === null) playable()?.step();
    else goLive();
    return;
  }
  look(all[Math.max(0, next)] ?? 0);
}

/** Moves to the event before or after the shown moment: of an election, of a user, or of a process. */
export function shiftEvent(by: -1 | 1): void {
  const at = cursor.value ?? Infinity;
  const events = lines.value.filter((line) => isElectionLine(line) || STEPS.has(line.kind));
  const next =
    by < 0 ? events.findLast(({ atMs }) => atMs < at) : events.find(({ atMs }) => atMs > at);
  if (next !== undefined) look(next.atMs);
  else if (by > 0) goLive();
}

const STEPS = new Set(['action', 'call', 'process']);

export function look(atMs: number): void {
  isPlaying.value = false;
  cursor.value = atMs;
  tellPace();
}

export async function shareLink(): Promise<{ readonly url: string; readonly hash: string } | null> {
  const world = playable();
  if (world === null) return null;
  const { link, hash } = await world.script();
  return { url: `${pageUrl()}#s=${await packed(link)}`, hash };
}

/** The URL of the dashboard, without the part that selects what it shows. */
export const pageUrl = (): string => location.href.replace(/#.*$/s, '');

/** A new playground with these timers and this network. */
export async function restartWith(conditions: SimulatedConditions): Promise<void> {
  const { linkMs, jitter, loss, heartbeatMs, electionMs: electionMsMin } = conditions;
  const nodes = frame.value?.status.members.length ?? STANDARD_START.nodes;
  openPlayground({ start: { ...STANDARD_START, nodes, linkMs, heartbeatMs, electionMsMin } });
  await source.value?.applyAction({ type: 'network', linkMs, jitter, loss });
}
