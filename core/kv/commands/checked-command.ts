/**
 * Checks the text of a command before it enters the log. A node stops at a committed entry that it cannot read, and the
 * leader applies its own object instead of the text. Without this check, one bug in the codec would stop all followers,
 * or give them another state than the leader's.
 */
import { REQUEST_BYTES_CEILING } from '../../api/sizes.js';
import { utf8Length } from '../../collections/utf8-length.js';
import { decodeCommand, encodeCommand } from './command-text.js';
import type { Command } from './command.js';

/**
 * The longest text of a command, in bytes of UTF-8. In the text, the keys and values of the largest request take up to
 * twice their size. The rest of the limit is for the names of the fields. An entry must fit into one message between
 * nodes.
 */
export const COMMAND_BYTES_MAX = 3 * REQUEST_BYTES_CEILING;
const REASON_LENGTH_MAX = 120;

/** Why a command must not enter the log. `unreadable` means a codec bug. The message quotes no key, value or name. */
export interface CommandProblem {
  readonly code: 'too-large' | 'unreadable';
  readonly message: string;
}

/** Returns the text of the command, if it fits into the log. It still needs `checkText`. Never throws. */
export function limitedText(command: Command): string | CommandProblem {
  try {
    const text = encodeCommand(command);
    return checkSize(text) ?? text;
  } catch (error) {
    return codecBug(command, String(error).slice(0, REASON_LENGTH_MAX));
  }
}

/** Returns null if every node will read this command from the text. Never throws. */
export function checkText(command: Command, text: string): CommandProblem | null {
  try {
    return checkRoundTrip(command, text);
  } catch (error) {
    return codecBug(command, String(error).slice(0, REASON_LENGTH_MAX));
  }
}

/** Does both steps at once. */
export function checkedText(command: Command): string | CommandProblem {
  const text = limitedText(command);
  return typeof text === 'string' ? (checkText(command, text) ?? text) : text;
}

function checkSize(text: string): CommandProblem | null {
  // A UTF-16 code unit takes at most three bytes of UTF-8, so a short text needs no encoding.
  if (3 * text.length <= COMMAND_BYTES_MAX) return null;
  const bytes = utf8Length(text);
  if (bytes <= COMMAND_BYTES_MAX) return null;
  const message = `the request takes ${bytes} bytes in the log, the limit is ${COMMAND_BYTES_MAX}. Split it.`;
  return { code: 'too-large', message };
}

function checkRoundTrip(command: Command, text: string): CommandProblem | null {
  if (text.includes('\n') || !text.isWellFormed()) {
    return codecBug(command, 'it is not one line of UTF-8');
  }
  const path = findDifference(command, decodeCommand(text));
  return path === null ? null : codecBug(command, `command${path} differs`);
}

function codecBug(command: Command, reason: string): CommandProblem {
  const { kind } = command.kind === 'write' ? command.operation : command;
  return {
    code: 'unreadable',
    message: `the text of a ${kind} command does not read back: ${reason}`,
  };
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Returns the path to the first difference, such as `.operation.key`, or null if there is none. The empty path means
 * `a` and `b` themselves. A missing field equals an undefined one.
 */
function findDifference(a: unknown, b: unknown): string | null {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) {
    return a === b ? null : '';
  }
  let fieldCountDifference = 0;
  // With `for ... in`, V8 discards the optimised code of this function again and again.
  for (const name of Object.keys(a)) {
    const value = (a as Fields)[name];
    const otherValue = (b as Fields)[name];
    const path = value === otherValue ? null : findDifference(value, otherValue);
    if (path !== null) return `.${name}${path}`;
    if (value !== undefined) fieldCountDifference++;
  }
  // If the counts differ, `b` has an extra field. Counting is faster than looking each name up.
  for (const value of Object.values(b)) if (value !== undefined) fieldCountDifference--;
  return fieldCountDifference === 0 ? null : '';
}
