/** Mutants of watches: core/raft/README.md has no numbers for them. */
import type { Mutant } from '../mutant.js';
import { WATCHES, WATCHES_BEHIND, WATCHES_IN_PARTS, WATCHES_MOVED } from './courses.js';
import { worldRules } from './mutation.js';

export const WATCH_BUGS: readonly Mutant[] = [
  {
    name: 'watch-resumed-late',
    what: 'A watch that goes on at another node begins there one revision too late.',
    rule: 'node resumesWatchAt',
    source: 'etcd, API guarantees: a watch is resumable',
    symptom: 'watch',
    hunt: {
      by: 'simulator',
      rules: worldRules({
        node: { resumesWatchAt: (served) => ({ ...served, revision: served.revision + 1 }) },
      }),
      course: WATCHES,
    },
  },
  {
    name: 'slow-watch-loses-changes',
    what: 'A watch whose client is slow goes on after the changes that it could not send.',
    rule: 'node servesSlowWatchFrom',
    source: 'etcd, API guarantees: a watch is reliable; its "victims" keep what was not sent',
    symptom: 'watch',
    hunt: {
      by: 'simulator',
      rules: worldRules({ node: { servesSlowWatchFrom: (_, read) => read } }),
      course: WATCHES,
    },
  },
  {
    name: 'watch-without-leader',
    what: 'A node begins a watch without asking the leader, and may be behind.',
    rule: 'node watchAsksLeader',
    source: 'dissertation, 6.4, for watches',
    symptom: 'watch',
    hunt: {
      by: 'simulator',
      rules: worldRules({ node: { watchAsksLeader: () => false } }),
      course: WATCHES_BEHIND,
    },
  },
  {
    name: 'early-credit-lost',
    what: 'The proxy passes credit on while a moved watch still waits at its new node, which ignores it.',
    rule: 'router mayGrantCredit',
    source: 'Relevo had this bug: the watch stayed open, and got no more changes',
    symptom: 'live watch',
    hunt: {
      by: 'simulator',
      rules: worldRules({ router: { mayGrantCredit: () => true } }),
      course: WATCHES_MOVED,
    },
  },
  {
    name: 'partial-revision-left-open',
    what: 'A watch does not learn that a large revision has ended, unless its last part has a change for it.',
    rule: 'node endsPartialRevision',
    source: 'Relevo had this bug: the proxy held the first changes of the revision back',
    symptom: 'live watch',
    hunt: {
      by: 'simulator',
      rules: worldRules({ node: { endsPartialRevision: () => false } }),
      course: WATCHES_IN_PARTS,
    },
  },
];
