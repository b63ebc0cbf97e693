/** Mutants of the storage: what is written, and how a start interprets it. Rules 19, 20, 32, 41. */
import type { Mutant } from '../mutant.js';
import { courseOf } from './courses.js';
import { worldRules } from './mutation.js';

export const DISK_BUGS: readonly Mutant[] = [
  {
    name: 'reported-before-sync',
    what: 'Entries are reported durable when they are written, before they are synced.',
    rule: 'storage syncsBeforeReporting (rules 19, 20)',
    source: 'reliability 15 bugs, no. 2; PAR; etcd #14370',
    symptom: 'were durable',
    hunt: { by: 'crash states', rules: { syncsBeforeReporting: () => false }, history: 'append' },
  },
  {
    name: 'directory-not-synced',
    what: 'After a rename, a creation or a removal the directory is not synced.',
    rule: 'storage syncsDirectory (rule 32)',
    source: 'reliability 15 bugs, no. 13; etcd #6368; hashicorp 854cbcb; ALICE',
    symptom: 'were durable',
    hunt: { by: 'crash states', rules: { syncsDirectory: () => false }, history: 'rotate' },
  },
  {
    name: 'renamed-before-sync',
    what: 'A file replaces another one before its own contents are synced.',
    rule: 'storage syncsBeforeRename (rule 32)',
    source: 'ALICE (OSDI ’14); the ext4 zero-length files of 2009',
    symptom: 'This is damage: a crash cannot cause it',
    hunt: { by: 'crash states', rules: { syncsBeforeRename: () => false }, history: 'vote' },
  },
  {
    name: 'cut-not-synced',
    what: 'A truncated log is appended to before the truncation is synced.',
    rule: 'storage syncsTruncation',
    source: 'design, "Truncation of a conflict"; ALICE',
    symptom: 'the start is refused',
    hunt: { by: 'crash states', rules: { syncsTruncation: () => false }, history: 'truncate' },
  },
  {
    name: 'cut-not-announced',
    what: 'A truncation begins without a note, so a power cut in the middle looks like damage.',
    rule: 'storage announcesCut',
    source: 'found here by real power cuts',
    symptom: 'the start is refused',
    hunt: { by: 'crash states', rules: { announcesCut: () => false }, history: 'truncate' },
  },
  {
    name: 'every-tail-is-damage',
    what: 'A tail that was torn by a power cut counts as damage, and the node refuses to start.',
    rule: 'storage isDamage (rule 41)',
    source: 'PAR (FAST ’18)',
    symptom: 'the start is refused',
    hunt: { by: 'crash states', rules: { isDamage: () => true }, history: 'append' },
  },
  {
    name: 'failed-sync-ignored',
    what: 'A write or a sync that failed counts as done, and the node goes on.',
    rule: 'storage failureOf',
    source: 'reliability, "fsync EIO retried"; Rebello et al., ATC ’20',
    symptom: 'durable is on disk',
    hunt: {
      by: 'simulator',
      rules: worldRules({ storage: { failureOf: () => null } }),
      course: courseOf(['failing-disk', 'full-disk']),
    },
  },
  {
    name: 'cache-trusted-after-failed-sync',
    what: 'After a failed sync, recovery reads the log from the cache, and only syncs it again.',
    rule: 'storage copiesLastSegment',
    source: 'Rebello et al., ATC ’20; found here with a full disk under ext4',
    symptom: 'durable is on disk',
    hunt: {
      by: 'simulator',
      rules: worldRules({ storage: { copiesLastSegment: () => false } }),
      course: courseOf(['failing-disk', 'full-disk']),
    },
  },
];
