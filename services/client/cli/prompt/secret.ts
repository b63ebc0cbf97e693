/** Reads a password from a terminal. It is not shown, and no history gets it. */
import { createInterface } from 'node:readline';
import type { Output } from '../environment.js';
import { suspendJob } from './suspend.js';

type Keyboard = NodeJS.ReadableStream & { isRaw: boolean; setRawMode(isRaw: boolean): unknown };

/** Resolves with one line, or with null after Ctrl+C, Ctrl+D or the signal. It also works while the prompt is open. */
export async function readSecret(
  input: Keyboard,
  output: Pick<Output, 'write'>,
  question: string,
  signal: AbortSignal,
): Promise<string | null> {
  if (!input.readable) return null;
  // An open prompt would show the keys, and run them as a command.
  const promptListeners = input.listeners('keypress') as (() => void)[];
  const wasRaw = input.isRaw;
  input.removeAllListeners('keypress');
  // Without an output, readline edits the line and shows nothing. It turns the terminal's own echo off.
  const lines = createInterface({ input, terminal: true, signal });
  lines.on('SIGTSTP', () => {
    const isOpen = (): boolean => !signal.aborted;
    void suspendJob(input, () => output.write('\n'), isOpen).then(() => {
      if (isOpen()) output.write(question);
    });
  });
  output.write(question);
  const secret = await new Promise<string | null>((resolve) => {
    lines.once('line', resolve).once('close', () => resolve(null));
  });
  lines.close();
  output.write('\n');
  input.setRawMode(wasRaw);
  for (const listener of promptListeners) input.on('keypress', listener);
  if (promptListeners.length > 0) input.resume();
  return secret;
}
