/** The rights for the methods that the proxy answers by itself. */
import type { Purpose } from '../../../core/api/purposes.js';
import { read, type Ask } from '../unary-calls.js';
import type { ClusterFacts } from './cluster-facts.js';

/**
 * Rejects with a RelevoError unless the caller has the right for this purpose. Any node may answer if the cluster has no users
 * or no leader, so that its status can be read in an outage.
 */
export async function checkRights(ask: Ask, facts: ClusterFacts, purpose: Purpose): Promise<void> {
  const { leader } = facts;
  const mayBeStale = leader === null || !leader.authEnabled || leader.problem !== '';
  await ask(
    read({ $case: 'authView', value: { secrets: false, purpose } }, mayBeStale),
    'authView',
  );
}
