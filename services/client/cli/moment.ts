/** A moment is a revision or a time. Each option that takes a revision parses and resolves it here. */
import { InvalidArgumentError } from 'commander';
import { hasCode } from '../index.js';
import { PreconditionFailed } from './exit-code.js';
import type { Invocation } from './invocation.js';
import { parseSeconds, parseWholeNumber } from './option-values.js';

export type Moment = number | Date;

const ISO_8601 =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?)(Z|[+-]\d\d(?::?\d\d)?)?)?$/;

/** Parses a revision (`42`), an age (`10m`), or ISO 8601, which is local time unless it has a zone. */
export function parseMoment(text: string): Moment {
  if (/^\d+$/.test(text)) return parseWholeNumber(text);
  const timeMs = /^\d+[smhd]$/.test(text)
    ? Date.now() - 1_000 * parseSeconds(text)
    : parseIso(text);
  if (timeMs >= 0) return new Date(timeMs);
  throw new InvalidArgumentError(
    'Expected a revision (42), an age (30s, 10m, 2h, 7d) or a time (2026-11-26T19:30:00Z).',
  );
}

/** Returns NaN for an invalid text. */
function parseIso(text: string): number {
  const [, day = '', time = '00:00', zone = ''] = ISO_8601.exec(text) ?? [];
  // JavaScript would read 30 February as a day in March.
  if (new Date(day).getUTCDate() !== Number(day.slice(-2))) return NaN;
  return Date.parse(`${day}T${time.replace(',', '.')}${zone.replace(/^.\d\d$/, '$&:00')}`);
}

/** Returns the revision that was the newest at this moment, and tells the user which one a time means. */
export async function resolveMoment(invocation: Invocation, moment: Moment): Promise<number> {
  if (typeof moment === 'number') return moment;
  const client = await invocation.client();
  try {
    const revision = await client.revisionAt(moment, invocation.callOptions());
    if (!invocation.print.isJson)
      invocation.print.note(`${moment.toISOString()} is revision ${revision}.`);
    return revision;
  } catch (error) {
    if (!hasCode(error, 'unimplemented')) throw error;
    throw new PreconditionFailed('etcd records no times; give a revision, which history shows');
  }
}

/** Returns the first revision for `--from`: the given one, or the first one after a time. */
export async function resolveStart(invocation: Invocation, moment: Moment): Promise<number> {
  return typeof moment === 'number' ? moment : (await resolveMoment(invocation, moment)) + 1;
}
