/**
 * What the user can do with a source of data (a running cluster, the playground or a recording): open it, apply an
 * action to it, and share it. The views call these functions, which keep the signals of store.ts up to date.
 */
import { batch } from '@preact/signals';
import type { SimulatedConditions } from '#proto/generated/relevo/v1/status.js';
import type { Action } from '#simulator/playground/index.js';
import { readNodesForFork } from '../sources/fork-files.js';
import { LiveSource } from '../sources/live-source.js';
import { errorMessage } from '../sources/messages.js';
import { PlaygroundSource, type PlaygroundOrigin } from '../sources/playground-source.js';
import { ProxyApi } from '../sources/proxy-api.js';
import {
  createRecordingSource,
  encodeRecording,
  readRecording,
  withoutData,
} from '../sources/recording-source.js';
import { NO_NODE, type ActionAnswer, type Source, type SourceEvents } from '../sources/source.js';
import { t } from '../texts/translations.js';
import { isStandalone } from './assets.js';
import { lessons, type LessonSource } from './lessons.js';
import { compressLink } from './link.js';
import { toPresent } from './playback-state.js';
import { forkHere, currentPlayground, pastMoment, seek, setPlayback } from './playback.js';
import {
  discardExperiment,
  experiment,
  findLeftCluster,
  noteAction,
  switchSource,
  waitingExperiment,
} from './sessions.js';
import {
  calls,
  cursor,
  fileError,
  frame,
  isClosedForWrites,
  isDisconnected,
  isOverEtcd,
  lacksToken,
  lesson,
  playback,
  readOnlyReason,
  selectedNode,
  showToast,
  silentMs,
  source,
  sourceError,
  STANDARD_START,
  timeline,
  TOKEN_KEY,
  timelineVersion,
  view,
} from './store.js';
import { isUnknown } from './unknown-status.js';

const RETRY_MS = 1_000;

const events: SourceEvents = {
  frame(next) {
    timeline.add(next);
    timelineVersion.value += 1;
  },
  past(frames) {
    timeline.addPast(frames);
    timelineVersion.value += 1;
  },
  lines(lines) {
    timeline.addLines(lines);
  },
  restarted() {
    batch(() => {
      timeline.replace();
      calls.value = [];
      playback.value = toPresent(playback.value);
      timelineVersion.value += 1;
    });
  },
  forked(atMs) {
    leaveLesson();
    timeline.truncate(atMs);
    setPlayback(toPresent(playback.value, true));
    timelineVersion.value += 1;
  },
  error(text) {
    if (text !== null && lesson.value?.steps.length === 0)
      abandonLesson(lesson.value.definition, text);
    else sourceError.value = text;
  },
  silence(ms) {
    silentMs.value = ms;
  },
  unknown(atMs) {
    timeline.addUnknown(atMs);
    timelineVersion.value += 1;
  },
  calls(latestCalls) {
    calls.value = latestCalls;
  },
  accessEnded() {
    void openLive();
  },
  lesson(steps) {
    if (lesson.value === null) return;
    lesson.value = { ...lesson.value, steps };
    playStep(lesson.value.stepIndex);
  },
  stepEnded() {
    playback.value = { ...playback.value, isPlaying: false };
  },
};

/** The worker could not run this lesson. A user's file leaves the list, as if it had not been understood. */
function abandonLesson(definition: LessonSource, reason: string): void {
  fileError.value = reason;
  if (definition.link !== undefined)
    lessons.value = lessons.value.filter((each) => each !== definition);
  showLessons();
}

/** Plays one step of the lesson from its beginning. */
export function playStep(stepIndex: number): void {
  const current = lesson.value;
  if (current === null) return;
  lesson.value = { ...current, stepIndex };
  const step = current.steps[stepIndex];
  // While the worker still runs the lesson, there are no steps. The chosen one plays when they arrive.
  if (step === undefined) return;
  currentPlayground()?.playStep(step);
  setPlayback(toPresent(playback.value, true));
}

/** Opens a lesson. If it is about a Raft rule, it starts with that rule off by default, to show what goes wrong. */
export function startLesson(
  definition: LessonSource,
  ruleOff = definition.rule !== null,
  stepIndex = 0,
): void {
  const { name, text } = definition;
  batch(() => {
    if (lesson.value?.definition !== definition || lesson.value.ruleOff !== ruleOff) {
      // Most steps have no control for the speed, so a lesson takes it only from the lesson before it.
      const keptSpeed = lesson.value && { speed: playback.value.speed };
      open(new PlaygroundSource({ lesson: { name, text, ruleOff } }, events));
      playback.value = { ...playback.value, ...keptSpeed };
      lesson.value = { definition, ruleOff, steps: [], stepIndex };
    }
    playStep(stepIndex);
    selectedNode.value = NO_NODE;
    view.value = 'cluster';
  });
}

/** Ends the lesson. Call it whenever the picture leaves the lesson's script, because the texts would be wrong. */
export function leaveLesson(): void {
  if (lesson.value !== null) currentPlayground()?.leaveLesson();
  lesson.value = null;
}

function open(next: Source | null): void {
  batch(() => {
    leaveLesson();
    switchSource(next);
    setPlayback(playback.value);
  });
}

let api: ProxyApi | undefined;

/** Keeps the dashboard's token for this tab. The next `openLive` uses it. */
export function saveToken(token: string): void {
  sessionStorage.setItem(TOKEN_KEY, token);
  api = undefined;
}

/** Returns false if the proxy does not answer. */
export async function openLive(): Promise<boolean> {
  api ??= new ProxyApi(sessionStorage.getItem(TOKEN_KEY));
  const before = source.value;
  const live = await LiveSource.open(api).catch(() => null);
  // A late answer must not end a lesson or a playground that the user has opened meanwhile.
  const now = source.value;
  const hasOtherAccess = now instanceof LiveSource && live !== null && !now.hasSameAccess(live);
  if (now !== before && now !== null && !hasOtherAccess) return true;
  // The cluster that was left says by itself if its proxy does not answer.
  const next = findLeftCluster(live) ?? live;
  if (next === null) return false;
  open(next);
  if (next === live) live.subscribe(events);
  return true;
}

/** Opens the cluster whose proxy serves this page, as soon as that answers. The standalone page has a playground. */
export async function openDefaultSource(): Promise<void> {
  if (isStandalone) {
    showPlayground();
    return;
  }
  if (await openLive()) return;
  open(null);
  sourceError.value = t('The proxy does not answer. This page keeps trying.');
  do await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  while (source.value === null && !(await openLive()));
}

/** Shows the list of lessons. An open lesson ends with its simulated cluster, so that no other view shows its data. */
export function showLessons(): void {
  batch(() => {
    view.value = 'lessons';
    if (lesson.value === null) return;
    leaveLesson();
    void openDefaultSource();
  });
}

/** Returns to the user's experiment. Without one, it opens a new playground. */
export function showPlayground(): void {
  if (waitingExperiment.value !== null) open(waitingExperiment.value);
  else if (experiment.value === null) openPlayground({ start: STANDARD_START });
}

/** Opens a new playground. Returns false if the user wants to keep the experiment instead. */
export function openPlayground(from: Exclude<PlaygroundOrigin, { lesson: unknown }>): boolean {
  if (!discardExperiment()) return false;
  open(new PlaygroundSource(from, events));
  return true;
}

export async function showRecording(file: Blob): Promise<void> {
  // A damaged file must not end what is open.
  const recording = await readRecording(file);
  batch(() => {
    open(createRecordingSource());
    events.lines(recording.lines);
    for (const each of recording.frames) events.frame(each);
    if (view.value !== 'metrics') view.value = 'cluster';
  });
  // Start at the first leader, because there is little to see before.
  const firstLeaderMs = timeline.periods.find(({ leader }) => leader !== NO_NODE)?.fromMs;
  seek(firstLeaderMs ?? timeline.frames[0]?.status.atMs ?? 0);
}

export function exportRecording(withData: boolean): Blob {
  return encodeRecording(withData ? timeline : withoutData(timeline));
}

/** Continues in the playground from the current state of the running cluster. */
export async function forkLive(): Promise<void> {
  const live = source.value;
  const status = timeline.frames.at(-1)?.status;
  if (!(live instanceof LiveSource) || status === undefined || isOverEtcd.value) return;
  if (lacksToken.value) {
    view.value = 'data';
    return;
  }
  const refuseCopy = (reason: string): null => {
    showToast(t('Nothing was copied: {reason}', { reason }));
    return null;
  };
  showToast(t('reading the files of every node …'));
  const files = isUnknown(status)
    ? refuseCopy(t('state unknown'))
    : await readNodesForFork(live, status).catch((error: unknown) =>
        refuseCopy(errorMessage(error)),
      );
  if (files === null) return;

  if (!openPlayground({ start: { ...STANDARD_START, nodes: files.length, files } })) return;
  const names = files.flatMap((each) => (each.files.length === 0 ? each.name : [])).join(', ');
  const done = t('this is now the playground; your actions do not affect the real cluster');
  showToast(
    names === '' ? done : `${done}. ${t('No answer, and so an empty disk: {names}', { names })}`,
  );
}

/** Applies an action at the selected time. In the playground's past, this discards everything later. */
export async function applyAction(action: Action): Promise<ActionAnswer> {
  const current = source.value;
  if (current === null) return { ok: false, reason: 'there is no cluster' };
  leaveLesson();
  if (readOnlyReason.value !== null) return refuse(readOnlyReason.value);
  if (isDisconnected.value)
    return refuse(sourceError.value ?? t('not done, because the proxy does not answer'));
  if (isClosedForWrites.value && 'via' in action && action.type !== 'get')
    return refuse(t('The cluster is read-only.'));
  if (cursor.value !== null && !(await forkHere())) return { ok: false, reason: t('not done') };
  const answer = await current
    .applyAction(action)
    .catch((error: unknown) => ({ ok: false, reason: errorMessage(error) }));
  if (!answer.ok) showToast(answer.reason ?? t('not done'));
  else if (source.value === current) noteAction();
  return answer;
}

function refuse(reason: string): ActionAnswer {
  showToast(reason);
  return { ok: false, reason };
}

/** Returns a link that opens the shown moment, and the hash of its state. Other sources and a refusal give null. */
export async function shareLink(): Promise<{ readonly url: string; readonly hash: string } | null> {
  const playground = currentPlayground();
  if (playground === null) return null;
  const question = t('The link will contain all keys and values of the real cluster. Create it?');
  if (playground.hasRealData && !confirm(question)) return null;
  const { link, hash } = await playground.script(pastMoment());
  return { url: `${dashboardUrl()}#s=${await compressLink(link)}`, hash };
}

/** The URL of the dashboard, without the part that selects what it shows. */
export const dashboardUrl = (): string => location.href.replace(/#.*$/s, '');

export async function restartWith(conditions: SimulatedConditions): Promise<void> {
  const { linkMs, jitter, loss, heartbeatMs, electionMs: electionMsMin } = conditions;
  const nodes = frame.value?.status.members.length ?? STANDARD_START.nodes;
  const { speed } = toPresent(playback.value);
  const start = { ...STANDARD_START, nodes, linkMs, heartbeatMs, electionMsMin };
  if (!openPlayground({ start })) return;
  setPlayback({ ...playback.value, speed });
  await source.value?.applyAction({ type: 'network', linkMs, jitter, loss });
}
