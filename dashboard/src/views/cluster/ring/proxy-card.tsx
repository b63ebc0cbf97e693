/**
 * Draws the proxy and the four parts of its router. Each node has a row with its health, and its numbers of writes and
 * reads since the last election. A route leads from the row to the node, and shows what the node gets now. The election
 * queue is below the rows.
 *
 * All of this is the router's own view, which may be behind the real state of the nodes. A lesson shows only the
 * routes and the length of the queue.
 */
import type { ProxyStatus, RouteStatus } from '#proto/generated/relevo/v1/status.js';
import { findCurrentHold } from '#dashboard/src/state/elections.js';
import { frame, names, nodeName, timeline } from '#dashboard/src/state/store.js';
import { counted, formatNumber, t, type Text } from '#dashboard/src/texts/translations.js';
import { formatMs } from '../../formats.js';
import { shortName } from '../../labels.js';
import { CARD, cardHeight, type Layout, type Position } from './geometry.js';

const KINDS = ['writes', 'reads'] as const;
const PADDING = 12;
/** The centres of the columns. */
const COLUMNS = { writes: 140, reads: 201 };
const NAME_CHARACTERS_MAX = { proxy: 24, node: 10 };
/** A route is drawn as busy for this time after an answer. */
const BUSY_MS = 600;
const SLOTS = { count: 18, size: 9, step: 12 };
/** For this time after an election, outlines show how full the queue was. */
const OUTLINE_MS = 6_000;
const EXACT_COUNT_MAX = 9_999;
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

type HealthLabel = readonly [text: Text, severity: string];

const HEALTH_LABELS: Readonly<Record<string, HealthLabel>> = {
  healthy: ['healthy', 'good'],
  disconnected: ['unreachable', 'bad'],
  silent: ['silent', 'bad'],
  suspected: ['suspected', 'warning'],
  stalled: ['stalled', 'warning'],
  'leader-silent': ['no leader', 'warning'],
  'no-leader': ['no leader', 'warning'],
};

function labelHealth(route: RouteStatus | undefined): HealthLabel {
  if (route === undefined) return ['unknown', ''];
  // A proxy needs a moment to connect to a node that has just started.
  const member = frame.value?.status.members.find(({ node }) => node === route.node);
  if (route.health === 'disconnected' && member?.state === 'up') return ['connecting', ''];
  return HEALTH_LABELS[route.health] ?? ['unhealthy', 'warning'];
}

/** The description for screen readers. */
export function describeProxy({ name, up, routes, queued }: ProxyStatus): string {
  if (!up) return `${name}: ${t('unknown')}`;
  // The playground's proxy also has routes to nodes that may be added later.
  const rows = routes
    .filter(({ node }) => names.value.has(node))
    .map((route) => {
      const counts = KINDS.map((kind) => counted(route[kind], kind)).join(', ');
      return `${nodeName(route.node)} ${t(labelHealth(route)[0])}, ${counts}`;
    });
  return `${name}: ${[...rows, t('{count} waiting', { count: queued })].join('; ')}`;
}

/** One kind of requests to one node. `isUsed`: the node gets them now. `isBusy`: it has just answered one. */
interface Traffic {
  readonly kind: (typeof KINDS)[number];
  readonly count: number | undefined;
  readonly isUsed: boolean;
  readonly isBusy: boolean;
}

const findRoute = (proxy: ProxyStatus | undefined, node: number) =>
  proxy?.routes.find((route) => route.node === node);

function trafficTo(node: number, proxy: ProxyStatus, atMs: number): readonly Traffic[] {
  const earlier = timeline.frames[timeline.frameIndexAt(atMs - BUSY_MS)]?.status.proxies[0];
  const [route, before] = [findRoute(proxy, node), findRoute(earlier, node)];
  // After an election the counts begin again, so a smaller one can be new too.
  const hasAnswered = (now = 0, then = now) => now > 0 && now !== then;
  return KINDS.map((kind) => ({
    kind,
    count: route?.[kind],
    isUsed: kind === 'writes' ? proxy.leader === node : route?.getsReads === true,
    isBusy: hasAnswered(route?.[kind], before?.[kind]),
  }));
}

export function ProxyCard({
  proxy,
  layout,
  atMs,
}: {
  proxy: ProxyStatus;
  layout: Layout;
  atMs: number;
}) {
  const rows = [...layout.positions].map(([node, position]) => ({
    node,
    position,
    traffic: trafficTo(node, proxy, atMs),
  }));
  const routes = rows.map(({ node, position, traffic }) => (
    <Route key={node} position={position} traffic={traffic} />
  ));
  if (layout.kind === 'slide') {
    return (
      <g class="proxy">
        {routes}
        <g transform={`translate(${layout.proxy.x} ${layout.proxy.y})`}>
          <rect class="box" x={-46} y={-24} width={92} height={48} rx={10} />
          <text class="title" y={-4}>
            {proxy.name}
          </text>
          <text class={proxy.queued > 0 ? 'warning' : ''} y={14}>
            {t('{count} waiting', { count: proxy.queued })}
          </text>
        </g>
      </g>
    );
  }
  return (
    <g class={`proxy ${proxy.up ? '' : 'down'}`}>
      <Clients layout={layout} />
      {routes}
      <g transform={`translate(${layout.proxy.x - CARD.width / 2} ${layout.proxy.y})`}>
        <rect class="box" width={CARD.width} height={cardHeight(rows.length)} rx={10} />
        <text class="title start" x={PADDING} y={22}>
          {shortName(proxy.name, NAME_CHARACTERS_MAX.proxy)}
        </text>
        <text class="start" x={PADDING} y={CARD.head - 7}>
          {t('Health').toLowerCase()}
        </text>
        {KINDS.map((kind) => (
          <text key={kind} class={kind} x={COLUMNS[kind]} y={CARD.head - 7}>
            {t(kind)}
          </text>
        ))}
        {rows.map(({ node, traffic }, index) => (
          <Row
            key={node}
            name={nodeName(node)}
            health={labelHealth(findRoute(proxy, node))}
            traffic={traffic}
            top={CARD.head + index * CARD.row}
          />
        ))}
        <Queue proxy={proxy} top={CARD.head + rows.length * CARD.row} />
      </g>
    </g>
  );
}

function Clients({ layout: { clients, proxy } }: { layout: Layout }) {
  if (clients === undefined) return null;
  return (
    <g transform={`translate(${clients.x} ${clients.y})`}>
      <path class="box" d={`M0 0V${proxy.y - clients.y}`} />
      <rect class="box" x={-32} y={-16} width={72} height={24} rx={7} />
      <rect class="box" x={-36} y={-12} width={72} height={24} rx={7} />
      <text dy="0.35em">{t('clients')}</text>
    </g>
  );
}

function Route({ position, traffic }: { position: Position; traffic: readonly Traffic[] }) {
  const { port, bend, x, y } = position;
  const path = `M${port.x} ${port.y}Q${bend.x} ${bend.y} ${x} ${y}`;
  const used = traffic.filter(({ isUsed }) => isUsed);
  return (
    <g class="route">
      {used.length === 0 && <path class="unused" d={path} />}
      {used.map(({ kind, isBusy }, lane) => (
        <g key={kind} class={kind} transform={`translate(${-6 * lane} ${6 * lane})`}>
          <path d={path} />
          {isBusy && <path class="flow" d={path} />}
        </g>
      ))}
    </g>
  );
}

function formatCount(count: number | undefined): string {
  if (count === undefined) return '–';
  return count > EXACT_COUNT_MAX ? COMPACT.format(count) : formatNumber(count);
}

type RowProps = { name: string; health: HealthLabel; traffic: readonly Traffic[]; top: number };

function Row({ name, health: [health, severity], traffic, top }: RowProps) {
  return (
    <g class="backend" transform={`translate(0 ${top})`}>
      <line x2={CARD.width} />
      <text class="label start" x={PADDING} y={14}>
        {shortName(name, NAME_CHARACTERS_MAX.node)}
      </text>
      <text class={`health start ${severity}`} x={PADDING} y={28}>
        {t(health)}
      </text>
      {traffic.map(({ kind, count, isUsed, isBusy }) => (
        <g
          key={kind}
          class={`count ${kind} ${isUsed ? 'used' : ''} ${isBusy ? 'busy' : ''}`}
          transform={`translate(${COLUMNS[kind]} ${CARD.row / 2})`}
        >
          <rect x={-26} y={-10} width={52} height={20} rx={10} />
          <text dy="0.35em">{formatCount(count)}</text>
        </g>
      ))}
    </g>
  );
}

/** A filled slot is a request that waits now. An election is too short for the eye, so the last hold stays visible. */
function Queue({ proxy, top }: { proxy: ProxyStatus; top: number }) {
  const { up, queued } = proxy;
  const hold = queued === 0 ? findCurrentHold(proxy) : undefined;
  const outlined = hold !== undefined && hold.agoMs < OUTLINE_MS ? hold.requests : 0;
  const freeClass = (slot: number): string => (slot < outlined ? 'held' : '');
  return (
    <g class="queue" transform={`translate(0 ${top})`}>
      <line x2={CARD.width} />
      <text class="label start" x={PADDING} y={22}>
        {t('queue')}
      </text>
      <text class={`length ${queued > 0 ? 'warning' : ''}`} x={CARD.width - PADDING} y={22}>
        {up ? t('{count} waiting', { count: formatCount(queued) }) : t('unknown')}
      </text>
      {Array.from({ length: SLOTS.count }, (_, slot) => (
        <rect
          key={slot}
          class={slot < queued ? 'waiting' : freeClass(slot)}
          x={PADDING + slot * SLOTS.step}
          y={32}
          width={SLOTS.size}
          height={16}
          rx={2.5}
        />
      ))}
      <text class={`hold start ${outlined > 0 ? 'warning' : ''}`} x={PADDING} y={67}>
        {hold === undefined
          ? t('holds requests during elections')
          : t('last wait: {time} ({count} queued)', {
              count: formatCount(hold.requests),
              time: formatMs(hold.durationMs),
            })}
      </text>
    </g>
  );
}
