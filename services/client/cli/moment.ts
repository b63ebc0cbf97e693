/** A moment is a revision or a time. Each option that takes a revision parses and resolves it here. */
import { InvalidArgumentError, Option } from 'commander';
import { durationToMs } from '#core/text/duration.js';
import { nullIf, PreconditionFailed } from './exit-code.js';
import type { Invocation } from './invocation.js';
import { parseWholeNumber } from './option-values.js';

export type Moment = number | Date;

/** As in etcd's API, a request with this revision gets the newest data. */
export const NEWEST_REVISION = 0;
/** The empty store has this revision, so the first write has the next revision. */
export const FIRST_REVISION = 1;

/**
 * The groups are the day, the time and the zone, as in `2026-11-26`, `19:30:00.5` and `+01:00`.
 * Only the day is required.
 */
const ISO_8601 =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?)(Z|[+-]\d\d(?::?\d\d)?)?)?$/;

/** Parses a revision (`42`), an age (`10m`), or ISO 8601, which is local time unless it has a zone. */
export function parseMoment(text: string): Moment {
  if (/^\d+$/.test(text)) return parseWholeNumber(text);
  const ageMs = durationToMs(text) ?? 0;
  const timeMs = ageMs > 0 ? Date.now() - ageMs : parseIso(text);
  if (timeMs >= 0) return new Date(timeMs);
  throw new InvalidArgumentError(
    'Expected a revision (42), an age (30s, 10m, 2h, 7d) or a time (2026-11-26T19:30:00Z).',
  );
}

/** Creates an option whose value is a moment. Its help ends with examples. */
export const momentOption = (flag: string, help: string): Option =>
  new Option(`${flag} <moment>`, `${help} (10m, ISO 8601)`).argParser(parseMoment);

/** Returns NaN for an invalid text. */
function parseIso(text: string): number {
  const [, day = '', time = '00:00', zone = ''] = ISO_8601.exec(text) ?? [];
  // JavaScript would read 30 February as a day in March.
  if (new Date(day).getUTCDate() !== Number(day.slice(-2))) return NaN;
  const zoneWithMinutes = /^[+-]\d\d$/.test(zone) ? `${zone}:00` : zone;
  return Date.parse(`${day}T${time.replace(',', '.')}${zoneWithMinutes}`);
}

/** Returns the revision that was the newest at this moment, and tells the user which revision a time means. */
export async function resolveMoment(invocation: Invocation, moment: Moment): Promise<number> {
  if (typeof moment === 'number') return moment;
  const client = await invocation.client();
  const options = invocation.callOptions();
  const revision = await client.revisionAt(moment, options).catch(nullIf('unimplemented'));
  if (revision === null)
    throw new PreconditionFailed('etcd records no times; give a revision, which history shows');
  if (!invocation.print.isJson)
    invocation.print.note(`${moment.toISOString()} is revision ${revision}.`);
  return revision;
}

/** Returns the first revision for `--from`: the given revision, or the first revision after a time. */
export async function resolveStart(invocation: Invocation, moment: Moment): Promise<number> {
  return typeof moment === 'number' ? moment : (await resolveMoment(invocation, moment)) + 1;
}
