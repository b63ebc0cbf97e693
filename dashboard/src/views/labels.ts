/** Texts, symbols and formats that several views use. */
import type { FlightStatus, MemberStatus } from '../../../proto/generated/relevo/v1/status.js';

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

/** One of eight colours that are easy to distinguish. A term always has the same colour. */
export const termClass = (term: number): string => `term-${String(term % 8)}`;

export function msText(ms: number): string {
  if (ms < 1_000) return `${ms.toFixed(0)} ms`;
  return ms < 60_000 ? `${(ms / 1_000).toFixed(1)} s` : `${(ms / 60_000).toFixed(1)} min`;
}

/** Formats a time as `1:02.34`; negative times as `before`. */
export function clockText(ms: number): string {
  if (ms < 0) return 'before';
  const minutes = Math.floor(ms / 60_000);
  const seconds = (ms % 60_000) / 1_000;
  return `${String(minutes)}:${seconds.toFixed(2).padStart(5, '0')}`;
}

export const troubleText = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

export const KIND_TEXTS: Readonly<Record<string, string>> = {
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
