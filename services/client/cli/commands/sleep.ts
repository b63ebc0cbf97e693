/** `sleep` and `clear` do at the prompt what they do in a shell. */
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import type { Command } from '../command.js';
import { ExitCode } from '../exit-code.js';
import { parseSeconds } from '../option-values.js';
import { CLEAR_SCREEN } from '../output/printer.js';

export const sleep: Command<[number]> = {
  name: 'sleep',
  usage: '',
  summary: 'wait, for example between lines that you paste together',
  options: (parser) => void parser.argument('[seconds]', 'how long to wait', parseSeconds, 1),
  async run({ signal }, [seconds]) {
    await sleepUnlessAborted(seconds * 1_000, signal);
    return signal.aborted ? ExitCode.interrupted : ExitCode.ok;
  },
};

export const clear: Command = {
  name: 'clear',
  usage: '',
  summary: 'clear the screen',
  run({ cli }) {
    cli.stdout.write(CLEAR_SCREEN);
    return Promise.resolve(ExitCode.ok);
  },
};
