/** The state of the playback as one value, and its transitions. All times are in ms on the source's clock. */

export const SPEEDS = [0.02, 0.05, 0.1, 0.25, 0.5, 1, 2, 5] as const;
type Speed = (typeof SPEEDS)[number];

/** A replay takes about this long, and shows this share of its period before and after it. */
const REPLAY = { ms: 5_000, margin: 0.3 };

/** The present follows the newest frame. A replay is a part of the past that has its own end and its own speed. */
export type Playback = Readonly<
  { isPlaying: boolean; speed: Speed } & (
    | { shows: 'present' }
    | { shows: 'past'; cursorMs: number }
    | { shows: 'replay'; cursorMs: number; endMs: number; speedBefore: Speed }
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

export function toReplay(state: Playback, fromMs: number, toMs: number): Playback {
  const marginMs = REPLAY.margin * (toMs - fromMs);
  return {
    shows: 'replay',
    cursorMs: fromMs - marginMs,
    endMs: toMs + marginMs,
    isPlaying: true,
    speed: roundSpeedUp((toMs - fromMs) / REPLAY.ms),
    speedBefore: chosenSpeed(state),
  };
}
