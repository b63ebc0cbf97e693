/**
 * The ring is the main picture of the Cluster view, in SVG. This file draws the links between the nodes, and the votes.
 * proxy-card.tsx draws the proxy, node-glyph.tsx the nodes, and flights.tsx the messages.
 */
import type {
  ClusterStatus,
  FeedLine,
  LinkStatus,
  MemberStatus,
} from '#proto/generated/relevo/v1/status.js';
import { named } from '#simulator/playground/index.js';
import { applyAction } from '#dashboard/src/state/commands.js';
import { voteRepliesAt } from '#dashboard/src/state/elections.js';
import {
  controlsNodes,
  cursor,
  frame,
  sourceKind,
  allNames,
  nodeName,
  scene,
  visibleLines,
} from '#dashboard/src/state/store.js';
import { t } from '#dashboard/src/texts/translations.js';
import { formatEvent } from '../../formats.js';
import { displayRole, flightClass, TERM_COLOURS, termClass } from '../../labels.js';
import { useSize } from '../../widgets/hooks.js';
import { isLinkOpen } from '../links.js';
import { Flights } from './flights.js';
import {
  between,
  LANE_OFFSET,
  perpendicular,
  tallLayout,
  TIMER_RADIUS,
  wideLayout,
  type Layout,
  type Positions,
} from './geometry.js';
import { NodeGlyph } from './node-glyph.js';
import { describeProxy, ProxyCard } from './proxy-card.js';

/** A narrower picture has the proxy above the nodes. */
const WIDE_PX_MIN = 520;
/** The position of the scissors on a cut link, as a fraction of its length. */
const CUT_MARK_FRACTION = 0.36;
/** The CSS classes of messages, the most important first. */
const MESSAGE_CLASSES = [
  'flight-vote',
  'flight-entries',
  'flight-snapshot',
  'flight-other',
  'flight-heartbeat',
];

export function Ring({ status }: { status: ClusterStatus }) {
  const [stage, width] = useSize<HTMLDivElement>();
  const toLayout = (width || innerWidth) < WIDE_PX_MIN ? tallLayout : wideLayout;
  return (
    <div class="stage" ref={stage}>
      <Drawing status={status} layout={toLayout(status.members, status.proxies.length > 0)} />
    </div>
  );
}

interface DrawingProps {
  readonly status: ClusterStatus;
  readonly layout: Layout;
  /** Returns a second line for the label of a node. */
  readonly noteOf?: (member: MemberStatus) => string;
}

export function Drawing({ status, layout, noteOf }: DrawingProps) {
  const { members, links, flights, atMs } = status;
  // Proxies do not know each other, so a status has only the one that serves this dashboard.
  const [proxy] = status.proxies;
  const { positions } = layout;
  return (
    <svg
      class={`ring ${layout.kind}`}
      viewBox={layout.viewBox}
      role="img"
      aria-label={[describeCluster(members), ...status.proxies.map(describeProxy)].join('. ')}
    >
      <Gradients />
      <g class="links">
        {links.map((link) => (
          <Link key={`${link.from}-${link.to}`} link={link} positions={positions} />
        ))}
        {links
          .filter(({ from, to }) => from < to && controlsNodes.value)
          .map(({ from, to }) => (
            <LinkClickArea key={`${from}-${to}`} ends={[from, to]} positions={positions} />
          ))}
      </g>
      {proxy && <ProxyCard proxy={proxy} layout={layout} atMs={atMs} />}
      <Flights flights={flights} layout={layout} />
      {members.map((member) => {
        const centre = positions.get(member.node);
        return (
          centre && (
            <NodeGlyph
              key={member.node}
              member={member}
              centre={centre}
              note={noteOf?.(member) ?? ''}
              atMs={atMs}
            />
          )
        );
      })}
      <VoteReplies positions={positions} />
    </svg>
  );
}

/** Defines a gradient for each colour of a term or a message. The style sheet refers to them by these names. */
function Gradients() {
  const classNames = [
    ...Array.from({ length: TERM_COLOURS }, (_, term) => termClass(term)),
    ...MESSAGE_CLASSES,
  ];
  return (
    <defs>
      {classNames.map((name) => (
        <radialGradient key={name} id={name} class={name}>
          <stop />
          <stop offset="0.4" />
          <stop offset="1" />
        </radialGradient>
      ))}
    </defs>
  );
}

/** The description for screen readers. The table has the details. */
function describeCluster(members: readonly MemberStatus[]): string {
  const roles = members.map((member) => `${member.name} ${t(displayRole(member))}`);
  return `${t('the cluster')}: ${roles.join(', ')}`;
}

function Link({ link, positions }: { link: LinkStatus; positions: Positions }) {
  const [from, to] = [positions.get(link.from), positions.get(link.to)];
  if (from === undefined || to === undefined) return null;
  // Draw each direction as a separate line, a little to the right.
  const { x, y } = perpendicular(from, to, LANE_OFFSET);
  const line = { x1: from.x + x, y1: from.y + y, x2: to.x + x, y2: to.y + y };
  const connection = isLinkOpen(link) ? 'open' : 'closed';
  const state = link.cut ? 'cut' : connection;
  const kind = state === 'open' ? mostImportantMessageKind(link) : null;
  // The mark is near the sender, because in the middle the marks of both directions would overlap.
  const cutMark = between(from, to, CUT_MARK_FRACTION);
  return (
    <g class={`link ${state}`}>
      <line {...line} />
      {kind !== null && <line class={`comet ${flightClass(kind)}`} pathLength={100} {...line} />}
      {link.cut && (
        <text x={cutMark.x + x} y={cutMark.y + y} dy="0.35em">
          ✂
        </text>
      )}
    </g>
  );
}

/** Only a running cluster reports `sent`. Returns null if the link had no traffic. */
function mostImportantMessageKind({ sent }: LinkStatus): string | null {
  const rank = (kind: string): number => MESSAGE_CLASSES.indexOf(flightClass(kind));
  const [first = null] = sent.map(({ kind }) => kind).sort((one, other) => rank(one) - rank(other));
  return first;
}

/** The part of a link that can be clicked. It covers both directions. */
function LinkClickArea({
  ends,
  positions,
}: {
  ends: readonly [number, number];
  positions: Positions;
}) {
  const [from, to] = ends.map((node) => positions.get(node));
  if (from === undefined || to === undefined) return null;
  const directions = (frame.value?.status.links ?? []).filter(
    (link) => ends.includes(link.from) && ends.includes(link.to),
  );
  const cuts = directions.filter(({ cut }) => cut);
  const isCut = cuts.length > 0;
  const toggleCut = async (): Promise<void> => {
    for (const link of isCut ? cuts : directions) {
      await applyAction({ type: isCut ? 'heal-link' : 'cut', from: link.from, to: link.to });
    }
  };
  const linkName = t('the link between {one} and {other}', {
    one: nodeName(ends[0]),
    other: nodeName(ends[1]),
  });
  return (
    <line
      class="link-reach"
      x1={from.x}
      y1={from.y}
      x2={to.x}
      y2={to.y}
      onClick={() => void toggleCut()}
    >
      <title>{`${linkName} ${isCut ? t('(click: restore it)') : t('(click: cut it)')}`}</title>
    </line>
  );
}

/** How long a vote reply stays visible, in ms of cluster time. The playground needs less: it runs in slow motion. */
const VOTE_REPLY_MS = { live: 2_500, recording: 2_500, playground: 250 } as const;

/** Draws each vote reply beside its voter, on the side that faces the candidate. */
function VoteReplies({ positions }: { positions: Positions }) {
  const atMs = cursor.value ?? frame.value?.status.atMs ?? 0;
  const replies =
    scene.value?.votes ??
    voteRepliesAt(visibleLines.value, atMs, VOTE_REPLY_MS[sourceKind.value ?? 'live']);
  return (
    <g class="answers">
      {replies.map((line) => (
        <VoteReply key={line.node} line={line} positions={positions} />
      ))}
    </g>
  );
}

function VoteReply({ line, positions }: { line: FeedLine; positions: Positions }) {
  const { node, vote } = line;
  const [from, to] = [positions.get(node), positions.get(vote?.candidate ?? 0)];
  if (from === undefined || to === undefined || vote === undefined) return null;
  const fraction = (TIMER_RADIUS + 16) / (Math.hypot(to.x - from.x, to.y - from.y) || 1);
  const { x, y } = between(from, to, fraction);
  return (
    <g
      class={`answer ${vote.granted ? 'yes' : 'no'} ${vote.preVote ? 'pre' : ''}`}
      transform={`translate(${x} ${y})`}
    >
      <title>{`${nodeName(node)} ${named(formatEvent(line), allNames.value)}`}</title>
      <circle r={9} />
      <text dy="0.36em">{vote.granted ? '✓' : '✗'}</text>
    </g>
  );
}
