/** What the boxes and arrows of a diagram say. Words stand beside the dashboard's symbols, and so teach them. */
import type { ClusterStatus, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import type { CallStatus, MessageKind } from '#simulator/playground/index.js';
import type { Part } from '#simulator/scenarios/index.js';
import type { Arrow, NodeValues } from '#dashboard/src/sources/messages.js';
import { NO_NODE } from '#dashboard/src/sources/source.js';
import { nodeName } from '#dashboard/src/state/store.js';
import { formatNumber, t, type Text } from '#dashboard/src/texts/translations.js';
import { displayRole, flightClass, roleLook, type RoleLook } from '../../labels.js';

const ENTRIES_MAX = 2;

export interface Row {
  /** The name by which a lesson marks the row. It is also its CSS class. */
  readonly kind: string;
  readonly text: string;
  readonly tone?: 'good' | 'warning' | 'bad';
  /** The share of a timer that is left, from 0 to 1. */
  readonly fraction?: number;
  readonly entries?: readonly { readonly text: string; readonly isCommitted: boolean }[];
}

export interface Box {
  readonly name: string;
  /** `client`, `proxy`, `node`, or the role of a node. */
  readonly kind: string;
  /** Absent if the box shows no role. */
  readonly look?: RoleLook;
  readonly rows: readonly Row[];
}

/** The captions write the names of nodes with a capital letter. */
const properName = (node: number): string =>
  nodeName(node).replace(/^./, (first) => first.toUpperCase());

export function describeNode(
  member: MemberStatus,
  values: NodeValues,
  parts: readonly Part[],
): Box {
  const { name, state, status } = member;
  const rows: Row[] = [{ kind: 'name', text: name }];
  if (state === 'down')
    return {
      name,
      kind: 'down',
      look: roleLook(member),
      rows: [...rows, { kind: 'role', text: t('down'), tone: 'bad' }],
    };
  // A node that is starting still has the status from before its crash.
  if (status === undefined || member.seenMsAgo > 0) return { name, kind: 'node', rows };
  const role = displayRole(member);
  if (parts.includes('roles')) rows.push({ kind: 'role', text: t(role) });
  if (parts.includes('terms'))
    rows.push({ kind: 'term', text: t('term {term}', { term: status.term }) });
  if (parts.includes('values'))
    rows.push({ kind: 'value', text: (values[name] ?? []).join(', ') || t('no data') });
  if (parts.includes('votes')) {
    const text =
      status.votedFor === NO_NODE
        ? t('no vote yet')
        : t('voted for {name}', { name: properName(status.votedFor) });
    rows.push({ kind: 'vote', text });
  }
  const timer = status.timers.find((each) => each.name === 'election');
  if (
    parts.includes('timers') &&
    timer !== undefined &&
    (role === 'follower' || role === 'candidate')
  ) {
    const seconds = formatNumber(Math.round(timer.leftMs / 100) / 10);
    rows.push({
      kind: 'timer',
      text: t('timer: {seconds} s', { seconds }),
      fraction: Math.min(1, timer.leftMs / timer.spanMs),
    });
  }
  if (parts.includes('logs')) {
    const entries = status.log.flatMap(({ key, value, index }) =>
      key === undefined || value === undefined
        ? []
        : [{ text: `${key}=${value}`, isCommitted: index <= status.commitIndex }],
    );
    rows.push({ kind: 'entry', text: 'log', entries: entries.slice(-ENTRIES_MAX) });
  }
  if (!parts.includes('roles')) return { name, kind: 'node', rows };
  return { name, kind: role, look: roleLook(member), rows };
}

export function describeProxy(
  { proxies: [proxy], members }: ClusterStatus,
  parts: readonly Part[],
): Box {
  const rows: Row[] = [{ kind: 'name', text: 'proxy' }];
  if (parts.includes('leader') && proxy !== undefined && proxy.leader !== NO_NODE)
    rows.push({ kind: 'leader', text: `${t('leader')}: ${properName(proxy.leader)}` });
  for (const { node } of parts.includes('health') ? members : []) {
    const isHealthy = proxy?.routes.find((route) => route.node === node)?.health === 'healthy';
    rows.push({
      kind: 'health',
      text: t(isHealthy ? '{name}: healthy' : '{name}: unreachable', { name: properName(node) }),
      tone: isHealthy ? 'good' : 'bad',
    });
  }
  if (parts.includes('queue'))
    rows.push({ kind: 'queue', text: t('in the queue: {count}', { count: proxy?.queued ?? 0 }) });
  return { name: 'proxy', kind: 'proxy', rows };
}

export function describeClient(call: CallStatus | undefined): Box {
  const rows: Row[] = [{ kind: 'name', text: t('client') }];
  if (call !== undefined)
    rows.push(
      { kind: 'request', text: describeRequest(call) },
      { kind: 'result', ...describeResult(call) },
    );
  return { name: 'client', kind: 'client', rows };
}

function describeRequest({ action }: CallStatus): string {
  if ('value' in action) return t('write {pair}', { pair: `${action.key}=${action.value}` });
  return action.type === 'get'
    ? t('read {key}', { key: action.key })
    : `${t('delete')} ${action.key}`;
}

function describeResult({ outcome, action, value }: CallStatus): Omit<Row, 'kind'> {
  if (outcome === 'pending') return { text: t('waiting …'), tone: 'warning' };
  if (outcome !== 'ok') return { text: t('gave up'), tone: 'bad' };
  if (action.type !== 'get') return { text: 'OK', tone: 'good' };
  return value === null
    ? { text: t('not found'), tone: 'warning' }
    : { text: `${action.key}=${value}`, tone: 'good' };
}

const MESSAGE_LABELS: Readonly<Record<Exclude<MessageKind, 'request' | 'answer'>, Text>> = {
  report: 'report',
  'pre-vote-request': 'election?',
  'pre-vote': 'yes',
  'vote-request': 'vote for me',
  vote: 'my vote',
  heartbeat: 'heartbeat',
  copy: 'a copy',
  stored: 'I have it',
  commit: 'committed',
  'read-check': 'check',
  'read-checked': 'checked',
};

/** An arrow has the colour of its message in the dashboard. */
export const arrowClass = (kind: MessageKind): string =>
  flightClass(['copy', 'stored', 'commit'].includes(kind) ? 'append' : kind);

export function labelArrow({ kind, call }: Arrow): string {
  if (kind !== 'request' && kind !== 'answer') return t(MESSAGE_LABELS[kind]);
  if (call === undefined) return t('message');
  return kind === 'request' ? describeRequest(call) : describeResult(call).text;
}
