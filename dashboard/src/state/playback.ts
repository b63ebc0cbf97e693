/**
 * Controls the time that the dashboard shows: play, pause, speed, and steps. The cursor is the selected time in the
 * past, or null for the newest frame (status of the cluster). The playground waits while the user looks at its past.
 */
import type { Moment } from '#simulator/playground/index.js';
import type { Playable } from '../sources/source.js';
import { t } from '../texts/translations.js';
import { isElectionLine } from './elections.js';
import {
  advanceReplay,
  roundSpeedUp,
  SPEEDS,
  toPast,
  toPresent,
  toReplay,
  toScene,
  type Playback,
} from './playback-state.js';
import type { Scene } from './replay-scenes.js';
import { experiment } from './sessions.js';
import { slowMotionFactor } from './slow-motion.js';
import {
  cursor,
  frame,
  isPlaying,
  sourceKind,
  feed,
  playback,
  showToast,
  source,
  speed,
  timeline,
} from './store.js';

/** Besides elections, `shiftEvent` stops at these kinds of events. */
const STOP_KINDS = new Set(['action', 'call', 'process']);

export function currentPlayground(): Playable | null {
  const current = source.value;
  return current?.kind === 'playground' ? (current as Playable) : null;
}

/** The shown moment of the playground's past, or null for its present. */
export function pastMoment(): Moment | null {
  const moment = frame.value?.moment;
  if (moment === undefined || cursor.value === null) return null;
  return { ...moment, atMs: Math.max(moment.atMs, cursor.value) };
}

/** Continues the playground from the selected time, and discards what came later. Returns false if it has not. */
export async function forkHere(): Promise<boolean> {
  const [playground, moment, before] = [currentPlayground(), pastMoment(), experiment.value];
  if (playground === null || moment === null) return false;
  if (before?.source === playground && before.actedMs > moment.atMs) {
    if (!confirm(t('Discard what you did after this moment?'))) return false;
    experiment.value = moment.actions === 0 ? null : { ...before, actedMs: moment.atMs };
  }
  await playground.forkAt(moment);
  showToast(t('continuing from this moment'));
  return true;
}

/** Sets the state, and sends its speed to the playground. The playground runs only while the present plays. */
export function setPlayback(next: Playback): void {
  playback.value = next;
  currentPlayground()?.play(isPlaying.value && cursor.value === null ? speed.value : 0);
}

/** Pauses or continues. In the past, playback continues until it reaches the newest frame. */
export function togglePlay(): void {
  const [oldest, newest] = [timeline.frames[0], timeline.frames.at(-1)];
  // A running cluster cannot pause, so the view stays at its newest frame instead.
  if (cursor.value === null && sourceKind.value === 'live') seek(newest?.status.atMs ?? 0);
  else {
    if (cursor.value === null && sourceKind.value === 'recording') seek(oldest?.status.atMs ?? 0);
    setPlayback({ ...playback.value, isPlaying: !isPlaying.value });
  }
}

/** The travel time of the fastest message in flight, or Infinity. The nodes' regular state reports do not count. */
function shortestTravelMs(): number {
  const { flights = [], atMs = 0 } = frame.value?.status ?? {};
  const inFlight = flights.filter(({ kind, dueMs }) => kind !== 'state' && dueMs > atMs);
  return Math.min(...inFlight.map(({ sentMs, dueMs }) => dueMs - sentMs));
}

/** Advances the selected time during playback of the past. `ms` is the real time that has passed. */
export function advanceCursor(ms: number): void {
  const state = playback.value;
  if (state.shows === 'present' || !state.isPlaying) return;
  if (state.shows === 'replay') {
    continueReplay(advanceReplay(state, ms));
    return;
  }
  const cursorMs =
    state.cursorMs + ms * state.speed * slowMotionFactor(state.speed, shortestTravelMs());
  if (cursorMs < (timeline.frames.at(-1)?.status.atMs ?? 0))
    playback.value = { ...state, cursorMs };
  else goLive();
}

/** Shows these scenes one after the other, and then returns to the present. */
export function replay(scenes: readonly Scene[]): void {
  setPlayback(toReplay(playback.value, scenes));
}

/** How the present goes on after the last scene depends on the source. */
function continueReplay(next: Playback): void {
  if (next.shows === 'replay') playback.value = next;
  else goLive();
}

export function setSpeed(next: number): void {
  setPlayback({ ...playback.value, speed: roundSpeedUp(next) });
}

export function shiftSpeed(by: number): void {
  const index = SPEEDS.indexOf(speed.value) + by;
  setSpeed(SPEEDS[Math.max(0, Math.min(SPEEDS.length - 1, index))] ?? 1);
}

/** Leaves the past, and follows the newest frame again. */
export function goLive(): void {
  const kind = sourceKind.value;
  setPlayback(toPresent(playback.value, kind === 'playground' ? isPlaying.value : kind === 'live'));
}

/**
 * Moves by frames and election events, and in a replay by scenes. Past the newest frame, it goes live or runs the
 * playground's next event.
 */
export function shiftCursor(by: number): void {
  const state = playback.value;
  if (state.shows === 'replay') {
    continueReplay(toScene({ ...state, isPlaying: false }, Math.max(0, state.sceneIndex + by)));
    return;
  }
  const times = timeline.moments();
  const nowMs = cursor.value ?? Infinity;
  const next = times.findLastIndex((ms) => ms <= nowMs) + by;
  if (next >= times.length) {
    if (by > 0 && cursor.value === null) currentPlayground()?.step();
    else goLive();
    return;
  }
  seek(times[Math.max(0, next)] ?? 0);
}

/** Moves to the previous (-1) or next (1) election event, user action or process change. */
export function shiftEvent(by: -1 | 1): void {
  const nowMs = cursor.value ?? Infinity;
  const events = feed.value.filter((line) => isElectionLine(line) || STOP_KINDS.has(line.kind));
  const next =
    by < 0 ? events.findLast(({ atMs }) => atMs < nowMs) : events.find(({ atMs }) => atMs > nowMs);
  if (next !== undefined) seek(next.atMs);
  else if (by > 0) goLive();
}

/** Pauses, and shows the state at this time. */
export function seek(atMs: number): void {
  setPlayback(toPast(playback.value, atMs));
}
