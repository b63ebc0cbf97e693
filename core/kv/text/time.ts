/**
 * Times in the log and in snapshots, such as `"time":"2026-11-26T19:19:48.265Z"`. In memory they are milliseconds since
 * 1970. Pure code may not use `Date`, so the calendar is computed here. The last time is cached, because the writes of
 *       one batch have the same time. The last minute is cached too, because the next batch usually has the same
 *       minute.
 */
import type { FieldCodec } from './json-fields.js';
import { Malformed, readString } from './json-readers.js';

/** The end of the year 9999. */
const TIME_MS_MAX = 253_402_300_799_999;
/** Stands for a time that the leader does not know yet. At this time, any key with a deadline is due. */
export const UNKNOWN_TIME_MS = TIME_MS_MAX;
const AVERAGE_MONTH_DAYS = 365.2425 / 12;
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const ZERO = '0'.charCodeAt(0);

let cachedMs = 0;
let cachedText = '1970-01-01T00:00:00.000Z';
let cachedMinute = 0;
let cachedMinuteText = '1970-01-01T00:00:';

/** Converts any reading of a clock into a time that has a text, so that a wrong clock fails no write. */
export const clampTime = (clockMs: number | undefined): number | undefined =>
  clockMs === undefined ? undefined : Math.min(TIME_MS_MAX, Math.max(0, Math.floor(clockMs) || 0));

export function formatTime(timeMs: number): string {
  if (timeMs === cachedMs) return cachedText;
  const minute = Math.floor(timeMs / MINUTE_MS);
  if (minute !== cachedMinute) {
    cachedMinuteText = formatMinute(timeMs);
    cachedMinute = minute;
  }
  cachedMs = timeMs;
  cachedText = `${cachedMinuteText}${pad((timeMs % MINUTE_MS) / 1_000)}.${pad(timeMs % 1_000, 3)}Z`;
  return cachedText;
}

/** Returns -1 unless the text is exactly what `formatTime` writes. */
export function parseTime(text: string): number {
  if (text === cachedText) return cachedMs;
  const digits = (at: number, count = 2): number =>
    count === 0 ? 0 : 10 * digits(at, count - 1) + text.charCodeAt(at + count - 1) - ZERO;
  const days = daysBefore(digits(0, 4) * 12 + digits(5) - 1) + digits(8) - 1;
  const seconds = (digits(11) * 60 + digits(14)) * 60 + digits(17);
  const timeMs = Math.floor(days * DAY_MS + seconds * 1_000 + digits(20, 3));
  return timeMs >= 0 && timeMs <= TIME_MS_MAX && formatTime(timeMs) === text ? timeMs : -1;
}

function formatMinute(timeMs: number): string {
  const days = Math.floor(timeMs / DAY_MS);
  let month = 1970 * 12 + Math.ceil(days / AVERAGE_MONTH_DAYS);
  while (daysBefore(month) > days) month -= 1;
  const date = `${pad(month / 12)}-${pad((month % 12) + 1)}-${pad(days - daysBefore(month) + 1)}`;
  const ms = timeMs % DAY_MS;
  return `${date}T${pad(ms / 3_600_000)}:${pad((ms / MINUTE_MS) % 60)}:`;
}

const pad = (value: number, digits = 2): string => String(Math.floor(value)).padStart(digits, '0');

/**
 * Returns the days from 1970 to a month, which counts from January of the year 0. This is Howard Hinnant's
 * `days_from_civil`: its years begin in March, so that the leap day comes last.
 */
function daysBefore(month: number): number {
  const year = Math.floor((month - 2) / 12);
  const leapDays = Math.floor(year / 4) - Math.floor(year / 100) + Math.floor(year / 400);
  return 365 * year + leapDays + Math.floor((153 * ((month - 2) % 12) + 2) / 5) - 719_468;
}

export const timeField = (name: string): FieldCodec<number> => ({
  write: (timeMs) => `"${name}":"${formatTime(timeMs)}"`,
  read(json) {
    const timeMs = parseTime(readString(json, name));
    if (timeMs >= 0) return timeMs;
    throw new Malformed(`has a "${name}" that is not like 2026-11-26T19:19:48.265Z`);
  },
});
