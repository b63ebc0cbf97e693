/** The state of the playback as one value, and its transitions. All times are in ms on the source's clock. */
import type { Scene } from './replay-scenes.js';

export const SPEEDS = [0.02, 0.05, 0.1, 0.25, 0.5, 1, 2, 5] as const;
type Speed = (typeof SPEEDS)[number];

/** At speed 1, each scene of a replay stays for this long, in real time. That is enough to read its sentence. */
const SCENE_MS = 2_500;

/** Shows one failover, scene by scene. */
export interface Replay {
  readonly shows: 'replay';
  /** The time of the current scene. */
  readonly cursorMs: number;
  readonly scenes: readonly Scene[];
  readonly sceneIndex: number;
  /** How much of `SCENE_MS` has passed. */
  readonly shownMs: number;
  readonly speedBefore: Speed;
}

/** The present follows the newest frame. */
export type Playback = Readonly<
  { isPlaying: boolean; speed: Speed } & (
    | { shows: 'present' }
    | { shows: 'past'; cursorMs: number }
    | Replay
  )
>;

export const roundSpeedUp = (wanted: number): Speed => SPEEDS.find((each) => each >= wanted) ?? 1;

const chosenSpeed = (state: Playback): Speed =>
  state.shows === 'replay' ? state.speedBefore : state.speed;

export function toPresent(state: Playback, isPlaying = state.isPlaying): Playback {
  return { shows: 'present', isPlaying, speed: chosenSpeed(state) };
}

export function toPast(state: Playback, cursorMs: number): Playback {
  return { shows: 'past', cursorMs, isPlaying: false, speed: chosenSpeed(state) };
}

export function toReplay(state: Playback, scenes: readonly Scene[]): Playback {
  const start = { cursorMs: 0, sceneIndex: 0, shownMs: 0, speedBefore: chosenSpeed(state) };
  return toScene({ ...start, shows: 'replay', scenes, isPlaying: true, speed: 1 }, 0);
}

/** After the last scene comes the present. */
export function toScene(state: Playback & Replay, sceneIndex: number): Playback {
  const scene = state.scenes[sceneIndex];
  if (scene === undefined) return toPresent(state, true);
  return { ...state, sceneIndex, shownMs: 0, cursorMs: scene.status.atMs };
}

/** Lets `ms` of real time pass. Each scene gets its whole time, even if the browser was late with the one before. */
export function advanceReplay(state: Playback & Replay, ms: number): Playback {
  const shownMs = state.shownMs + ms * state.speed;
  return shownMs < SCENE_MS ? { ...state, shownMs } : toScene(state, state.sceneIndex + 1);
}
