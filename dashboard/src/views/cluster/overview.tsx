/**
 * The tiles among the details of the Cluster view: the size, the last failover, and the timeout that decides how long
 * the next one takes.
 */
import type { ComponentChildren } from 'preact';
import type { ClusterStatus, Failover } from '#proto/generated/relevo/v1/status.js';
import { findLeader } from '../../state/consistent-view.js';
import { nodeName } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { formatBytes, formatKeyCount, formatMs, formatTime } from '../formats.js';
import type { Severity } from './sentences.js';

const QUOTA_WARNING_FRACTION = 0.8;

/** The value of `fixedMsMin` for a node that adapts its election timeout to the network. */
export const ADAPTIVE = 0;

export function Overview({ status }: { status: ClusterStatus }) {
  const failover = status.proxies[0]?.lastFailover;
  return (
    <dl class="overview">
      <SizeTile status={status} />
      {failover && <LastFailover failover={failover} atMs={status.atMs} />}
      <TimeoutTile status={status} />
    </dl>
  );
}

interface TileProps {
  readonly title: string;
  readonly value: string;
  readonly severity?: Severity;
  readonly children?: ComponentChildren;
}

function Tile({ title, value, severity = '', children }: TileProps) {
  return (
    <div class={`card tile ${severity}`}>
      <dt>{title}</dt>
      <dd class="figure">{value}</dd>
      <dd class="note">{children}</dd>
    </div>
  );
}

function SizeTile({ status }: { status: ClusterStatus }) {
  const member = findLeader(status) ?? status.members.find(({ state }) => state === 'up');
  const { dataBytes, quotaBytes = 0 } = member ?? {};
  const count = member?.status?.store?.keys;
  const keys = count === undefined ? '' : formatKeyCount(count);
  if (dataBytes === undefined) return <Tile title={t('Size')} value={keys || '–'} />;
  const usage = quotaBytes === 0 ? 0 : dataBytes / quotaBytes;
  const warning = usage >= QUOTA_WARNING_FRACTION ? 'warning' : '';
  const quota =
    quotaBytes === 0
      ? t('quota unknown')
      : t('{percent} % of {quota}', {
          percent: Math.round(100 * usage),
          quota: formatBytes(quotaBytes),
        });
  return (
    <Tile title={t('Size')} value={formatBytes(dataBytes)} severity={usage >= 1 ? 'bad' : warning}>
      {quotaBytes > 0 && (
        <progress max={quotaBytes} value={dataBytes} aria-label={t('used part of the quota')} />
      )}
      {keys === '' ? quota : `${quota}, ${keys}`}
    </Tile>
  );
}

function LastFailover({ failover, atMs }: { failover: Failover; atMs: number }) {
  const { from, to, detectionMs, electionMs, resumptionMs, agoMs } = failover;
  const phases = {
    detection: formatMs(detectionMs),
    election: formatMs(electionMs),
    resumption: formatMs(resumptionMs ?? 0),
  };
  return (
    <Tile
      title={t('Last failover')}
      value={formatMs(detectionMs + electionMs + (resumptionMs ?? 0))}
    >
      {`${formatTime(atMs - agoMs, 0)}: ${nodeName(from)} → ${nodeName(to)}`}
      <br />
      {resumptionMs === undefined
        ? t('detection {detection}, election {election}', phases)
        : t('detection {detection}, election {election}, resumption {resumption}', phases)}
    </Tile>
  );
}

/** Shows the longest election timeout among the followers, because it can delay the next election. */
function TimeoutTile({ status: cluster }: { status: ClusterStatus }) {
  const timeouts = cluster.members.flatMap(({ name, state, status }) =>
    state === 'up' && status?.timeout
      ? [{ ...status.timeout, name, isLeader: status.role === 'leader' }]
      : [],
  );
  const [slowest] = timeouts.toSorted(
    (a, b) => Number(a.isLeader) - Number(b.isLeader) || b.ms - a.ms,
  );
  if (slowest === undefined) return null;
  const { name, ms, fixedMsMin, heartbeatMs, roundTripUs, longestDelayMs } = slowest;
  if (fixedMsMin !== ADAPTIVE) {
    const shortestMs = Math.min(...timeouts.map((each) => each.fixedMsMin || Infinity));
    return (
      <Tile
        title={t('Timeout')}
        value={shortestMs === ms ? formatMs(ms) : `${formatMs(shortestMs)} – ${formatMs(ms)}`}
      >
        {t('fixed by ELECTION_TIMEOUT')}
      </Tile>
    );
  }
  // A wrong suspicion is a timeout while the leader was alive. All followers count it, so take the maximum.
  const wrong = Math.max(...timeouts.map(({ wrongSuspicions }) => wrongSuspicions));
  // The measurements come from heartbeats, so there are none without a leader, or without a follower.
  const isMeasured = findLeader(cluster) !== undefined && !slowest.isLeader && roundTripUs > 0;
  const measurements = {
    heartbeat: formatMs(heartbeatMs),
    trip: `${(roundTripUs / 1_000).toFixed(1)} ms`,
    delay: formatMs(longestDelayMs),
  };
  return (
    <Tile title={t('Timeout')} value={formatMs(ms)}>
      {t('at {name}, adapts to the network; wrong suspicions: {wrong}', { name, wrong })}
      <br />
      {isMeasured &&
        t('heartbeat {heartbeat}, round trip {trip}, longest delay {delay}', measurements)}
    </Tile>
  );
}
