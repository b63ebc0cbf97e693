/** The cluster as a picture: nodes with their roles, timers, votes and newest entries, and the messages between them. */
import type {
  FeedLine,
  FlightStatus,
  LinkStatus,
  MemberStatus,
} from '../../../proto/generated/relevo/v1/status.js';
import { drawnMs } from '../state/clock.js';
import { answersAt } from '../state/elections.js';
import { cellsIn, columnsOf, placeOf } from '../state/log-columns.js';
import { labeller } from '../state/log-labels.js';
import {
  applyAction,
  cursor,
  frame,
  kind,
  nameOf,
  names,
  selected,
  shownLines,
} from '../state/store.js';
import { named } from '../../../simulator/playground/index.js';
import { isOpen } from './links.js';
import { isSteady, leftMs } from './timers.js';
import {
  eventText,
  flightClass,
  iconOf,
  KIND_TEXTS,
  mayBeLost,
  standingOf,
  TERM_COLOURS,
  termClass,
} from './labels.js';
import { language, t } from './translations.js';

const WIDTH = 500;
const HEIGHT = 440;
const CENTRE = { x: WIDTH / 2, y: HEIGHT / 2 + 4 };
const RADIUS = 128;
const NODE_RADIUS = 32;
const TIMER_RADIUS = 40;
/** With more nodes there is no room for their entries. */
const NODES_WITH_ENTRIES = 5;

interface Point {
  readonly x: number;
  readonly y: number;
}

type Places = ReadonlyMap<number, Point>;

export function Ring() {
  const now = frame.value;
  if (now === null) return <div class="ring empty">{t('loading …')}</div>;
  const { members, links, flights, proxies } = now.status;
  const places = placesOf(members);
  return (
    <svg
      class="ring"
      viewBox={`0 ${String(-emptyBelow(members.length) / 2)} ${String(WIDTH)} ${String(HEIGHT)}`}
      role="img"
      aria-label={labelOf(members)}
    >
      <Lights />
      <g class="links">
        {links.map((link) => (
          <Link key={`${String(link.from)}-${String(link.to)}`} link={link} places={places} />
        ))}
        {links
          .filter(({ from, to }) => from < to)
          .map(({ from, to }) => (
            <LinkReach key={`${String(from)}-${String(to)}`} ends={[from, to]} places={places} />
          ))}
      </g>
      <Clients />
      {proxies.map((proxy) => (
        <ProxyGlyph
          key={proxy.name}
          name={proxy.name}
          queued={proxy.queued}
          up={proxy.up}
          leader={places.get(proxy.leader)}
        />
      ))}
      <Flights flights={flights} places={places} />
      {members.map((member) => (
        <NodeGlyph
          key={member.node}
          member={member}
          at={places.get(member.node) ?? CENTRE}
          atMs={now.status.atMs}
        />
      ))}
      <Answers places={places} />
    </svg>
  );
}

/** Soft light, in the colours of the terms and of the messages. The style sheet refers to them by these names. */
function Lights() {
  const all = [...Array.from({ length: TERM_COLOURS }, (_, at) => termClass(at)), ...GROUPS];
  return (
    <defs>
      {all.map((name) => (
        <radialGradient key={name} id={name} class={name}>
          <stop />
          <stop offset="0.4" />
          <stop offset="1" />
        </radialGradient>
      ))}
    </defs>
  );
}

/** The free space below the ring. With an odd number of nodes, none is at its lowest point. */
function emptyBelow(nodes: number): number {
  return nodes % 2 === 0 ? 0 : Math.min(RADIUS, RADIUS * (1 - Math.cos(Math.PI / nodes)));
}

function placesOf(members: readonly MemberStatus[]): Places {
  return new Map(
    members.map(({ node }, at) => {
      const angle = -Math.PI / 2 + (2 * Math.PI * at) / members.length;
      const x = CENTRE.x + RADIUS * 1.32 * Math.cos(angle);
      return [node, { x, y: CENTRE.y + RADIUS * Math.sin(angle) }];
    }),
  );
}

/** The description for screen readers. The table has the details. */
function labelOf(members: readonly MemberStatus[]): string {
  const all = members.map((member) => `${member.name} ${t(standingOf(member))}`);
  return `${t('the cluster')}: ${all.join(', ')}`;
}

function Link({ link, places }: { link: LinkStatus; places: Places }) {
  const [from, to] = [places.get(link.from), places.get(link.to)];
  if (from === undefined || to === undefined) return null;
  // Draw each direction as a separate line, a little to the right.
  const { x, y } = sideways(from, to, 5);
  const line = { x1: from.x + x, y1: from.y + y, x2: to.x + x, y2: to.y + y };
  const state = link.cut ? 'cut' : isOpen(link) ? 'open' : 'closed';
  const sent = state === 'open' ? mostTelling(link) : null;
  // Near the sender: in the middle, the marks of both directions would overlap.
  const place = { x: from.x + (to.x - from.x) * 0.36 + x, y: from.y + (to.y - from.y) * 0.36 + y };
  return (
    <g class={`link ${state}`}>
      <line {...line} />
      {sent !== null && <line class={`comet ${flightClass(sent)}`} pathLength={100} {...line} />}
      {link.cut && (
        <text x={place.x} y={place.y} dy="0.35em">
          ✂
        </text>
      )}
    </g>
  );
}

/** The most important kind among the messages that a running cluster has sent over a link. */
function mostTelling({ sent }: LinkStatus): string | null {
  const rank = (kind: string): number => GROUPS.indexOf(flightClass(kind));
  const [first = null] = sent.map(({ kind }) => kind).sort((one, other) => rank(one) - rank(other));
  return first;
}

const GROUPS = [
  'flight-vote',
  'flight-entries',
  'flight-snapshot',
  'flight-other',
  'flight-heartbeat',
];

/** The part of a link that can be clicked. It covers both directions. */
function LinkReach({ ends, places }: { ends: readonly [number, number]; places: Places }) {
  const [from, to] = ends.map((node) => places.get(node));
  if (from === undefined || to === undefined) return null;
  const directions = (frame.value?.status.links ?? []).filter(
    (link) => ends.includes(link.from) && ends.includes(link.to),
  );
  const cuts = directions.filter(({ cut }) => cut);
  const isCut = cuts.length > 0;
  const change = async (): Promise<void> => {
    for (const link of isCut ? cuts : directions) {
      await applyAction({ type: isCut ? 'mend' : 'cut', from: link.from, to: link.to });
    }
  };
  const between = t('the link between {one} and {other}', {
    one: nameOf(ends[0]),
    other: nameOf(ends[1]),
  });
  return (
    <line
      class="link-reach"
      x1={from.x}
      y1={from.y}
      x2={to.x}
      y2={to.y}
      onClick={() => void change()}
    >
      <title>{`${between} ${isCut ? t('(click: restore it)') : t('(click: cut it)')}`}</title>
    </line>
  );
}

function sideways(from: Point, to: Point, by: number): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  return { x: (-(to.y - from.y) / length) * by, y: ((to.x - from.x) / length) * by };
}

/** The label of a node at the top is above it, so that no link runs through it. */
const isLabelAbove = (at: Point): boolean => at.y < CENTRE.y - 60;

function NodeGlyph({ member, at, atMs }: { member: MemberStatus; at: Point; atMs: number }) {
  const standing = standingOf(member);
  const { status, node, name } = member;
  const isSelected = selected.value === node;
  const runs = member.state === 'up' && status !== undefined;
  const isChoosing = status?.election !== undefined;
  return (
    <g
      class={`node ${standing} ${runs ? termClass(status.term) : 'term-none'} ${isSelected ? 'selected' : ''}`}
      transform={`translate(${String(at.x)} ${String(at.y)})`}
      onClick={() => (selected.value = isSelected ? 0 : node)}
    >
      <circle class="halo" />
      <circle class="wave" />
      <circle class="orbit" r={TIMER_RADIUS} />
      {runs && <TimerArc member={member} atMs={atMs} />}
      <circle class="disc" r={NODE_RADIUS} />
      <text class="icon" dy="-2">
        {iconOf(standing)}
      </text>
      <text class="term" dy="16">
        {status === undefined ? '–' : `t${String(status.term)}`}
      </text>
      <text class="name" dy={isLabelAbove(at) ? -54 : 62}>
        {name}
        <tspan class="role"> {t(standing)}</tspan>
      </text>
      <Entries member={member} top={isLabelAbove(at) ? -89 : 70} />
      {runs && isChoosing && (
        <Votes
          granted={status.election?.granted.length ?? 0}
          voters={status.voters.length}
          isBelow={isLabelAbove(at)}
        />
      )}
    </g>
  );
}

const ENTRY = { width: 46, height: 17, gap: 3, shown: 3, characters: 6 } as const;

/** The newest entries that users wrote, at the same indexes on all nodes. */
function Entries({ member, top }: { member: MemberStatus; top: number }) {
  const members = frame.value?.status.members ?? [];
  if (members.length > NODES_WITH_ENTRIES) return null;
  const columns = columnsOf(members, ENTRY.shown, Infinity).filter(({ isFolded }) => !isFolded);
  const labelOf = labeller(cellsIn(members, columns), ENTRY.characters);
  const step = ENTRY.width + ENTRY.gap;
  const left = -(columns.length * step - ENTRY.gap) / 2;
  return (
    <g class="entries" aria-hidden="true">
      {columns.map(({ index }, at) => {
        const { cell, state } = placeOf(member, index);
        return (
          <g
            key={index}
            class={`${state} ${cell === undefined ? '' : termClass(cell.term)}`}
            style={{ transform: `translate(${String(left + at * step)}px, ${String(top)}px)` }}
          >
            <rect width={ENTRY.width} height={ENTRY.height} rx={3} />
            <text x={ENTRY.width / 2} y={ENTRY.height / 2} dy="0.34em">
              {cell === undefined ? '' : labelOf(cell)}
            </text>
          </g>
        );
      })}
    </g>
  );
}

/** The remaining time until the next heartbeat or campaign. A lost connection to the leader makes it shorter. */
function TimerArc({ member, atMs }: { member: MemberStatus; atMs: number }) {
  const timers = member.status?.timers ?? [];
  const timer = timers.find(({ spanMs }) => spanMs > 0);
  const next = timers.find(({ name }) => name === 'lost-leader') ?? timer;
  const left = next === undefined ? null : leftMs(next, member, atMs);
  if (timer === undefined || left === null) return null;
  const share = isSteady(timer) ? 1 : Math.min(1, left / timer.spanMs);
  const length = 2 * Math.PI * TIMER_RADIUS;
  return (
    <circle
      class={`timer ${timer.name}`}
      r={TIMER_RADIUS}
      transform="rotate(-90)"
      stroke-dasharray={`${String(share * length)} ${String(length)}`}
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
  const needed = Math.floor(voters / 2) + 1;
  return (
    <g class="votes">
      {Array.from({ length: voters }, (_, at) => (
        <circle
          key={at}
          class={at < granted ? 'have' : at < needed ? 'need' : 'spare'}
          cx={(at - (voters - 1) / 2) * 11}
          cy={(isBelow ? 1 : -1) * (NODE_RADIUS + 20)}
          r={4}
        />
      ))}
    </g>
  );
}

/** How long an answer to a candidate stays, in ms of the source. The playground runs in slow motion. */
const ANSWER_MS = { live: 2_500, recording: 2_500, playground: 250 } as const;

/** The answers of voters to candidates: beside the voter, on its way to the candidate. */
function Answers({ places }: { places: Places }) {
  const atMs = cursor.value ?? frame.value?.status.atMs ?? 0;
  const answers = answersAt(shownLines.value, atMs, ANSWER_MS[kind.value ?? 'live']);
  return (
    <g class="answers">
      {answers.map((line) => (
        <Answer key={line.node} line={line} places={places} />
      ))}
    </g>
  );
}

function Answer({ line, places }: { line: FeedLine; places: Places }) {
  const { node, vote } = line;
  const [from, to] = [places.get(node), places.get(vote?.candidate ?? 0)];
  if (from === undefined || to === undefined || vote === undefined) return null;
  const share = (TIMER_RADIUS + 16) / (Math.hypot(to.x - from.x, to.y - from.y) || 1);
  const x = from.x + (to.x - from.x) * share;
  const y = from.y + (to.y - from.y) * share;
  return (
    <g
      class={`answer ${vote.granted ? 'yes' : 'no'} ${vote.preVote ? 'pre' : ''}`}
      transform={`translate(${String(x)} ${String(y)})`}
    >
      <title>{`${nameOf(node)} ${named(eventText(line), names.value)}`}</title>
      <circle r={11} />
      <text dy="0.36em">{vote.granted ? '✓' : '✗'}</text>
    </g>
  );
}

function ProxyGlyph({
  name,
  queued,
  up,
  leader,
}: {
  name: string;
  queued: number;
  up: boolean;
  leader: Point | undefined;
}) {
  return (
    <g class={`proxy ${up ? '' : 'down'}`}>
      {leader !== undefined && up && (
        <line x1={CENTRE.x} y1={CENTRE.y} x2={leader.x} y2={leader.y} />
      )}
      <g transform={`translate(${String(CENTRE.x)} ${String(CENTRE.y)})`}>
        <rect x={-26} y={-13} width={52} height={26} rx={7} />
        <text dy="0.35em">{name}</text>
        {queued > 0 && (
          <text class="queued" dy={30}>
            {t('{count} waiting', { count: queued })}
          </text>
        )}
      </g>
    </g>
  );
}

/** Where the clients are. No ring has a node in this corner. */
const OUTSIDE: Point = { x: 58, y: 34 };

function Clients() {
  return (
    <g class="proxy clients">
      <line x1={OUTSIDE.x} y1={OUTSIDE.y} x2={CENTRE.x} y2={CENTRE.y} />
      <g transform={`translate(${String(OUTSIDE.x)} ${String(OUTSIDE.y)})`}>
        <rect x={-29} y={-17} width={64} height={26} rx={7} />
        <rect x={-33} y={-13} width={64} height={26} rx={7} />
        <text dy="0.35em">{t('clients')}</text>
      </g>
    </g>
  );
}

/** How far the path of a message bends away from the straight line. */
const BEND = 12;

/** The user prefers reduced motion: messages then stay in the middle until they arrive. */
const standsStill = matchMedia('(prefers-reduced-motion: reduce)');

/** The contents of a message are described only in English. */
function flightText({ kind, text }: FlightStatus, canBeDropped: boolean): string {
  const contents = language.value === 'en' ? text : '';
  return `${t(KIND_TEXTS[kind] ?? 'message')} ${contents} ${canBeDropped ? t('(click: drop it)') : ''}`;
}

function Flights({ flights, places }: { flights: readonly FlightStatus[]; places: Places }) {
  const now = drawnMs.value;
  const place = (node: number, name: string): Point =>
    places.get(node) ?? (name.startsWith('proxy') ? CENTRE : OUTSIDE);
  return (
    <g class="flights">
      {flights.map((flight) => {
        const [from, to] = [place(flight.from, flight.fromName), place(flight.to, flight.toName)];
        const span = flight.dueMs - flight.sentMs || 1;
        const share = standsStill.matches
          ? 0.5
          : Math.max(0, Math.min(1, (now - flight.sentMs) / span));
        const way = flight.lost ? Math.min(0.5, share) : share;
        // An arc, so that the messages of both directions pass each other.
        const side = sideways(from, to, 5 + BEND * Math.sin(Math.PI * way));
        const x = from.x + (to.x - from.x) * way + side.x;
        const y = from.y + (to.y - from.y) * way + side.y;
        const length = Math.hypot(to.x - from.x, to.y - from.y);
        const turn = Math.atan((BEND * Math.PI * Math.cos(Math.PI * way)) / length);
        const angle = ((Math.atan2(to.y - from.y, to.x - from.x) + turn) * 180) / Math.PI;
        const isOurs = kind.value === 'playground' && mayBeLost(flight);
        const size = flight.kind.startsWith('heartbeat') ? 4 : 6;
        // A lost message bursts half way.
        const isGone = flight.lost && share > 0.5;
        // A message that waits before a cut link has no tail either.
        const tail = isGone || share === 1 ? 0 : Math.min(share * length, size * 14);
        return (
          <g
            key={flight.flight}
            class={`flight ${flightClass(flight.kind)} ${isGone ? 'burst' : ''}`}
            transform={`translate(${x.toFixed(1)} ${y.toFixed(1)}) rotate(${angle.toFixed(1)})`}
            onClick={() => {
              if (isOurs) void applyAction({ type: 'drop', flight: flight.flight });
            }}
          >
            <title>{flightText(flight, isOurs)}</title>
            <circle class="reach" r={size * 3.6} />
            {/* The empty line puts the middle of the path, and so of its light, at the head. */}
            <path
              class="tail"
              d={`M${tail.toFixed(1)} 0h0M0 ${String(-size)}L${(-tail).toFixed(1)} 0L0 ${String(size)}Z`}
            />
            {isGone ? (
              <circle class="ring-out" r={4 + share * 16} opacity={2 - 2 * share} />
            ) : (
              <circle class="dot" r={size} />
            )}
          </g>
        );
      })}
    </g>
  );
}
