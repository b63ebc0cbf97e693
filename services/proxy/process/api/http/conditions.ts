/**
 * Reads the conditions of a request (RFC 9110, 13.1), and turns those of a write into comparisons. The tag of a key is
 * its revision, and 0 if it is missing. Weak and unquoted tags count like strong ones: nginx weakens a tag when it
 * compresses, and people leave the quotes out.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { ByteString } from '#core/kv/index.js';
import { CompareResult, CompareTarget } from '#proto/generated/messages.js';
import { BadRequest } from './answers.js';
import { quote } from './parameters.js';

/** Tags without their quotes. `*` matches whatever exists. */
export type Tags = '*' | readonly string[];

export interface Conditions {
  readonly ifMatch: Tags | undefined;
  readonly ifNoneMatch: Tags | undefined;
}

/** What a write demands of the revision of its key. */
export interface Guard {
  readonly result: number;
  readonly modRevision: number;
}

export const MISSING_TAG = '0';
const TAGS_MAX = 64;
const ABSENT: Guard = { result: CompareResult.EQUAL, modRevision: 0 };
const PRESENT: Guard = { result: CompareResult.GREATER, modRevision: 0 };
const IMPOSSIBLE: Guard = { result: CompareResult.LESS, modRevision: 0 };

export const etag = (tag: string | number): string => `"${tag}"`;

export const matches = (tags: Tags, tag: string): boolean =>
  tags === '*' ? tag !== MISSING_TAG : tags.includes(tag);

/** Throws a `BadRequest`. */
export function readConditions(headers: IncomingHttpHeaders): Conditions {
  return {
    ifMatch: parseTags('If-Match', headers['if-match']),
    ifNoneMatch: parseTags('If-None-Match', headers['if-none-match']),
  };
}

function parseTags(name: string, text: string | undefined): Tags | undefined {
  if (text === undefined || text === '*') return text;
  // A quoted tag may have a comma. A lone quote becomes an element, which is then refused.
  const elements: string[] = text.match(/(?:W\/)?"[^"]*"|[^\s,"]+|"/g) ?? [];
  if (elements.length > TAGS_MAX || elements.includes('"') || elements.includes('*')) {
    const advice = `give *, or up to ${TAGS_MAX} tags such as "42"`;
    throw new BadRequest(`${name} is ${quote(text)}; ${advice}`);
  }
  return elements.map((element) => element.replace(/^W\/|"/g, ''));
}

const isRevision = (tag: string): boolean =>
  /^(?:0|[1-9]\d*)$/.test(tag) && Number.isSafeInteger(Number(tag));

/**
 * Returns the guards of a write, which must all hold. Of the tags in If-Match, only the first counts. Throws a
 * `BadRequest` for a condition that could never stop the write, because its sender believes that it does.
 */
export function listGuards({ ifMatch, ifNoneMatch }: Conditions, rev: number | undefined): Guard[] {
  const guards: Guard[] = [];
  if (rev !== undefined) guards.push({ result: CompareResult.EQUAL, modRevision: rev });

  if (ifMatch === '*') guards.push(PRESENT);
  else if (ifMatch !== undefined) {
    const [tag] = ifMatch;
    if (tag === undefined) throw new BadRequest('If-Match is empty; give the ETag of the key');
    const equal = { result: CompareResult.EQUAL, modRevision: Number(tag) };
    guards.push(isRevision(tag) ? equal : IMPOSSIBLE);
  }

  if (ifNoneMatch === '*') guards.push(ABSENT);
  else if (ifNoneMatch !== undefined) {
    if (ifNoneMatch.length === 0 || !ifNoneMatch.every(isRevision))
      throw new BadRequest('If-None-Match is not the ETag of a key; for a new key, give *');
    for (const tag of ifNoneMatch)
      guards.push({ result: CompareResult.NOT_EQUAL, modRevision: Number(tag) });
  }
  return guards;
}

export const demandsAbsence = (guards: readonly Guard[]): boolean =>
  guards.some(({ result, modRevision }) => result === ABSENT.result && modRevision === 0);

export const toCompares = (key: ByteString, guards: readonly Guard[]) =>
  guards.map(({ result, modRevision }) => ({
    key,
    target: CompareTarget.MOD,
    result,
    modRevision,
  }));
