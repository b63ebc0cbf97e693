/** The clients of etcd's API in one world. */
import type { Invariants } from '../invariants/index.js';
import type { KeyDeadlines } from '../invariants/key-deadlines.js';
import type { LeaseTerms } from '../invariants/lease-terms.js';
import { ReadOnlyPhases } from '../invariants/read-only-phases.js';
import type { History, ReferenceStore } from '../oracle/index.js';
import { ownRandom } from '../plan.js';
import type { Environment } from '../process.js';
import type { Replica } from '../state-machines.js';
import type { Workload } from '../clients/workload.js';
import { Administrator } from './administrator.js';
import { ApiCaller } from './caller.js';
import type { Candidates } from './candidates.js';
import type { ApiClient, ClientSetup } from './client.js';
import { Closer } from './closer.js';
import { Contender } from './contender.js';
import { Inquirer } from './inquirer.js';
import { Intruder } from './intruder.js';
import { Maintainer } from './maintainer.js';
import { Revoker } from './revoker.js';
import { StreamWatcher } from './stream-watcher.js';

export { Candidates } from './candidates.js';
export type { ApiClient } from './client.js';
export { Contender } from './contender.js';
export { StreamWatcher } from './stream-watcher.js';

interface ApiWorld extends Environment {
  readonly allNodes: readonly { readonly replica: Replica | null }[];
  readonly proxies: ClientSetup['proxies'];
  readonly workload: Workload;
  readonly invariants: Invariants;
  readonly history: History;
  readonly reference: ReferenceStore;
  readonly candidates: Candidates;
  readonly keyDeadlines: KeyDeadlines | null;
}

/** Above the numbers of all other processes. */
const FIRST_NUMBER = 100;

/** They have their own random numbers. `newestRevision`: the highest one that any node has applied. */
export function makeApiClients(
  world: ApiWorld,
  terms: LeaseTerms,
  newestRevision: () => number,
): ApiClient[] {
  const { plan, proxies, workload, history, reference, candidates } = world;
  const { callers = 0, watchers = 0, contenders = 0, inquirers = 0 } = plan.etcdClients ?? {};
  const random = ownRandom(plan.seed, 'etcd clients');
  const clients: ApiClient[] = [];
  const setup = (name: string): ClientSetup => {
    return { world, number: FIRST_NUMBER + clients.length, name, proxies, random: random.fork() };
  };
  for (let at = 1; at <= callers; at++) {
    clients.push(new ApiCaller(setup(`etcd-caller${at}`), workload, history, newestRevision));
  }
  for (let at = 1; at <= watchers; at++) {
    clients.push(new StreamWatcher(setup(`etcd-watcher${at}`), reference));
  }
  // The first three compete for the same name.
  const kinds = random.shuffle<'lock' | 'election'>(['lock', 'election']);
  for (let at = 1; at <= contenders; at++) {
    const kind = kinds[at <= 3 ? 0 : 1] ?? 'lock';
    clients.push(new Contender(setup(`contender${at}`), kind, candidates, terms));
  }
  if (plan.hasUsers === true) {
    const administrator = new Administrator(setup('administrator'));
    clients.push(administrator);
    const hasNodeWithoutUsers = (): boolean =>
      world.allNodes.some(({ replica }) => replica?.store.auth.enabled === false);
    clients.push(new Intruder(setup('intruder'), administrator, hasNodeWithoutUsers));
    // A change of users is never divided, and its work grows with their number. Guests would not fit into small slices.
    if (plan.revokesRights === true && plan.sliceUnits >= 100)
      clients.push(new Revoker(setup('revoker'), administrator));
  }
  const maintainers = plan.hasUsers === true ? (plan.maintainers ?? 0) : 0;
  for (let at = 1; at <= maintainers; at++) {
    clients.push(new Maintainer(setup(`maintainer${at}`), world.invariants.operatorAnswers));
  }
  for (let at = 1; at <= inquirers; at++) {
    clients.push(new Inquirer(setup(`inquirer${at}`), reference, terms, world.invariants.changes));
  }
  if (plan.closesCluster === true)
    clients.push(new Closer(setup('closer'), new ReadOnlyPhases(reference), world.keyDeadlines));
  return clients;
}
