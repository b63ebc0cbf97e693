/**
 * Draws one node of the ring (ring.tsx): a disc with its role and term, an arc for its timer, its newest log entries,
 * and during an election its votes. A click selects the node.
 */
import type { MemberStatus } from '../../../../../proto/generated/relevo/v1/status.js';
import { NO_NODE } from '../../../sources/source.js';
import { cellsIn, findCell, selectColumns } from '../../../state/log-columns.js';
import { createLabeller } from '../../../state/log-labels.js';
import { frame, selectedNode } from '../../../state/store.js';
import { t } from '../../../texts/translations.js';
import { displayRole, roleIcon, termClass } from '../../labels.js';
import { hidesCountdown, leftMs } from '../timers.js';
import { CENTRE, NODE_RADIUS, TIMER_RADIUS, type Point } from './geometry.js';

/** With more nodes there is no room for their entries. */
const NODES_WITH_ENTRIES_MAX = 5;

/** The vertical distances of a node's name and entries from its centre. */
const LABEL_ABOVE = { name: -54, entries: -89 };
const LABEL_BELOW = { name: 62, entries: 70 };
const UPPER_PART_Y = CENTRE.y - 60;
const VOTE_DOT = { radius: 4, spacing: 11, distance: NODE_RADIUS + 20 };

/** The label of a node at the top is above it, so that no link runs through it. */
const isLabelAbove = (centre: Point): boolean => centre.y < UPPER_PART_Y;

type Props = { member: MemberStatus; centre: Point; atMs: number };

export function NodeGlyph({ member, centre, atMs }: Props) {
  const role = displayRole(member);
  const { status, node, name } = member;
  const isSelected = selectedNode.value === node;
  const isRunning = member.state === 'up' && status !== undefined;
  const offsets = isLabelAbove(centre) ? LABEL_ABOVE : LABEL_BELOW;
  const isCampaigning = status?.election !== undefined;
  return (
    <g
      class={`node ${role} ${isRunning ? termClass(status.term) : 'term-none'} ${isSelected ? 'selected' : ''}`}
      transform={`translate(${centre.x} ${centre.y})`}
      onClick={() => (selectedNode.value = isSelected ? NO_NODE : node)}
    >
      <circle class="halo" />
      <circle class="wave" />
      <circle class="orbit" r={TIMER_RADIUS} />
      {isRunning && <TimerArc member={member} atMs={atMs} />}
      <circle class="disc" r={NODE_RADIUS} />
      <text class="icon" dy="-2">
        {roleIcon(role)}
      </text>
      <text class="term" dy="16">
        {status === undefined ? '–' : `t${status.term}`}
      </text>
      <text class="name" dy={offsets.name}>
        {name}
        <tspan class="role"> {t(role)}</tspan>
      </text>
      <Entries member={member} top={offsets.entries} />
      {isRunning && isCampaigning && (
        <Votes
          granted={status.election?.granted.length ?? 0}
          voters={status.voters.length}
          isBelow={isLabelAbove(centre)}
        />
      )}
    </g>
  );
}

const ENTRY = { width: 46, height: 17, gap: 3, shown: 3, characters: 6 } as const;

/** The newest entries that users wrote, at the same indexes on all nodes. */
function Entries({ member, top }: { member: MemberStatus; top: number }) {
  const members = frame.value?.status.members ?? [];
  if (members.length > NODES_WITH_ENTRIES_MAX) return null;
  const columns = selectColumns(members, ENTRY.shown, Infinity).filter(({ isFolded }) => !isFolded);
  const toLabel = createLabeller(cellsIn(members, columns), ENTRY.characters);
  const step = ENTRY.width + ENTRY.gap;
  const left = -(columns.length * step - ENTRY.gap) / 2;
  return (
    <g class="entries" aria-hidden="true">
      {columns.map(({ index }, slot) => {
        const { cell, state } = findCell(member, index);
        return (
          <g
            key={index}
            class={`${state} ${cell === undefined ? '' : termClass(cell.term)}`}
            style={{ transform: `translate(${left + slot * step}px, ${top}px)` }}
          >
            <rect width={ENTRY.width} height={ENTRY.height} rx={3} />
            <text x={ENTRY.width / 2} y={ENTRY.height / 2} dy="0.34em">
              {cell === undefined ? '' : toLabel(cell)}
            </text>
          </g>
        );
      })}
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
