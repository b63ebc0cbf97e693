/**
 * Draws the messages in flight in the ring (ring.tsx), as dots that move from sender to receiver. Only the playground
 * knows single messages. A click on a Raft message drops it.
 */
import type { FlightStatus } from '#proto/generated/relevo/v1/status.js';
import { drawnMs } from '#dashboard/src/state/clock.js';
import { applyAction } from '#dashboard/src/state/commands.js';
import { sourceKind } from '#dashboard/src/state/store.js';
import { language, t } from '#dashboard/src/texts/translations.js';
import { flightClass, isDroppable, MESSAGE_NAMES } from '../../labels.js';
import { between, perpendicular, type Layout, type Point } from './geometry.js';

/** How far the control point of a message's path is from the straight line. */
const BEND = 26;
const HEARTBEAT_RADIUS = 3;
const MESSAGE_RADIUS = 5;
/** The length of the tail and the size of the clickable area, as multiples of the radius. */
const TAIL_RADII = 10;
const CLICK_RADII = 3.6;
const FADE_RADIUS_GROWTH = 16;

/** The user prefers reduced motion: messages then stay in the middle until they arrive. */
const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');

/** The contents of a message are described only in English. */
function describeFlight({ kind, text }: FlightStatus, canBeDropped: boolean): string {
  const contents = language.value === 'en' ? text : '';
  return `${t(MESSAGE_NAMES[kind] ?? 'message')} ${contents} ${canBeDropped ? t('(click: drop it)') : ''}`;
}

/** Returns the start, the control point and the end of the Bézier curve on which a message travels. */
function findPath(
  flight: FlightStatus,
  { positions, proxy, clients = proxy }: Layout,
): readonly [Point, Point, Point] {
  const [sender, receiver] = [positions.get(flight.from), positions.get(flight.to)];
  const locate = (name: string): Point => (name.startsWith('proxy') ? proxy : clients);
  const [from, to] = [sender ?? locate(flight.fromName), receiver ?? locate(flight.toName)];
  if (from === proxy && receiver !== undefined) return [receiver.port, receiver.bend, to];
  if (to === proxy && sender !== undefined) return [from, sender.bend, sender.port];
  // The path is an arc, so that the messages of both directions pass each other.
  const [middle, offset] = [between(from, to, 0.5), perpendicular(from, to, BEND)];
  return [from, { x: middle.x + offset.x, y: middle.y + offset.y }, to];
}

export function Flights({ flights, layout }: { flights: readonly FlightStatus[]; layout: Layout }) {
  const now = drawnMs.value;
  return (
    <g class="flights">
      {flights.map((flight) => {
        const [from, bend, to] = findPath(flight, layout);
        const travelMs = flight.dueMs - flight.sentMs || 1;
        const timeFraction = reducedMotion.matches
          ? 0.5
          : Math.max(0, Math.min(1, (now - flight.sentMs) / travelMs));
        const progress = flight.lost ? Math.min(0.5, timeFraction) : timeFraction;
        // De Casteljau's algorithm. The line between these two points is the tangent, along which the tail points.
        const [behind, ahead] = [between(from, bend, progress), between(bend, to, progress)];
        const { x, y } = between(behind, ahead, progress);
        const length = Math.hypot(to.x - from.x, to.y - from.y);
        const angle = (Math.atan2(ahead.y - behind.y, ahead.x - behind.x) * 180) / Math.PI;
        const canDrop = sourceKind.value === 'playground' && isDroppable(flight);
        const radius = /^(heartbeat|state)/.test(flight.kind) ? HEARTBEAT_RADIUS : MESSAGE_RADIUS;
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
