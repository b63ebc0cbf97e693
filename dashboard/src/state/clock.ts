/**
 * The clock for animations. Only 4 to 25 frames (statuses of the cluster) arrive per second, so this interpolates the
 * time between two frames. Timers and messages in flight then move smoothly.
 */
import { effect, signal } from '@preact/signals';
import { advanceCursor } from './playback.js';
import { cursor, frame, isPlaying } from './store.js';

/** The move to a new frame takes as long as the gap between the last two frames. This is the limit of that gap. */
const GAP_MS_MAX = 250;
/** If a frame is further ahead than this, the clock jumps to it. */
const JUMP_MS = 2_000;

/** The time that is being drawn, in ms on the source's clock. */
export const drawnMs = signal(0);

export function startClock(): void {
  let [fromMs, frameMs] = [0, 0];
  let [receivedAt, gapMs] = [0, 1];
  effect(() => {
    frameMs = cursor.value ?? frame.value?.status.atMs ?? 0;
    const now = performance.now();
    gapMs = Math.min(now - receivedAt, GAP_MS_MAX);
    receivedAt = now;
    fromMs = drawnMs.peek();
    // Nothing is interpolated after a jump, in the past, or while the source is paused.
    const isJump = frameMs < fromMs || frameMs > fromMs + JUMP_MS;
    if (isJump || cursor.value !== null || !isPlaying.value) drawnMs.value = fromMs = frameMs;
  });
  let lastDrawAt = performance.now();
  const draw = (): void => {
    const now = performance.now();
    advanceCursor(Math.min(now - lastDrawAt, GAP_MS_MAX));
    lastDrawAt = now;
    const fraction = Math.min(1, (now - receivedAt) / gapMs);
    drawnMs.value = fromMs + (frameMs - fromMs) * fraction;
    requestAnimationFrame(draw);
  };
  requestAnimationFrame(draw);
}
