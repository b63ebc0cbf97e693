/** The time that the dashboard shows, in ms of the source. It advances smoothly between two frames. */
import { effect, signal } from '@preact/signals';
import { cursor, frame, isPlaying, replay } from './store.js';

/** The clock moves to a new frame in as much time as passed between the last two frames, but in at most this time. */
const GAP_MS_MAX = 250;
/** If a frame is further ahead than this, the clock jumps to it. */
const JUMP_MS = 2_000;

export const drawnMs = signal(0);
/** The number of animation frames in the last second. */
export const drawnPerSecond = signal(0);

export function startClock(): void {
  let [fromMs, frameMs] = [0, 0];
  let [heardAt, gapMs] = [0, 1];
  effect(() => {
    frameMs = cursor.value ?? frame.value?.status.atMs ?? 0;
    const now = performance.now();
    gapMs = Math.min(now - heardAt, GAP_MS_MAX);
    heardAt = now;
    fromMs = drawnMs.peek();
    // Jumps to another moment, and steps while the source is paused.
    const isJump = frameMs < fromMs || frameMs > fromMs + JUMP_MS;
    if (isJump || cursor.value !== null || !isPlaying.value) drawnMs.value = fromMs = frameMs;
  });
  let drawn = 0;
  let countedAt = performance.now();
  let drawnAt = performance.now();
  const draw = (): void => {
    const now = performance.now();
    replay(Math.min(now - drawnAt, GAP_MS_MAX));
    drawnAt = now;
    drawn += 1;
    if (now - countedAt >= 1_000) {
      drawnPerSecond.value = Math.round((drawn * 1_000) / (now - countedAt));
      drawn = 0;
      countedAt = now;
    }
    const share = Math.min(1, (now - heardAt) / gapMs);
    drawnMs.value = fromMs + (frameMs - fromMs) * share;
    requestAnimationFrame(draw);
  };
  requestAnimationFrame(draw);
}
