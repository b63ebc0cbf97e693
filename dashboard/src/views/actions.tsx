/** Actions on the keys and on the selected node. */
import type { MemberStatus } from '../../../proto/generated/relevo/v1/status.js';
import {
  describeFailure,
  type Action,
  type CallStatus,
} from '../../../simulator/playground/index.js';
import { useRef, useState } from 'preact/hooks';
import type { ActionAnswer } from '../sources/source.js';
import {
  applyAction,
  calls,
  frame,
  isPresenting,
  kind,
  nameOf,
  say,
  selected,
  source,
} from '../state/store.js';
import { Conditions } from './conditions.js';
import { standingOf } from './labels.js';
import { t, translate, type Text } from './translations.js';

export function Actions() {
  const readOnly = source.value?.readOnly ?? null;
  const member = frame.value?.status.members.find(({ node }) => node === selected.value);
  return (
    <section class="actions" aria-label={t('actions')}>
      <h2>
        {member === undefined
          ? t('Requests through the proxy')
          : t('Requests to {name}', { name: member.name })}
      </h2>
      {readOnly !== null && <p class="note">{readOnly}</p>}
      <fieldset disabled={readOnly !== null}>
        <KeyForm via={member?.node ?? 'proxy'} />
        {member === undefined ? readOnly === null && <Hint /> : <NodeActions member={member} />}
        <ClusterActions member={member} />
        {!isPresenting.value && <Conditions />}
      </fieldset>
      <Calls />
    </section>
  );
}

function Hint() {
  return (
    <p class="note">
      {t('To stop, pause or isolate a node, select it: click it, or press 1 to 7.')}
    </p>
  );
}

function KeyForm({ via }: { via: 'proxy' | number }) {
  const [key, setKey] = useState('x');
  const [value, setValue] = useState('1');
  const [answer, setAnswer] = useState('');
  const newest = useRef(0);
  // Without a session: opening one would be the first entry, and an isolated leader cannot commit it.
  const once = via !== 'proxy';
  const run = async (what: Action): Promise<void> => {
    newest.current += 1;
    const asked = newest.current;
    setAnswer(t('waiting …'));
    const text = answerText(what, await applyAction(what));
    if (asked === newest.current) setAnswer(text);
  };
  return (
    <form
      class="key-form"
      onSubmit={(event) => {
        event.preventDefault();
        void run({ type: 'set', key, value, via, once });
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
          onClick={() => void run({ type, key, via, ...(type === 'delete' && { once }) })}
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
function answerText(
  { type }: Action,
  { ok, reason = 'not done', revision, servedBy = '', ...rest }: ActionAnswer,
): string {
  if (!ok) return reason;
  if (revision === undefined) return '';
  return t('{result} by {node}', {
    result: resultText(type, { value: null, succeeded: null, ...rest, revision }),
    node: servedBy,
  });
}

function resultText(type: Action['type'], { value, revision, succeeded }: Result): string {
  if (type === 'get') return value ?? t('no such key');
  if (succeeded !== false) return t('revision {revision}', { revision: String(revision) });
  return type === 'delete' ? t('no such key') : t('not written: the key has another value');
}

type Button = readonly [label: Text, action: Action, title?: Text];

function NodeActions({ member }: { member: MemberStatus }) {
  const { node } = member;
  const isPlayground = kind.value === 'playground';
  const standing = standingOf(member);
  const isDown = standing === 'down';
  const isPaused = standing === 'paused';
  const buttons: readonly Button[] = isDown
    ? [
        ['start', { type: 'start', node }, 's'],
        ...(isPlayground ? ([['wipe disk', { type: 'wipe', node }]] as const) : []),
      ]
    : [
        [
          'stop',
          { type: 'stop', node },
          'r: stop cleanly; a leader transfers the leadership first',
        ],
        ['kill', { type: 'kill', node }, 'k: end it immediately, like a crash'],
        ...(isPlayground ? ([['cut power', { type: 'lose-power', node }]] as const) : []),
        isPaused ? ['resume', { type: 'resume', node }] : ['pause', { type: 'pause', node }],
        [
          'time out',
          { type: 'expire', node, timer: 'election' },
          't: let its election timer expire now',
        ],
        ['make leader', { type: 'transfer', to: node }, 'transfer the leadership to this node'],
        ['isolate', { type: 'isolate', node }, 'x: cut all links between this node and the others'],
      ];
  return (
    <>
      <Buttons buttons={buttons} />
      {!isDown && <DiskActions node={node} />}
    </>
  );
}

function DiskActions({ node }: { node: number }) {
  return (
    <p class="row">
      <span>{t('disk:')}</span>
      <Buttons
        buttons={[
          ['stalls', { type: 'disk', node, how: 'stalls' }],
          ['is full', { type: 'disk', node, how: 'full' }],
          ['fails', { type: 'disk', node, how: 'fails' }],
          ['works', { type: 'disk', node, how: 'works' }],
        ]}
      />
    </p>
  );
}

function ClusterActions({ member }: { member: MemberStatus | undefined }) {
  const align = [
    'align timers',
    { type: 'align-timers' },
    'a: let all election timers expire at the same time, which can cause a split vote',
  ] as const;
  return (
    <Buttons
      buttons={[
        ['add node', { type: 'add-node' }],
        ...(member === undefined
          ? []
          : ([['remove {name}', { type: 'remove-node', node: member.node }]] as const)),
        ...(kind.value === 'playground' ? [align] : []),
      ]}
    />
  );
}

function Buttons({ buttons }: { buttons: readonly Button[] }) {
  return (
    <span class="buttons">
      {buttons.map(([label, what, title]) => (
        <button
          key={label}
          type="button"
          title={title && t(title)}
          onClick={() => void confirmed(what)}
        >
          {t(label, { name: nameOf(selected.value) })}
        </button>
      ))}
    </span>
  );
}

const ENDS: ReadonlySet<Action['type']> = new Set([
  'kill',
  'stop',
  'lose-power',
  'pause',
  'isolate',
  'wipe',
]);

/** Asks the user first if the action makes a running cluster lose its quorum. */
export async function confirmed(what: Action): Promise<void> {
  const changesLive = kind.value === 'live' && source.value?.readOnly === null;
  if (changesLive && ENDS.has(what.type) && 'node' in what && losesQuorum(what.node)) {
    const question = t('Without {name} there is no majority, so writes stop. Continue?', {
      name: nameOf(what.node),
    });
    if (!window.confirm(question)) {
      say(t('cancelled'));
      return;
    }
  }
  await applyAction(what);
}

function losesQuorum(node: number): boolean {
  const members = frame.value?.status.members ?? [];
  const voters = members.find(({ status }) => status !== undefined)?.status?.voters ?? [];
  const left = members.filter(
    (each) => each.state === 'up' && each.node !== node && voters.includes(each.node),
  );
  return left.length <= voters.length / 2;
}

/** The latest requests in the playground, newest first. */
function Calls() {
  const all = calls.value.slice(-6).reverse();
  if (kind.value !== 'playground' || all.length === 0) return null;
  return (
    <ul class="calls" aria-label={t('requests')}>
      {all.map((call) => (
        <li key={call.call} class={call.outcome}>
          <code>{`${t(call.action.type === 'cas' ? 'set' : call.action.type)} ${call.action.key}${'value' in call.action ? ` ${call.action.value}` : ''}`}</code>
          <span>{outcomeText(call)}</span>
        </li>
      ))}
    </ul>
  );
}

function outcomeText(call: CallStatus): string {
  if (call.outcome === 'pending') return t('waiting …');
  const failure = describeFailure(call);
  if (failure !== null) return translate(failure);
  return t('{result} by {node}', {
    result: resultText(call.action.type, call),
    node: nameOf(call.servedBy),
  });
}
