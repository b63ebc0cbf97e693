/** `sleep` and `clear` do at the prompt what they do in a shell. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Command } from '../command.js';
import { ExitCode } from '../exit-code.js';
import { parseSeconds } from '../option-values.js';

/** Node fires a longer timer at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Resolves after this time, or when the signal is aborted. */
export const wait = (ms: number, signal: AbortSignal): Promise<void> =>
  pause(Math.min(ms, TIMER_MS_MAX), undefined, { signal }).catch(() => undefined);

export const sleep: Command<[number]> = {
  name: 'sleep',
  aliases: ['wait'],
  usage: '',
  summary: 'wait, for example between lines that you paste together',
  options: (parser) => void parser.argument('[seconds]', 'how long to wait', parseSeconds, 1),
  async run({ signal }, [seconds]) {
    await wait(seconds * 1_000, signal);
    return signal.aborted ? ExitCode.interrupted : ExitCode.ok;
  },
};

export const clear: Command = {
  name: 'clear',
  aliases: ['cls'],
  usage: '',
  summary: 'clear the screen',
  run({ cli }) {
    cli.stdout.write('\x1b[H\x1b[J');
    return Promise.resolve(ExitCode.ok);
  },
};
