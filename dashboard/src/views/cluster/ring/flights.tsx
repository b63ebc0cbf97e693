/**
 * Draws the messages in flight in the ring (ring.tsx), as dots that move from sender to receiver. Only the playground
 * knows single messages. A click on a Raft message drops it.
 */
import type { FlightStatus } from '../../../../../proto/generated/relevo/v1/status.js';
import { drawnMs } from '../../../state/clock.js';
import { applyAction } from '../../../state/commands.js';
import { sourceKind } from '../../../state/store.js';
import { language, t } from '../../../texts/translations.js';
import { flightClass, isDroppable, MESSAGE_NAMES } from '../../labels.js';
import {
  CENTRE,
  CLIENTS_POSITION,
  LANE_OFFSET,
  perpendicular,
  type Point,
  type Positions,
} from './geometry.js';

/** How far the path of a message bends away from the straight line. */
const BEND = 12;
const HEARTBEAT_RADIUS = 4;
const MESSAGE_RADIUS = 6;
/** The length of the tail and the size of the clickable area, as multiples of the radius. */
const TAIL_RADII = 14;
const CLICK_RADII = 3.6;
const FADE_RADIUS_GROWTH = 16;

/** The user prefers reduced motion: messages then stay in the middle until they arrive. */
const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');

/** The contents of a message are described only in English. */
function describeFlight({ kind, text }: FlightStatus, canBeDropped: boolean): string {
  const contents = language.value === 'en' ? text : '';
  return `${t(MESSAGE_NAMES[kind] ?? 'message')} ${contents} ${canBeDropped ? t('(click: drop it)') : ''}`;
}

export function Flights({
  flights,
  positions,
}: {
  flights: readonly FlightStatus[];
  positions: Positions;
}) {
  const now = drawnMs.value;
  const locate = (node: number, name: string): Point =>
    positions.get(node) ?? (name.startsWith('proxy') ? CENTRE : CLIENTS_POSITION);
  return (
    <g class="flights">
      {flights.map((flight) => {
        const [from, to] = [locate(flight.from, flight.fromName), locate(flight.to, flight.toName)];
        const travelMs = flight.dueMs - flight.sentMs || 1;
        const timeFraction = reducedMotion.matches
          ? 0.5
          : Math.max(0, Math.min(1, (now - flight.sentMs) / travelMs));
        const progress = flight.lost ? Math.min(0.5, timeFraction) : timeFraction;
        // The path is an arc, so that the messages of both directions pass each other.
        const offset = perpendicular(from, to, LANE_OFFSET + BEND * Math.sin(Math.PI * progress));
        const x = from.x + (to.x - from.x) * progress + offset.x;
        const y = from.y + (to.y - from.y) * progress + offset.y;
        const length = Math.hypot(to.x - from.x, to.y - from.y);
        // The slope of the arc, so that the tail points along the path.
        const slope = Math.atan((BEND * Math.PI * Math.cos(Math.PI * progress)) / length);
        const angle = ((Math.atan2(to.y - from.y, to.x - from.x) + slope) * 180) / Math.PI;
        const canDrop = sourceKind.value === 'playground' && isDroppable(flight);
        const radius = flight.kind.startsWith('heartbeat') ? HEARTBEAT_RADIUS : MESSAGE_RADIUS;
        // A lost message stops half way, and is then drawn as a circle that grows and fades.
        const isFading = flight.lost && timeFraction > 0.5;
        // Only a moving message has a tail. A message that is past its arrival time is waiting at a cut link.
        const tailLength =
          isFading || timeFraction === 1 ? 0 : Math.min(timeFraction * length, radius * TAIL_RADII);
        return (
          <g
            key={flight.flight}
            class={`flight ${flightClass(flight.kind)} ${isFading ? 'burst' : ''}`}
            transform={`translate(${x.toFixed(1)} ${y.toFixed(1)}) rotate(${angle.toFixed(1)})`}
            onClick={() => {
              if (canDrop) void applyAction({ type: 'drop', flight: flight.flight });
            }}
          >
            <title>{describeFlight(flight, canDrop)}</title>
            <circle class="reach" r={radius * CLICK_RADII} />
            {/* The empty segment `h0` widens the bounding box, which centres the gradient on the dot. */}
            <path
              class="tail"
              d={`M${tailLength.toFixed(1)} 0h0M0 ${-radius}L${(-tailLength).toFixed(1)} 0L0 ${radius}Z`}
            />
            {isFading ? (
              <circle
                class="ring-out"
                r={HEARTBEAT_RADIUS + timeFraction * FADE_RADIUS_GROWTH}
                opacity={2 - 2 * timeFraction}
              />
            ) : (
              <circle class="dot" r={radius} />
            )}
          </g>
        );
      })}
    </g>
  );
}
