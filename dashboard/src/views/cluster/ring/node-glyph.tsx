/**
 * Draws one node of the ring (ring.tsx): a disc with its role and term, an arc for its timer, and during an election
 * its votes. A click selects the node.
 */
import type { MemberStatus } from '#proto/generated/relevo/v1/status.js';
import { NO_NODE } from '#dashboard/src/sources/source.js';
import { selectedNode } from '#dashboard/src/state/store.js';
import { t } from '#dashboard/src/texts/translations.js';
import { displayRole, roleLook, shortName, termLabel } from '../../labels.js';
import { hidesCountdown, leftMs } from '../timers.js';
import { NODE_RADIUS, TIMER_RADIUS, type Position } from './geometry.js';

/** The vertical distance of a node's name from its centre. */
const NAME_OFFSET = { above: -39, below: 48 };
const NOTE_OFFSET = { above: -55, below: 63 };
const VOTE_DOT = { radius: 4, spacing: 11, distance: TIMER_RADIUS + 10 };
/** A longer label omits the role, which the icon also shows. */
const LABEL_CHARACTERS_MAX = 19;

type Props = { member: MemberStatus; centre: Position; note: string; atMs: number };

export function NodeGlyph({ member, centre, note, atMs }: Props) {
  const role = displayRole(member);
  const { icon, classes } = roleLook(member);
  const { status, node, name } = member;
  const isSelected = selectedNode.value === node;
  const isRunning = member.state === 'up' && status !== undefined;
  const isCampaigning = status?.election !== undefined;
  return (
    <g
      class={`node ${classes} ${isSelected ? 'selected' : ''}`}
      transform={`translate(${centre.x} ${centre.y})`}
      onClick={() => (selectedNode.value = isSelected ? NO_NODE : node)}
    >
      <circle class="halo" />
      <circle class="wave" />
      <circle class="orbit" r={TIMER_RADIUS} />
      {isRunning && <TimerArc member={member} atMs={atMs} />}
      <circle class="disc" r={NODE_RADIUS} />
      <text class="icon" dy="-2">
        {icon}
      </text>
      <text class="term" dy="13">
        {status === undefined ? '–' : termLabel(status.term)}
      </text>
      <text class="name" dy={centre.isLabelAbove ? NAME_OFFSET.above : NAME_OFFSET.below}>
        {shortName(name, LABEL_CHARACTERS_MAX)}
        {name.length + t(role).length < LABEL_CHARACTERS_MAX && (
          <tspan class="role"> {t(role)}</tspan>
        )}
      </text>
      {note !== '' && (
        <text class="remark" dy={centre.isLabelAbove ? NOTE_OFFSET.above : NOTE_OFFSET.below}>
          {note}
        </text>
      )}
      {isRunning && isCampaigning && (
        <Votes
          granted={status.election?.granted.length ?? 0}
          voters={status.voters.length}
          isBelow={centre.isLabelAbove}
        />
      )}
    </g>
  );
}

/** Draws the time until the next heartbeat or election. Losing the connection to the leader starts a shorter timer. */
function TimerArc({ member, atMs }: { member: MemberStatus; atMs: number }) {
  const timers = member.status?.timers ?? [];
  const timer = timers.find(({ spanMs }) => spanMs > 0);
  const nextToExpire = timers.find(({ name }) => name === 'lost-leader') ?? timer;
  const remainingMs = nextToExpire === undefined ? null : leftMs(nextToExpire, member, atMs);
  if (timer === undefined || remainingMs === null) return null;
  const fraction = hidesCountdown(timer) ? 1 : Math.min(1, remainingMs / timer.spanMs);
  const circumference = 2 * Math.PI * TIMER_RADIUS;
  return (
    <circle
      class={`timer ${timer.name}`}
      r={TIMER_RADIUS}
      transform="rotate(-90)"
      stroke-dasharray={`${fraction * circumference} ${circumference}`}
    />
  );
}

/** One dot for each voter: filled if granted. Coloured outlines are votes that the majority still needs. */
function Votes({
  granted,
  voters,
  isBelow,
}: {
  granted: number;
  voters: number;
  isBelow: boolean;
}) {
  const quorum = Math.floor(voters / 2) + 1;
  const missingClass = (slot: number): string => (slot < quorum ? 'need' : 'spare');
  return (
    <g class="votes">
      {Array.from({ length: voters }, (_, slot) => (
        <circle
          key={slot}
          class={slot < granted ? 'have' : missingClass(slot)}
          cx={(slot - (voters - 1) / 2) * VOTE_DOT.spacing}
          cy={(isBelow ? 1 : -1) * VOTE_DOT.distance}
          r={VOTE_DOT.radius}
        />
      ))}
    </g>
  );
}
