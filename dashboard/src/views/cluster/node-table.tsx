/**
 * The table of nodes in the Cluster view: the role, term, vote, indexes and timers of each. It has the exact numbers
 * behind the picture of the cluster, and screen readers use it instead of that picture.
 */
import type { ComponentChild } from 'preact';
import type {
  ClusterStatus,
  MemberStatus,
  NodeStatus,
  TimerStatus,
} from '#proto/generated/relevo/v1/status.js';
import { NO_NODE } from '../../sources/source.js';
import { frame, isOverEtcd, sourceKind, nodeName, selectedNode } from '../../state/store.js';
import { language, t, type Text } from '../../texts/translations.js';
import { formatMs } from '../formats.js';
import { displayRole, roleIcon, termClass } from '../labels.js';
import { hidesCountdown, leftMs } from './timers.js';

interface Column {
  readonly name: Text;
  /** The CSS class. A narrow table leaves out `minor` columns, then `drawn`, which the picture shows, then `detail`. */
  readonly class?: string;
  /** Set if the column is also shown when the backend is etcd, which reports fewer values. */
  readonly inEtcd?: true;
  render(status: NodeStatus, member: MemberStatus, atMs: number): ComponentChild;
}

const COLUMNS: readonly Column[] = [
  {
    name: 'term',
    inEtcd: true,
    render: ({ term }) => <span class={`chip ${termClass(term)}`}>{term}</span>,
  },
  {
    name: 'voted for',
    class: 'detail',
    render: ({ votedFor }) => (votedFor === NO_NODE ? '–' : nodeName(votedFor)),
  },
  { name: 'votes', class: 'drawn', render: (_status, member) => formatVotes(member) },
  { name: 'log', render: ({ lastIndex }) => lastIndex },
  { name: 'durable', class: 'minor', render: ({ durableIndex }) => durableIndex },
  { name: 'committed', inEtcd: true, render: ({ commitIndex }) => commitIndex },
  { name: 'applied', class: 'detail', inEtcd: true, render: ({ appliedIndex }) => appliedIndex },
  { name: 'snapshot', class: 'minor', render: ({ snapshot }) => snapshot?.index ?? '–' },
  {
    name: 'timers',
    class: 'timers-cell drawn',
    render: (_status, member, atMs) =>
      member.state === 'up' ? <Timers member={member} atMs={atMs} /> : '–',
  },
];

const visibleColumns = (): readonly Column[] =>
  COLUMNS.filter(({ inEtcd }) => inEtcd ?? !isOverEtcd.value);

export function NodeTable() {
  const current = frame.value;
  if (current === null) return null;
  return (
    <div class="card nodes">
      <table class="states">
        <caption class="unseen">{t('Nodes')}</caption>
        <thead>
          <tr>
            <th scope="col">{t('node')}</th>
            <th scope="col">{t('role')}</th>
            {visibleColumns().map(({ name, class: className }) => (
              <th key={name} scope="col" class={className}>
                {t(name)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {current.status.members.map((member) => (
            <Row key={member.node} member={member} atMs={current.status.atMs} />
          ))}
        </tbody>
      </table>
      {current.status.members.map(
        ({ node, name, state, problem }) =>
          sourceKind.value === 'live' &&
          state !== 'down' &&
          problem !== '' && (
            <p key={node} class="problem">
              <b>{name}:</b> {translateReason(current.status, node)}{' '}
              <span lang="en">{problem}</span>
            </p>
          ),
      )}
    </div>
  );
}

/** By the health of the proxy's route to a node. */
const REASONS: Readonly<Record<string, Text>> = {
  disconnected: 'The proxy cannot reach it.',
  silent: 'It does not answer.',
  'no-leader': 'It knows no leader.',
  'leader-silent': 'It knows no leader.',
  'no-quorum': 'It cannot reach a majority.',
  'disk-full': 'Its disk is full.',
  'disk-stalled': 'Its disk does not answer.',
  failed: 'It has stopped writing.',
};

/** A node describes its problem in English, with addresses and commands. Other languages get its kind first. */
function translateReason({ proxies }: ClusterStatus, node: number): string {
  const reason = REASONS[proxies[0]?.routes.find((route) => route.node === node)?.health ?? ''];
  return reason === undefined || language.value === 'en' ? '' : t(reason);
}

function Row({ member, atMs }: { member: MemberStatus; atMs: number }) {
  const { status, node, name } = member;
  const role = displayRole(member);
  const isSelected = selectedNode.value === node;
  return (
    <tr
      class={`${role} ${isSelected ? 'selected' : ''}`}
      onClick={() => (selectedNode.value = isSelected ? NO_NODE : node)}
    >
      <th scope="row" title={member.address}>
        <b>{name}</b>
      </th>
      <td class="role-cell">
        <span aria-hidden="true">{roleIcon(role)}</span> {t(role)}
        {sourceKind.value === 'live' && member.state === 'up' && member.problem !== '' && (
          <b class="ill" title={member.problem}>
            {' '}
            {t('unhealthy')}
          </b>
        )}
      </td>
      {status === undefined ? (
        <td colSpan={visibleColumns().length} class="quiet">
          {t('state unknown')}
        </td>
      ) : (
        visibleColumns().map((column) => (
          <td key={column.name} class={column.class}>
            {column.render(status, member, atMs)}
          </td>
        ))
      )}
    </tr>
  );
}

function formatVotes({ status }: MemberStatus): string {
  if (status?.election === undefined) return '–';
  const quorum = Math.floor(status.voters.length / 2) + 1;
  const prefix = status.election.preVote ? 'pre' : '';
  return `${prefix} ${status.election.granted.length}/${quorum}`.trim();
}

const TIMER_STEP_MS = 20;
const TIMER_NAMES: readonly Text[] = [
  'election',
  'suspicion',
  'lost-leader',
  'heartbeat',
  'transfer',
  'read-index-retry',
];

/** Lists a node's timers. The remaining time is rounded up, so that it does not flicker. */
function Timers({ member, atMs }: { member: MemberStatus; atMs: number }) {
  const formatTimer = (timer: TimerStatus): string => {
    const name = t(TIMER_NAMES.find((each) => each === timer.name) ?? 'timer');
    const values = { name, time: formatMs(timer.spanMs) };
    if (hidesCountdown(timer))
      return t(timer.name === 'heartbeat' ? '{name} every {time}' : '{name} after {time}', values);
    const remainingMs = leftMs(timer, member, atMs);
    return `${name} ${remainingMs === null ? '?' : formatMs(Math.ceil(remainingMs / TIMER_STEP_MS) * TIMER_STEP_MS)}`;
  };
  return (
    <>
      {member.status?.timers.map((timer) => (
        <span key={timer.name}>{formatTimer(timer)} </span>
      ))}
    </>
  );
}
