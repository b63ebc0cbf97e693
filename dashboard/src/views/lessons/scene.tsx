/** The picture of a lesson: the nodes, their logs, and what the client got in this step. */
import { phrase } from '#core/events/phrase.js';
import type { ClusterStatus, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import type { CallStatus } from '#simulator/playground/index.js';
import type { Part } from '#simulator/scenarios/index.js';
import type { LessonStep } from '../../sources/messages.js';
import { NO_NODE } from '../../sources/source.js';
import { calls, nodeName } from '../../state/store.js';
import { t, translate } from '../../texts/translations.js';
import { ADAPTIVE } from '../cluster/overview.js';
import { lessonLayout } from '../cluster/ring/geometry.js';
import { Drawing } from '../cluster/ring/ring.js';
import type { Sentence } from '../cluster/sentences.js';
import { formatMs } from '../formats.js';
import { displayRole } from '../labels.js';
import { useSize } from '../widgets/hooks.js';
import { LessonLogs } from './lesson-logs.js';

const CALLS_MAX = 3;

type Props = { status: ClusterStatus; step: LessonStep };

export function Scene({ status, step }: Props) {
  const draws = (part: Part): boolean => step.picture.parts.includes(part);
  const [stage, width, height] = useSize<HTMLDivElement>();
  const { members, broken } = status;
  const layout = lessonLayout(members, draws('proxy'), height / (width || 1));
  const isDrawn = (node: number, name: string): boolean =>
    layout.positions.has(node) || (draws('proxy') && name.startsWith('proxy'));
  // An overdue message waits at a cut link, and would look as if it had passed.
  const flights = status.flights.filter(
    ({ from, fromName, to, toName, dueMs }) =>
      dueMs >= status.atMs && isDrawn(from, fromName) && isDrawn(to, toName),
  );
  // During a pre-vote, the stored votes are still those of the previous election.
  const showsVotes =
    draws('votes') && !members.some((member) => displayRole(member) === 'pre-candidate');
  const stepCalls = calls.value.filter(({ doneMs }) => (doneMs ?? Infinity) > step.began.atMs);
  return (
    <div class={['scene', ...step.picture.parts.map((part) => `with-${part}`)].join(' ')}>
      <div class="stage" ref={stage}>
        <Drawing
          status={{ ...status, flights, proxies: draws('proxy') ? status.proxies : [] }}
          layout={layout}
          noteOf={(member) => describeNode(member, showsVotes, draws('timers'))}
        />
        {broken && step.showsViolation && (
          <p
            class="notice bad"
            role="alert"
            title={translate(phrase('violated', { Violation: broken }))}
          >
            {t('Safety is violated')}
          </p>
        )}
      </div>
      {draws('logs') && (
        <div class="records">
          <LessonLogs members={members} showsNoOps={draws('no-ops')} />
          <ul class="client">
            {stepCalls.length > 0 && <li>{t('client')}</li>}
            {stepCalls.slice(-CALLS_MAX).map((call) => (
              <Call key={call.call} call={call} showsRevision={draws('revisions')} />
            ))}
          </ul>
        </div>
      )}
    </div>
  );
}

function describeNode(
  { node, state, status }: MemberStatus,
  showsVotes: boolean,
  showsTimers: boolean,
): string {
  if (state !== 'up' || status === undefined) return '';
  const { votedFor, timeout, role, timers } = status;
  if (role === 'pre-candidate') return t('could I win?');
  if (timeout?.fixedMsMin === ADAPTIVE && role === 'follower')
    return `${t('Timeout')} ${formatMs(timeout.ms)}`;
  if (showsVotes && votedFor === node) return t('voted for itself');
  if (showsVotes && votedFor !== NO_NODE)
    return t('voted for {name}', { name: nodeName(votedFor) });
  return showsTimers && timers.some(({ name }) => name === 'election') ? t('ring: its timer') : '';
}

function Call({ call, showsRevision }: { call: CallStatus; showsRevision: boolean }) {
  const { action } = call;
  const { tone, text } = describeAnswer(call, showsRevision);
  return (
    <li class={`card ${tone}`}>
      {t(action.type === 'cas' ? 'set' : action.type)}{' '}
      {'value' in action ? `${action.key}=${action.value}` : action.key}
      <b>{text}</b>
    </li>
  );
}

function describeAnswer(call: CallStatus, showsRevision: boolean): Sentence {
  const { outcome, action, value, revision, servedBy } = call;
  if (outcome === 'pending') return { tone: 'warning', text: t('waiting …') };
  // Such a write may still be committed later.
  if (outcome === 'unknown') return { tone: 'warning', text: t('result unknown') };
  if (outcome !== 'ok') return { tone: 'bad', text: t('error') };
  const written = showsRevision ? t('revision {revision}', { revision }) : 'OK';
  const answer = action.type === 'get' ? (value ?? t('missing')) : written;
  return {
    tone: '',
    text: `${nodeName(typeof action.via === 'number' ? action.via : servedBy)}: ${answer}`,
  };
}
