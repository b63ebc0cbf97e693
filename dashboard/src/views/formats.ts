/**
 * Formats durations, sizes, times and events for all views. The texts are short and rounded, because most of them
 * change several times a second.
 */
import type { FeedLine } from '#proto/generated/relevo/v1/status.js';
import { frames } from '../state/store.js';
import { counted, formatNumber, translate } from '../texts/translations.js';

const SECOND_MS = 1_000;
const MINUTE_MS = 60_000;
const MINUTE_S = 60;
const HOUR_S = 3_600;
const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export function formatMs(ms: number): string {
  if (ms < SECOND_MS) return `${ms.toFixed(0)} ms`;
  return ms < MINUTE_MS ? `${(ms / SECOND_MS).toFixed(1)} s` : `${(ms / MINUTE_MS).toFixed(1)} min`;
}

export function formatSeconds(seconds: number): string {
  if (seconds < 2 * MINUTE_S) return `${seconds} s`;
  if (seconds < 2 * HOUR_S) return `${Math.floor(seconds / MINUTE_S)} min`;
  return `${formatNumber(Math.floor(seconds / HOUR_S))} h`;
}

export function formatBytes(bytes: number): string {
  const power = Math.min(BYTE_UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const size = bytes / 1_024 ** power;
  return `${formatNumber(Number(size.toFixed(size < 100 ? 1 : 0)))} ${BYTE_UNITS[power] ?? ''}`;
}

export const formatKeyCount = (count: number): string => counted(count, 'keys');

/**
 * Formats a time on the source's clock. For a running cluster it is the time of day, such as `14:03:27.51`, by the
 * proxy's clock and in the browser's time zone. For the playground it is the time since its start, such as `1:02.34`.
 */
export function formatTime(ms: number, digits: 0 | 2 = 2): string {
  // Only a running cluster has `clockMs`. The oldest status gives a stable offset, so the texts do not flicker.
  const { clockMs, atMs = 0 } = frames.peek()[0]?.status ?? {};
  const time = clockMs === undefined ? Math.max(0, ms) : clockMs - atMs + ms;
  const fraction =
    digits === 0 ? '' : `.${String(Math.floor((time % SECOND_MS) / 10)).padStart(2, '0')}`;
  if (clockMs !== undefined) return new Date(time).toTimeString().slice(0, 8) + fraction;
  const seconds = String(Math.floor(time / SECOND_MS) % MINUTE_S).padStart(2, '0');
  return `${Math.floor(time / MINUTE_MS)}:${seconds}${fraction}`;
}

export const formatEvent = (line: FeedLine): string =>
  line.phrase ? translate(line.phrase) : line.text;
