/**
 * The symbols, names and CSS classes of roles, terms and messages. The ring, the tables and the legend all take them
 * from here, so that one thing looks the same everywhere.
 */
import type { FlightStatus, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import type { Text } from '../texts/translations.js';

const ICONS = {
  leader: '★',
  follower: '●',
  candidate: '?',
  'pre-candidate': '…',
  learner: '○',
  down: '✕',
  paused: '‖',
  silent: '∅',
  failed: '!',
  unknown: '·',
};

/** The role of a node, or the reason why it has none. */
type DisplayRole = keyof typeof ICONS;

export function displayRole({ state, status }: MemberStatus): DisplayRole {
  if (state === 'down' || state === 'paused' || state === 'silent') return state;
  if (status === undefined) return 'unknown';
  if (status.failure !== '') return 'failed';
  return status.role as DisplayRole;
}

export const roleIcon = (role: DisplayRole): string => ICONS[role];

/** Keeps the end of a long name, because host names differ there. */
export const shortName = (name: string, lengthMax: number): string =>
  name.length <= lengthMax ? name : `…${name.slice(1 - lengthMax)}`;

export const TERM_COLOURS = 6;

/** Each Raft term has a fixed colour. Green, amber and red are not used, because they show health. */
export const termClass = (term: number): string => `term-${term % TERM_COLOURS}`;

export interface RoleLook {
  readonly icon: string;
  /** They set the colours (picture.css). */
  readonly classes: string;
}

/** How a node looks, both as a circle of the dashboard and as a box of the course. */
export function roleLook(member: MemberStatus): RoleLook {
  const { state, status } = member;
  const role = displayRole(member);
  const colour = state === 'up' && status !== undefined ? termClass(status.term) : 'term-none';
  return { icon: roleIcon(role), classes: `role-look ${role} ${colour}` };
}

export const termLabel = (term: number): string => `t${term}`;

export const MESSAGE_NAMES: Readonly<Record<string, Text>> = {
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

/** Only Raft messages can be dropped one by one. Other messages travel in streams, which break as a whole. */
export const isDroppable = ({ kind }: FlightStatus): boolean => Object.hasOwn(MESSAGE_NAMES, kind);

export function flightClass(kind: string): string {
  if (kind.startsWith('append')) return 'flight-entries';
  if (kind.startsWith('heartbeat')) return 'flight-heartbeat';
  if (kind.includes('vote') || kind === 'timeout-now') return 'flight-vote';
  if (kind.startsWith('snapshot')) return 'flight-snapshot';
  return 'flight-other';
}
