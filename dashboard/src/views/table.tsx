/** The state of each node as a table. Screen readers use it instead of the ring. */
import type { ComponentChild } from 'preact';
import type {
  MemberStatus,
  NodeStatus,
  TimerStatus,
} from '../../../proto/generated/relevo/v1/status.js';
import { frame, isLost, isOverEtcd, kind, nameOf, selected } from '../state/store.js';
import { isSteady, leftMs } from './timers.js';
import { iconOf, msText, standingOf, termClass } from './labels.js';
import { t, type Text } from './translations.js';

interface Column {
  readonly name: Text;
  /** `detail`: left out on a narrow screen. */
  readonly class?: string;
  /** Members of etcd report it too. */
  readonly inEtcd?: true;
  cell(status: NodeStatus, member: MemberStatus, atMs: number): ComponentChild;
}

const COLUMNS: readonly Column[] = [
  {
    name: 'term',
    inEtcd: true,
    cell: ({ term }) => <span class={`chip ${termClass(term)}`}>{term}</span>,
  },
  {
    name: 'voted for',
    class: 'detail',
    cell: ({ votedFor }) => (votedFor === 0 ? '–' : nameOf(votedFor)),
  },
  { name: 'votes', class: 'detail', cell: (_status, member) => votesText(member) },
  { name: 'log', cell: ({ lastIndex }) => lastIndex },
  { name: 'durable', class: 'detail', cell: ({ durableIndex }) => durableIndex },
  { name: 'committed', inEtcd: true, cell: ({ commitIndex }) => commitIndex },
  { name: 'applied', class: 'detail', inEtcd: true, cell: ({ appliedIndex }) => appliedIndex },
  { name: 'snapshot', class: 'detail', cell: ({ snapshot }) => snapshot?.index ?? '–' },
  {
    name: 'timers',
    class: 'timers-cell detail',
    cell: (_status, member, atMs) =>
      member.state === 'up' ? <Timers member={member} atMs={atMs} /> : '–',
  },
];

const columns = (): readonly Column[] =>
  COLUMNS.filter(({ inEtcd }) => inEtcd ?? !isOverEtcd.value);

export function StateTable() {
  const now = frame.value;
  if (now === null) return null;
  return (
    <div class="card nodes">
      <table class="states">
        <caption class="unseen">{t('Nodes')}</caption>
        <thead>
          <tr>
            <th scope="col">{t('node')}</th>
            <th scope="col">{t('role')}</th>
            {columns().map(({ name, class: kind }) => (
              <th key={name} scope="col" class={kind}>
                {t(name)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {now.status.members.map((member) => (
            <Row key={member.node} member={member} atMs={now.status.atMs} />
          ))}
        </tbody>
      </table>
      {now.status.members.map(
        ({ node, name, state, problem }) =>
          kind.value === 'live' &&
          state !== 'down' &&
          problem !== '' &&
          !isLost.value && (
            <p key={node} class="problem">
              <b>{name}:</b> {problem}
            </p>
          ),
      )}
    </div>
  );
}

function Row({ member, atMs }: { member: MemberStatus; atMs: number }) {
  const { status, node, name } = member;
  const standing = standingOf(member);
  const isSelected = selected.value === node;
  return (
    <tr
      class={`${standing} ${isSelected ? 'selected' : ''}`}
      onClick={() => (selected.value = isSelected ? 0 : node)}
    >
      <th scope="row">
        <b>{name}</b> <small>{member.address}</small>
      </th>
      <td class="role-cell">
        <span aria-hidden="true">{iconOf(standing)}</span> {t(standing)}
        {kind.value === 'live' && member.state === 'up' && member.problem !== '' && (
          <b class="ill" title={member.problem}>
            {' '}
            {t('unhealthy')}
          </b>
        )}
      </td>
      {status === undefined ? (
        <td colSpan={columns().length} class="quiet">
          {t('no report yet')}
        </td>
      ) : (
        columns().map((column) => (
          <td key={column.name} class={column.class}>
            {column.cell(status, member, atMs)}
          </td>
        ))
      )}
    </tr>
  );
}

function votesText({ status }: MemberStatus): string {
  if (status?.election === undefined) return '–';
  const needed = Math.floor(status.voters.length / 2) + 1;
  const what = status.election.preVote ? 'pre' : '';
  return `${what} ${String(status.election.granted.length)}/${String(needed)}`.trim();
}

const TIMER_NAMES: readonly Text[] = [
  'election',
  'suspicion',
  'lost-leader',
  'heartbeat',
  'transfer',
  'read-index-retry',
];

/** Rounds the remaining time, so that people can read it. */
function Timers({ member, atMs }: { member: MemberStatus; atMs: number }) {
  const textOf = (timer: TimerStatus): string => {
    const name = t(TIMER_NAMES.find((each) => each === timer.name) ?? 'timer');
    const values = { name, time: msText(timer.spanMs) };
    if (isSteady(timer))
      return t(timer.name === 'heartbeat' ? '{name} every {time}' : '{name} after {time}', values);
    const left = leftMs(timer, member, atMs);
    return `${name} ${left === null ? '?' : msText(Math.ceil(left / 20) * 20)}`;
  };
  return (
    <>
      {member.status?.timers.map((timer) => (
        <span key={timer.name}>{textOf(timer)} </span>
      ))}
    </>
  );
}
