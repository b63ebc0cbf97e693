/** The state of the playback as one value, and its transitions. All times are in ms on the source's clock. */
import type { ClusterStatus, Failover } from '#proto/generated/relevo/v1/status.js';
import { failoverSpan } from './elections.js';

export const SPEEDS = [0.02, 0.05, 0.1, 0.25, 0.5, 1, 2, 5] as const;
type Speed = (typeof SPEEDS)[number];

/** A replay stretches its failover to at most this time, and adds this share before and after it. */
const REPLAY = { ms: 8_000, margin: 0.3 };
/** The proxy reports its empty queue within this time after an election. */
const MARGIN_MS_MIN = 30;

/** A part of the past that shows one failover. */
interface Replay {
  readonly shows: 'replay';
  readonly cursorMs: number;
  readonly startMs: number;
  readonly failover: Failover;
  /** When the old leader failed. Of an outage, when its last seconds began. */
  readonly failedMs: number;
  readonly electedMs: number;
  readonly endMs: number;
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

/** `atMs` is the time of the status that has reported the failover. */
export function toReplay(state: Playback, failover: Failover, atMs: number): Playback {
  const [fromMs, toMs] = failoverSpan(failover, atMs);
  const marginMs = Math.max(MARGIN_MS_MIN, REPLAY.margin * (toMs - fromMs));
  return {
    shows: 'replay',
    cursorMs: fromMs - marginMs,
    startMs: fromMs - marginMs,
    failover,
    failedMs: fromMs,
    electedMs: atMs - failover.agoMs,
    endMs: toMs + marginMs,
    isPlaying: true,
    speed: roundSpeedUp((toMs - fromMs) / REPLAY.ms),
    speedBefore: chosenSpeed(state),
  };
}

export const isBeforeFailure = (state: Playback): boolean =>
  state.shows === 'replay' && state.cursorMs < state.failedMs;

/** A proxy reports a failover only at its end, so the frames of a replay have the previous one. This replaces it. */
export function withReplayedFailover(status: ClusterStatus, state: Playback): ClusterStatus {
  const [proxy, ...others] = status.proxies;
  if (state.shows !== 'replay' || proxy === undefined) return status;
  const agoMs = status.atMs - state.electedMs;
  const lastFailover = isBeforeFailure(state) ? undefined : { ...state.failover, agoMs };
  const isOwnHold = status.atMs - (proxy.lastHold?.agoMs ?? Infinity) >= state.failedMs;
  const lastHold = isOwnHold ? proxy.lastHold : undefined;
  return { ...status, proxies: [{ ...proxy, lastFailover, lastHold }, ...others] };
}
