/**
 * The form in which the user sets, gets and deletes a key, and the switch for steady traffic. Requests go through the
 * proxy. The user can send them to the selected node instead, to see what a follower or an isolated leader does.
 */
import { useRef, useState } from 'preact/hooks';
import type { MemberStatus } from '#proto/generated/relevo/v1/status.js';
import { describeFailure, type CallStatus } from '#simulator/playground/index.js';
import { fromText } from '../../data/bytes.js';
import { NO_LEASE, singleKey } from '../../data/key-store.js';
import { NO_NODE, type Source } from '../../sources/source.js';
import { applyAction } from '../../state/commands.js';
import { live, typedPairs, writer } from '../../state/data.js';
import {
  calls,
  cursor,
  isDisconnected,
  source,
  showToast,
  isDetailed,
  isTrafficOn,
  sourceKind,
  nodeName,
} from '../../state/store.js';
import { TRAFFIC_PREFIX, trafficCounts } from '../../state/traffic.js';
import { keptForViewer } from '../../state/viewer.js';
import { t, translate } from '../../texts/translations.js';
import { DeleteTypedKey, findDoubt, SetTypedKey, type Doubt } from '../data/deletion.js';
import { tellAnswer, type Sentence } from './sentences.js';

type Request = CallStatus['action'];

const typedKey = keptForViewer('x');
const typedValue = keptForViewer('1');

/** `member` is the selected node. */
export function KeyForm({ member }: { member: MemberStatus | undefined }) {
  const [key, value] = [typedKey.value, typedValue.value];
  const [told, setTold] = useState<{ by: Source | null; sentence: Sentence | null } | null>(null);
  const by = source.value;
  const setAnswer = (sentence: Sentence | null): void => setTold({ by, sentence });
  const answer = told?.by === by && cursor.value === null ? told.sentence : null;
  const [directNode, setDirectNode] = useState(NO_NODE);
  const via = member?.node === directNode ? directNode : 'proxy';
  // The playground answers later, in its list of calls.
  const call = calls.value.findLast(
    ({ action, sentMs }) =>
      sentMs <= shownMs() && (!action.key.startsWith(TRAFFIC_PREFIX) || action.key === key),
  );
  const shown = answer ?? (call && describeOutcome(call));
  const lastRequestNumber = useRef(0);
  // `once` skips the client session, whose opening needs a log entry that an isolated leader could not commit.
  const once = via !== 'proxy';
  const send = async (action: Request): Promise<void> => {
    lastRequestNumber.current += 1;
    const requestNumber = lastRequestNumber.current;
    setAnswer(waiting());
    const result = await applyAction(action);
    if (action.type === 'set' && result.revision !== undefined)
      void reportRemovedTimeLimit(action.key, result.revision);
    if (requestNumber !== lastRequestNumber.current) return;
    // In the playground, nobody has answered yet: the result comes later, with its call.
    setAnswer(result.ok && result.servedBy === undefined ? null : tellAnswer(action, result));
  };
  const [question, setQuestion] = useState<{ doubt: Doubt; action: Request } | null>(null);
  // No later write may overtake one that waits for its check.
  const [isChecking, setIsChecking] = useState(false);
  const isDisabled = key === '' || isChecking;
  const etcd = writer.value;
  const sendOrAsk = async (action: Request): Promise<void> => {
    if (action.type === 'get' || etcd === null || isDisconnected.value) return send(action);
    setAnswer(waiting());
    setIsChecking(true);
    const doubt = await findDoubt(etcd, fromText(action.key));
    setIsChecking(false);
    if (source.value !== by) return;
    if (doubt === null) return send(action);
    setAnswer(null);
    setQuestion({ doubt, action });
  };
  const close = (): void => setQuestion(null);
  const confirm = (): void => {
    close();
    if (question !== null) void send(question.action);
  };
  return (
    <form
      class="key-form"
      onSubmit={(event) => {
        event.preventDefault();
        typedPairs.add(`${key}=${value}`);
        void sendOrAsk({ type: 'set', key, value, via, once });
      }}
    >
      <label>
        <span>{t('key')}</span>
        <input
          value={key}
          onInput={(event) => (typedKey.value = event.currentTarget.value)}
          id="key"
        />
      </label>
      <label>
        <span>{t('value')}</span>
        <input
          value={value}
          onInput={(event) => (typedValue.value = event.currentTarget.value)}
          id="value"
        />
      </label>
      <button type="submit" class="accent" disabled={isDisabled}>
        {t('set')}
      </button>
      {(isDetailed.value ? (['get', 'delete'] as const) : (['get'] as const)).map((type) => (
        <button
          key={type}
          type="button"
          disabled={isDisabled}
          onClick={() => void sendOrAsk({ type, key, via, ...(type === 'delete' && { once }) })}
        >
          {t(type)}
        </button>
      ))}
      {member && (
        <label class="direct">
          <input
            type="checkbox"
            checked={once}
            onChange={() => setDirectNode(once ? NO_NODE : member.node)}
          />
          {t('send directly to {name}, without the proxy', { name: member.name })}
        </label>
      )}
      <output class={shown?.tone}>{shown?.text}</output>
      {question?.action.type === 'set' && (
        <SetTypedKey doubt={question.doubt} onSet={confirm} onClose={close} />
      )}
      {question?.action.type === 'delete' && etcd && (
        <DeleteTypedKey etcd={etcd} doubt={question.doubt} onDelete={confirm} onClose={close} />
      )}
    </form>
  );
}

/** A plain put makes a key permanent. This checks afterwards, because a read would delay the put during a failover. */
async function reportRemovedTimeLimit(key: string, revision: number): Promise<void> {
  const query = { ...singleKey(fromText(key)), limit: 1, revision: revision - 1 };
  const before = await live.value?.store.range({ ...query, withLease: true }).catch(() => null);
  const lease = before?.pairs[0]?.lease ?? NO_LEASE;
  if (lease !== NO_LEASE) showToast(t('{key} had a time limit, and now never expires', { key }));
}

const shownMs = (): number => cursor.value ?? Infinity;
const waiting = (): Sentence => ({ tone: '', text: t('waiting …') });

function describeOutcome(call: CallStatus): Sentence {
  if (call.outcome === 'pending' || (call.doneMs ?? 0) > shownMs()) return waiting();
  const failure = describeFailure(call);
  if (failure !== null) return { tone: 'bad', text: translate(failure) };
  const { action, value, succeeded, servedBy } = call;
  return tellAnswer(action, {
    ok: true,
    value,
    succeeded: succeeded !== false,
    servedBy: nodeName(servedBy),
  });
}

export function TrafficSwitch() {
  const toggle = (): void => {
    isTrafficOn.value = !isTrafficOn.value;
  };
  const counts = trafficCounts.value;
  return (
    <div class="traffic">
      <label title={t('writes and reads the keys demo/0 to demo/9')}>
        <input type="checkbox" role="switch" checked={isTrafficOn.value} onChange={toggle} />
        {t('Steady traffic')}
      </label>
      {isTrafficOn.value && sourceKind.value === 'live' && (
        <span class={counts.failed === 0 ? 'good' : 'bad'}>
          {t('{answered} answered, {failed} failed', counts)}
        </span>
      )}
      {isTrafficOn.value && isDisconnected.value && (
        <small>{t('This traffic needs the proxy, like a client of etcd.')}</small>
      )}
    </div>
  );
}
