/**
 * Handles Ctrl+Z for a program that reads single keys. The terminal then sends no signal itself, and readline would
 * stop only this process. Under npm, the shell would keep waiting for npm, and nothing would read the keyboard.
 */
import process from 'node:process';
import { setImmediate as nextTurn } from 'node:timers/promises';

type Keyboard = NodeJS.ReadableStream & { setRawMode?(isRaw: boolean): unknown };

/**
 * Stops the whole job, as the terminal would, and resolves after `fg`. `announce` is called just before the stop.
 * `isOpen` says whether the caller still wants the keyboard afterwards.
 */
export async function suspendJob(
  keyboard: Keyboard,
  announce: () => void,
  isOpen: () => boolean,
): Promise<void> {
  // A listener has its own rule: a job that holds a lock refuses to be suspended.
  if (process.emit('SIGTSTP', 'SIGTSTP')) return;

  announce();
  keyboard.pause();
  keyboard.setRawMode?.(false);
  // This call returns when the job continues, or at once if no shell controls the job.
  process.kill(0, 'SIGTSTP');

  // `kill %1` continues the job in the background, where taking the terminal would stop it again. So its SIGTERM must
  // come first. The event loop polls for signals between these two turns.
  await nextTurn();
  await nextTurn();
  if (!isOpen()) return;
  keyboard.setRawMode?.(true);
  keyboard.resume();
}
