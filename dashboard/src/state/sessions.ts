/**
 * Owns the open source, and what the user has left behind: the past of the running cluster, and one experiment in the
 * playground. Both wait while another source is open. An experiment is dropped only if the user agrees.
 */
import { batch, computed, signal } from '@preact/signals';
import { LiveSource } from '../sources/live-source.js';
import { PlaygroundSource } from '../sources/playground-source.js';
import type { CallStatus, Source } from '../sources/source.js';
import { t, type Text } from '../texts/translations.js';
import { toPresent, type Playback } from './playback-state.js';
import {
  calls,
  isTrafficOn,
  playback,
  PLAYGROUND_SPEED,
  silentMs,
  source,
  sourceError,
  timeline,
  timelineVersion,
} from './store.js';
import type { Timeline } from './timeline.js';

/** What the page holds of a source besides the source itself. */
interface Session {
  readonly timeline: Timeline;
  readonly calls: readonly CallStatus[];
  readonly playback: Playback;
}

interface Experiment {
  readonly source: PlaygroundSource;
  /** The time of the user's last action. */
  readonly actedMs: number;
}

const waiting = new WeakMap<Source, Session>();
/** The running cluster, while another source is open. */
let leftCluster: LiveSource | null = null;

/** The playground in which the user has acted. It may be open, or wait. */
export const experiment = signal<Experiment | null>(null);

export const waitingExperiment = computed(() => {
  const kept = experiment.value?.source ?? null;
  return kept === source.value ? null : kept;
});

/** Returns the cluster that was left, if `live` is not given or gives the same access. */
export function findLeftCluster(live: LiveSource | null): LiveSource | null {
  return live === null || leftCluster?.hasSameAccess(live) === true ? leftCluster : null;
}

/** Opens a new source, or one that waits. With null, none is open. */
export function switchSource(next: Source | null): void {
  batch(() => {
    const session = next === null ? undefined : waiting.get(next);
    setAside(timeline.replace(session?.timeline));
    if (next instanceof LiveSource) leftCluster = null;

    const isPlayground = next?.kind === 'playground';
    source.value = next;
    calls.value = session?.calls ?? [];
    playback.value = session?.playback ?? {
      shows: 'present',
      isPlaying: true,
      speed: isPlayground ? PLAYGROUND_SPEED : 1,
    };
    isTrafficOn.value = false;
    sourceError.value = null;
    silentMs.value = null;
    timelineVersion.value += 1;
    if (session !== undefined && (next instanceof LiveSource || next instanceof PlaygroundSource))
      next.resume();
  });
}

function setAside(past: Timeline): void {
  const left = source.value;
  if (left === null) return;
  const isLive = left instanceof LiveSource;
  waiting.set(left, {
    timeline: past,
    calls: calls.value,
    // A user who returns to a running cluster expects its present.
    playback: isLive ? toPresent(playback.value, true) : playback.value,
  });
  if (isLive) leftCluster = left;
  if (left === experiment.value?.source) experiment.value.source.suspend();
  else left.close();
}

/** Makes the open playground the experiment. */
export function noteAction(): void {
  const open = source.value;
  const actedMs = timeline.frames.at(-1)?.status.atMs ?? 0;
  if (open instanceof PlaygroundSource) experiment.value = { source: open, actedMs };
}

/** Asks, and then forgets the experiment. Returns false if the user wants to keep it. */
export function discardExperiment(
  question: Text = 'Discard your experiment in the playground?',
): boolean {
  if (experiment.value === null) return true;
  if (!confirm(t(question))) return false;
  waitingExperiment.value?.close();
  experiment.value = null;
  return true;
}

/** Makes the browser ask before it reloads or leaves a page with an experiment. */
export function guardExperiment(): void {
  addEventListener('beforeunload', (event) => {
    if (experiment.value !== null) event.preventDefault();
  });
}
