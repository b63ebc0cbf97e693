/** How long the nodes wait for a silent leader and why, and how long the last failover took. */
import { explainFailover, explainTimeouts } from '../../../runtime/rpc/failover-text.js';
import { frame, nameOf } from '../state/store.js';

export const hasAdaptiveTimeouts = (): boolean =>
  frame.value?.status.members.some(({ status }) => status?.timeout?.fixedMsMin === 0) ?? false;

export function FailoverSummary() {
  const { members = [], proxies = [] } = frame.value?.status ?? {};
  const timeouts = members.flatMap(({ name, state, status }) =>
    state !== 'up' || status?.timeout === undefined
      ? []
      : [{ name, isLeader: status.role === 'leader', timeout: status.timeout }],
  );
  const failover = proxies[0]?.lastFailover;
  const failovers = failover === undefined ? [] : [explainFailover(failover, nameOf)];
  return (
    <div class="failover" role="group" aria-label="timeout and last failover">
      {[...explainTimeouts(timeouts), ...failovers].map(({ summary, details }, at) => (
        <p key={at}>
          {summary} <span class="quiet">{details}</span>
        </p>
      ))}
    </div>
  );
}
