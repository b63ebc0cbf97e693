/**
 * The limits of what the command reads, which docs/clients.md states. Input is held in memory, so an endless pipe or a
 * wrong file would otherwise end in a crash. Each limit follows from the memory that its parser needs.
 */
import { buffer } from 'node:stream/consumers';
import { REQUEST_BYTES_CEILING } from '#core/api/sizes.js';
import { PreconditionFailed } from './exit-code.js';

const MIB = 1024 * 1024;

export interface SizeLimit {
  readonly bytes: number;
  /** What is wrong with a larger input. */
  readonly problem: string;
}

const sizeLimit = (bytes: number, kind: string): SizeLimit => ({
  bytes,
  problem: `it is larger than ${bytes / MIB} MiB, the limit for ${kind}`,
});

export const SIZE_LIMITS = {
  value: sizeLimit(REQUEST_BYTES_CEILING, 'a value'),
  commands: sizeLimit(64 * MIB, 'a list of commands'),
  env: sizeLimit(16 * MIB, '.env'),
  yaml: sizeLimit(16 * MIB, 'YAML'),
  toml: sizeLimit(16 * MIB, 'TOML'),
  properties: sizeLimit(16 * MIB, '.properties'),
  shell: sizeLimit(16 * MIB, 'commands for a shell'),
  json: sizeLimit(256 * MIB, 'JSON'),
  text: sizeLimit(256 * MIB, 'text without the first line of an export'),
  /** Node reads no larger file at once. */
  export: sizeLimit(2048 * MIB, 'an export'),
  /** A backup or a snapshot is streamed. */
  backup: sizeLimit(Infinity, 'a backup'),
} as const;

/** The number of keys in a file that has no header of ours. */
export const KEYS_MAX = 2_000_000;
export const TOO_MANY_KEYS = `it has more than ${KEYS_MAX} keys, which is the limit`;
/** The levels of objects and lists in JSON, YAML and TOML. */
export const DEPTH_MAX = 100;
export const TOO_DEEP = `it is nested more than ${DEPTH_MAX} levels deep, which is the limit`;

/** Returns the error for any input that the command refuses. `location` is a file's name, perhaps with a line. */
export const invalid = (location: string, problem: string): Error =>
  new PreconditionFailed(`${location}: ${problem}; nothing was changed`);

export function checkSize(bytes: number, limit: SizeLimit, name: string): void {
  if (bytes > limit.bytes) throw invalid(name, limit.problem);
}

/** Passes the chunks on, and throws a PreconditionFailed as soon as they exceed the limit. */
export async function* limited(
  chunks: AsyncIterable<Uint8Array>,
  limit: SizeLimit,
  name: string,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    checkSize(bytes, limit, name);
    yield chunk;
  }
}

export const readInput = (input: AsyncIterable<Uint8Array>, limit: SizeLimit): Promise<Buffer> =>
  buffer(limited(input, limit, 'standard input'));
