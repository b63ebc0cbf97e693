/** Shows active faults with a button that ends them, errors of the source, and the last message. */
import type { ClusterStatus } from '../../../proto/generated/relevo/v1/status.js';
import { describeCuts, named } from '../../../simulator/playground/index.js';
import {
  act,
  cursor,
  frame,
  isLost,
  kind,
  names,
  said,
  silentMs,
  source,
  trouble,
} from '../state/store.js';
import { msText } from './labels.js';
import { translated } from './translations.js';

export function Banner() {
  const faults = faultsOf(frame.value?.status);
  return (
    <div class="banners">
      {trouble.value !== null && (
        <p class="banner trouble" role="alert">
          {trouble.value}
        </p>
      )}
      <Differences />
      {faults.length > 0 && (
        <p class="banner faults" role="status">
          <b>{translated('faults are active')}</b>
          <span>{faults.map((fault) => named(fault, names.value)).join(' · ')}</span>
          {source.value?.readOnly === null && (
            <button type="button" onClick={() => void act({ type: 'heal' })}>
              {translated('remove all faults')}
            </button>
          )}
        </p>
      )}
      <p class="said" aria-live="polite">
        {said.value === null ? '' : named(said.value, names.value)}
      </p>
    </div>
  );
}

/** The alarm of a running cluster whose nodes have different data. */
function Differences() {
  const status = frame.value?.status;
  if (status?.health?.statesDiffer !== true) return null;
  const problems = status.members.filter(({ problem }) => problem !== '');
  return (
    <p class="banner trouble" role="alert">
      <b>The data differs between nodes.</b>
      <span>{problems.map(({ name, problem }) => `${name}: ${problem}`).join(' · ')}</span>
    </p>
  );
}

function faultsOf(status: ClusterStatus | undefined): readonly string[] {
  if (status === undefined) return [];
  const nodes = status.members.map(({ node }) => node);
  const cuts = status.links.filter(({ cut }) => cut);
  return [...describeCuts(nodes, cuts), ...status.faults];
}

/** A warning over the whole cluster view: the data may be out of date. */
export function Lost() {
  if (!isLost.value || cursor.value !== null) return null;
  return (
    <p class="lost" role="alert">
      <b>The proxy does not answer.</b>
      <span>
        The cluster has sent no update for{' '}
        {msText(Math.round((silentMs.value ?? 0) / 1_000) * 1_000)}. The page shows an old state,
        which may be wrong.
      </span>
    </p>
  );
}

/**
 * Whether a running cluster is available, and how many failures it tolerates. `relevo cluster` uses the same
 * definition.
 */
export function Health() {
  const status = frame.value?.status;
  if (kind.value !== 'live' || status === undefined) return null;
  const { health, members } = status;
  if (health === undefined) return <span class="lamp broken">state unknown</span>;
  const problems = members.filter(({ problem }) => problem !== '');
  const title = problems.map(({ name, problem }) => `${name}: ${problem}`).join('\n');
  const { serves, voters, votersCounted, failuresTolerated } = health;
  const counted = `${String(votersCounted)} of ${String(voters)} healthy`;
  const isAtRisk = serves && problems.length > 0 && failuresTolerated === 0;
  const text = !serves
    ? `no writes possible: ${counted}`
    : isAtRisk
      ? `${counted}: one more failure stops writes`
      : counted;
  return (
    <span
      class={`lamp ${!serves || isAtRisk ? 'broken' : problems.length > 0 ? '' : 'holds'}`}
      role="status"
      title={title}
    >
      {text}
    </span>
  );
}

/** Whether all checked properties hold. Only the playground checks them. */
export function Lamp() {
  const status = frame.value?.status;
  if (isLost.value && cursor.value === null) return null;
  if (status === undefined || status.examined === 0) {
    return (
      <span
        class="lamp off"
        title="only the playground can check Raft's properties, because it sees all nodes at the same time"
      >
        not checked
      </span>
    );
  }
  const differs = status.health?.statesDiffer === true ? 'the data differs between nodes' : '';
  const broken = status.broken || differs;
  const isBroken = broken !== '';
  return (
    <span
      class={`lamp ${isBroken ? 'broken' : 'holds'}`}
      role="status"
      title={isBroken ? broken : `checked ${String(status.examined)} times`}
    >
      {isBroken ? `broken: ${broken.slice(0, 90)}` : 'all properties hold'}
    </span>
  );
}
