/**
 * The form in which the user sets, gets and deletes a key, and the list of the playground's latest requests. A request
 * goes to the selected node, so that the user can see what a follower or an isolated leader does with it.
 */
import { useRef, useState } from 'preact/hooks';
import {
  describeFailure,
  type Action,
  type CallStatus,
} from '../../../../simulator/playground/index.js';
import type { ActionAnswer } from '../../sources/source.js';
import { applyAction } from '../../state/commands.js';
import { calls, sourceKind, nodeName } from '../../state/store.js';
import { t, translate } from '../../texts/translations.js';

const CALLS_LISTED = 6;

export function KeyForm({ via }: { via: 'proxy' | number }) {
  const [key, setKey] = useState('x');
  const [value, setValue] = useState('1');
  const [answer, setAnswer] = useState('');
  const lastRequestNumber = useRef(0);
  // `once` skips the client session, whose opening needs a log entry that an isolated leader could not commit.
  const once = via !== 'proxy';
  const send = async (action: Action): Promise<void> => {
    lastRequestNumber.current += 1;
    const requestNumber = lastRequestNumber.current;
    setAnswer(t('waiting …'));
    const text = describeAnswer(action, await applyAction(action));
    if (requestNumber === lastRequestNumber.current) setAnswer(text);
  };
  return (
    <form
      class="key-form"
      onSubmit={(event) => {
        event.preventDefault();
        void send({ type: 'set', key, value, via, once });
      }}
    >
      <label>
        <span class="unseen">{t('key')}</span>
        <input
          value={key}
          onInput={(event) => setKey(event.currentTarget.value)}
          placeholder={t('key')}
          id="key"
        />
      </label>
      <label>
        <span class="unseen">{t('value')}</span>
        <input
          value={value}
          onInput={(event) => setValue(event.currentTarget.value)}
          placeholder={t('value')}
          id="value"
        />
      </label>
      <button type="submit" class="accent" disabled={key === ''}>
        {t('set')}
      </button>
      {(['get', 'delete'] as const).map((type) => (
        <button
          key={type}
          type="button"
          disabled={key === ''}
          onClick={() => void send({ type, key, via, ...(type === 'delete' && { once }) })}
        >
          {t(type)}
        </button>
      ))}
      <output>{answer}</output>
    </form>
  );
}

type Result = Pick<CallStatus, 'value' | 'revision' | 'succeeded'>;

/** In the playground, the answer has no revision: the result appears in the list of requests. */
function describeAnswer(
  { type }: Action,
  { ok, reason = 'not done', revision, servedBy = '', ...rest }: ActionAnswer,
): string {
  if (!ok) return reason;
  if (revision === undefined) return '';
  return t('{result} by {node}', {
    result: describeResult(type, { value: null, succeeded: null, ...rest, revision }),
    node: servedBy,
  });
}

function describeResult(type: Action['type'], { value, revision, succeeded }: Result): string {
  if (type === 'get') return value ?? t('no such key');
  if (succeeded !== false) return t('revision {revision}', { revision: String(revision) });
  return type === 'delete' ? t('no such key') : t('not written: the key has another value');
}

export function Calls() {
  const latest = calls.value.slice(-CALLS_LISTED).reverse();
  if (sourceKind.value !== 'playground' || latest.length === 0) return null;
  return (
    <ul class="calls" aria-label={t('requests')}>
      {latest.map((call) => (
        <li key={call.call} class={call.outcome}>
          <code>{describeRequest(call)}</code>
          <span>{describeOutcome(call)}</span>
        </li>
      ))}
    </ul>
  );
}

function describeRequest({ action }: CallStatus): string {
  if ('value' in action) return `${t('set')} ${action.key} ${action.value}`;
  return `${t(action.type)} ${action.key}`;
}

function describeOutcome(call: CallStatus): string {
  if (call.outcome === 'pending') return t('waiting …');
  const failure = describeFailure(call);
  if (failure !== null) return translate(failure);
  return t('{result} by {node}', {
    result: describeResult(call.action.type, call),
    node: nodeName(call.servedBy),
  });
}
