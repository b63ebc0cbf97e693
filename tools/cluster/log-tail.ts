/** Reads the end of a process's log, to explain why the process ended. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { logLineOf, messageOf } from './log-reader.js';

const BYTES_MAX = 8_192;

/**
 * Returns why a process ended: its last logged error, or else the end of its log. Text that is not a log line, such as
 * the message about a wrong setting, is returned unchanged.
 */
export function lastLines(file: string): string {
  const lines = tailOfLog(file).split('\n');
  const said = lines.map(logLineOf);
  const error = said.findLast((line) => line?.fields['level'] === 'error');
  if (error !== undefined && error !== null) {
    const message = messageOf(error.fields);
    return message === null ? error.event : `${error.event}: ${message}`;
  }
  const foreign = lines.filter((_, at) => said[at] === null);
  return (foreign.length > 0 ? foreign : lines).join('\n');
}

/** Returns the last complete lines, at most `lines`; empty if there is no file. */
export function tailOfLog(file: string, lines = 10): string {
  let handle: number;
  try {
    handle = openSync(file, 'r');
  } catch {
    return '';
  }
  try {
    const { size } = fstatSync(handle);
    const start = Math.max(0, size - BYTES_MAX);
    const buffer = Buffer.alloc(size - start);
    readSync(handle, buffer, 0, buffer.length, start);
    const found = buffer.toString('utf8').trimEnd().split('\n');
    // The size limit has cut the first line, unless the file begins here.
    if (start > 0) found.shift();
    return found.slice(-lines).join('\n');
  } finally {
    closeSync(handle);
  }
}
