/**
 * The panel of the Cluster view in which the user sends requests, stops nodes, injects faults and changes the members.
 * Actions that real processes cannot do appear only in the playground (the simulated cluster).
 */
import type { MemberStatus } from '../../../../proto/generated/relevo/v1/status.js';
import type { Action } from '../../../../simulator/playground/index.js';
import { applyAction } from '../../state/commands.js';
import {
  frame,
  isPresenting,
  sourceKind,
  nodeName,
  selectedNode,
  showToast,
  source,
} from '../../state/store.js';
import { t, type Text } from '../../texts/translations.js';
import { displayRole } from '../labels.js';
import { Conditions } from './conditions.js';
import { Calls, KeyForm } from './requests.js';

export function Actions() {
  const readOnlyReason = source.value?.readOnlyReason ?? null;
  const member = frame.value?.status.members.find(({ node }) => node === selectedNode.value);
  return (
    <section class="actions" aria-label={t('actions')}>
      <h2>
        {member === undefined
          ? t('Requests through the proxy')
          : t('Requests to {name}', { name: member.name })}
      </h2>
      {readOnlyReason !== null && <p class="note">{readOnlyReason}</p>}
      <fieldset disabled={readOnlyReason !== null}>
        <KeyForm via={member?.node ?? 'proxy'} />
        {member === undefined ? (
          readOnlyReason === null && <Hint />
        ) : (
          <NodeActions member={member} />
        )}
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

/** `title` is the tooltip. It begins with the keyboard shortcut, if there is one. */
type ButtonSpec = readonly [label: Text, action: Action, title?: Text];

function NodeActions({ member }: { member: MemberStatus }) {
  const { node } = member;
  const isPlayground = sourceKind.value === 'playground';
  const role = displayRole(member);
  const isDown = role === 'down';
  const isPaused = role === 'paused';
  const buttons: readonly ButtonSpec[] = isDown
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
        ...(sourceKind.value === 'playground' ? [align] : []),
      ]}
    />
  );
}

function Buttons({ buttons }: { buttons: readonly ButtonSpec[] }) {
  return (
    <span class="buttons">
      {buttons.map(([label, action, title]) => (
        <button
          key={label}
          type="button"
          title={title && t(title)}
          onClick={() => void confirmAndApply(action)}
        >
          {t(label, { name: nodeName(selectedNode.value) })}
        </button>
      ))}
    </span>
  );
}

const NODE_DISABLING_ACTIONS: ReadonlySet<Action['type']> = new Set([
  'kill',
  'stop',
  'lose-power',
  'pause',
  'isolate',
  'wipe',
]);

/** Asks the user first if the action makes a running cluster lose its quorum. */
export async function confirmAndApply(action: Action): Promise<void> {
  const affectsRealCluster = sourceKind.value === 'live' && source.value?.readOnlyReason === null;
  if (
    affectsRealCluster &&
    NODE_DISABLING_ACTIONS.has(action.type) &&
    'node' in action &&
    losesQuorumWithout(action.node)
  ) {
    const question = t('Without {name} there is no majority, so writes stop. Continue?', {
      name: nodeName(action.node),
    });
    if (!window.confirm(question)) {
      showToast(t('cancelled'));
      return;
    }
  }
  await applyAction(action);
}

function losesQuorumWithout(node: number): boolean {
  const members = frame.value?.status.members ?? [];
  const voters = members.find(({ status }) => status !== undefined)?.status?.voters ?? [];
  const remaining = members.filter(
    (each) => each.state === 'up' && each.node !== node && voters.includes(each.node),
  );
  return remaining.length <= voters.length / 2;
}
