/**
 * The controls of the Cluster view, with which the user sends requests, stops nodes, injects faults and changes the
 * members. A control appears only where it works: some need a cluster of `npm start`, and some the playground.
 */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ClusterStatus, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import type { Action } from '#simulator/playground/index.js';
import { applyAction } from '../../state/commands.js';
import { findLeader } from '../../state/consistent-view.js';
import { controlsNodes, sourceKind, readOnlyReason, selectedNode } from '../../state/store.js';
import { t, type Text } from '../../texts/translations.js';
import { displayRole } from '../labels.js';
import { Dialog } from '../widgets/dialog.js';
import { Conditions } from './conditions.js';
import { KeyForm, TrafficSwitch } from './requests.js';

export function Actions({ status }: { status: ClusterStatus }) {
  if (readOnlyReason.value !== null) return <p class="notice">{readOnlyReason.value}</p>;
  const member = status.members.find(({ node }) => node === selectedNode.value);
  return (
    <section class="actions" aria-label={t('actions')}>
      {controlsNodes.value && <LeaderButtons status={status} />}
      <div class="card">
        <KeyForm member={member} />
        <TrafficSwitch />
      </div>
      {member && <NodeActions member={member} status={status} />}
    </section>
  );
}

function LeaderButtons({ status }: { status: ClusterStatus }) {
  const leader = findLeader(status);
  return (
    <div class="main-buttons">
      <button
        type="button"
        class="danger"
        disabled={leader === undefined}
        onClick={() => leader && void applyAction({ type: 'kill', node: leader.node })}
      >
        {t('Kill the leader')}
      </button>
      {status.members
        .filter(({ state }) => state === 'down')
        .map(({ node, name }) => (
          <button
            key={node}
            type="button"
            onClick={() => void applyAction({ type: 'start', node })}
          >
            {t('Start {name} again', { name })}
          </button>
        ))}
    </div>
  );
}

/** `title` is the tooltip. It begins with the keyboard shortcut, if there is one. */
type ButtonSpec = readonly [label: Text, action: Action, title?: Text];

interface MemberProps {
  readonly member: MemberStatus;
  readonly status: ClusterStatus;
}

function NodeActions({ member, status }: MemberProps) {
  const { node } = member;
  const isPlayground = sourceKind.value === 'playground';
  const role = displayRole(member);
  const isDown = role === 'down';
  const isPaused = role === 'paused';
  const transfer: ButtonSpec = [
    'make leader',
    { type: 'transfer', to: node },
    'transfer the leadership to this node',
  ];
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
        transfer,
        ['isolate', { type: 'isolate', node }, 'x: cut all links between this node and the others'],
      ];
  return (
    <div class="card">
      <h3>{member.name}</h3>
      <Buttons buttons={controlsNodes.value ? buttons : [transfer]}>
        {controlsNodes.value && <RemoveButton key={node} member={member} status={status} />}
      </Buttons>
      {controlsNodes.value && !isDown && <DiskActions node={node} />}
    </div>
  );
}

/** Unlike a fault, a removal cannot be taken back. So this asks first. */
function RemoveButton({ member: { node, name }, status }: MemberProps) {
  const [isAsking, setIsAsking] = useState(false);
  const close = (): void => setIsAsking(false);
  const remove = (): void => {
    close();
    void applyAction({ type: 'remove-node', node });
  };
  const all = status.members.filter(
    (each) => each.node !== node && each.status?.role !== 'learner',
  ).length;
  return (
    <>
      <button type="button" onClick={() => setIsAsking(true)}>
        {t('remove {name}', { name })}
      </button>
      {isAsking && (
        <Dialog title={t('Remove {name} from the cluster?', { name })} onClose={close}>
          <p>
            {t('{name} stops, and can never join again. You can only add a new node.', { name })}
          </p>
          <p>
            {t('Each write then needs {majority} of {all} nodes.', {
              majority: Math.floor(all / 2) + 1,
              all,
            })}
          </p>
          <p class="buttons">
            <button type="button" onClick={close}>
              {t('cancel')}
            </button>
            <button type="button" class="danger" onClick={remove}>
              {t('remove for good')}
            </button>
          </p>
        </Dialog>
      )}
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

export function ClusterActions() {
  if (!controlsNodes.value) return null;
  const align = [
    'align timers',
    { type: 'align-timers' },
    'a: let all election timers expire at the same time, which can cause a split vote',
  ] as const;
  return (
    <div class="actions">
      <p class="note">
        {t('To stop, pause or isolate a node, select it: click it, or press 1 to 7.')}
      </p>
      <Buttons
        buttons={[
          ['add node', { type: 'add-node' }],
          ...(sourceKind.value === 'playground' ? [align] : []),
        ]}
      />
      <Conditions />
    </div>
  );
}

function Buttons({
  buttons,
  children,
}: {
  buttons: readonly ButtonSpec[];
  children?: ComponentChildren;
}) {
  return (
    <span class="buttons">
      {buttons.map(([label, action, title]) => (
        <button
          key={label}
          type="button"
          title={title && t(title)}
          onClick={() => void applyAction(action)}
        >
          {t(label)}
        </button>
      ))}
      {children}
    </span>
  );
}
