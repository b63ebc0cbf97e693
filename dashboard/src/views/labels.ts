/** Texts, symbols and formats that several views use. */
import type {
  FeedLine,
  FlightStatus,
  MemberStatus,
} from '../../../proto/generated/relevo/v1/status.js';
import { frames } from '../state/store.js';
import { numberText, t, translate, type Text } from './translations.js';

/** The role of a node, or why it has none. */
export type Standing =
  | 'leader'
  | 'follower'
  | 'candidate'
  | 'pre-candidate'
  | 'learner'
  | 'down'
  | 'paused'
  | 'silent'
  | 'failed'
  | 'starting';

const ICONS: Readonly<Record<Standing, string>> = {
  leader: '★',
  follower: '●',
  candidate: '?',
  'pre-candidate': '…',
  learner: '○',
  down: '✕',
  paused: '‖',
  silent: '∅',
  failed: '!',
  starting: '·',
};

export function standingOf({ state, status }: MemberStatus): Standing {
  if (state === 'down' || state === 'paused' || state === 'silent') return state;
  if (status === undefined) return 'starting';
  if (status.failure !== '') return 'failed';
  return status.role as Standing;
}

export const iconOf = (standing: Standing): string => ICONS[standing];

export const TERM_COLOURS = 6;

/** A term always has the same colour. None of them is a colour of a state: green, amber or red. */
export const termClass = (term: number): string => `term-${String(term % TERM_COLOURS)}`;

export function msText(ms: number): string {
  if (ms < 1_000) return `${ms.toFixed(0)} ms`;
  return ms < 60_000 ? `${(ms / 1_000).toFixed(1)} s` : `${(ms / 60_000).toFixed(1)} min`;
}

export function secondsText(seconds: number): string {
  if (seconds < 120) return `${String(seconds)} s`;
  if (seconds < 7_200) return `${String(Math.floor(seconds / 60))} min`;
  return `${numberText(Math.floor(seconds / 3_600))} h`;
}

export function bytesText(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const size = bytes / 1_024 ** power;
  return `${numberText(Number(size.toFixed(size < 100 ? 1 : 0)))} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power] ?? ''}`;
}

export const keysText = (count: number): string =>
  count === 1 ? t('1 key') : t('{count} keys', { count });

/**
 * A moment of the source. For a running cluster it is the time of day, `14:03:27.51`, by the proxy's clock and in the
 * browser's time zone. For the playground it is the time since its start, `1:02.34`.
 */
export function clockText(ms: number, digits: 0 | 2 = 2): string {
  // The oldest frame changes least often, so the texts do not flicker.
  const { clockMs, atMs = 0 } = frames.peek()[0]?.status ?? {};
  const time = clockMs === undefined ? Math.max(0, ms) : clockMs - atMs + ms;
  const fraction =
    digits === 0 ? '' : `.${String(Math.floor((time % 1_000) / 10)).padStart(2, '0')}`;
  if (clockMs !== undefined) return new Date(time).toTimeString().slice(0, 8) + fraction;
  const seconds = String(Math.floor(time / 1_000) % 60).padStart(2, '0');
  return `${String(Math.floor(time / 60_000))}:${seconds}${fraction}`;
}

/** Writes a line of the feed in the user's language. */
export const eventText = (line: FeedLine): string =>
  line.phrase ? translate(line.phrase) : line.text;

export const troubleText = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

export const KIND_TEXTS: Readonly<Record<string, Text>> = {
  'append-request': 'entries',
  'append-reply': 'acknowledgement',
  'heartbeat-request': 'heartbeat',
  'heartbeat-reply': 'heartbeat reply',
  'pre-vote-request': 'pre-vote request',
  'pre-vote-reply': 'pre-vote reply',
  'vote-request': 'vote request',
  'vote-reply': 'vote reply',
  'timeout-now': 'start an election now',
  'snapshot-chunk': 'snapshot',
  'snapshot-reply': 'snapshot stored',
  'read-index-request': 'commit index request',
  'read-index-reply': 'commit index reply',
};

/** Only messages of the consensus protocol may be lost. Other messages use streams, which break as a whole. */
export const mayBeLost = ({ kind }: FlightStatus): boolean => Object.hasOwn(KIND_TEXTS, kind);

/** The CSS class for one of five groups of messages. */
export function flightClass(kind: string): string {
  if (kind.startsWith('append')) return 'flight-entries';
  if (kind.startsWith('heartbeat')) return 'flight-heartbeat';
  if (kind.includes('vote') || kind === 'timeout-now') return 'flight-vote';
  if (kind.startsWith('snapshot')) return 'flight-snapshot';
  return 'flight-other';
}
