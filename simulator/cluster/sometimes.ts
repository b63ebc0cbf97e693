/**
 * Events that must happen at least once in a run of many seeds. Otherwise the run proves less than it claims. They are
 * counted and printed, and a zero fails the run.
 */
import { FAULT_KINDS } from './faults/kinds.js';

/** This many seeds contain all of these events. */
export const SEEDS_THAT_SHOW_ALL = 600;
/** This many light seeds contain all events that are not `RARE`. */
export const SEEDS_THAT_SHOW_MOST = 300;

/** 300 seeds have each of these about five times, and so may miss one by chance. */
export const RARE: readonly string[] = [
  'confirmed write not done again',
  'election with a snapshot on its way',
  'watch: revision ended without further changes',
];

export const SOMETIMES: readonly string[] = [
  ...RARE,
  ...FAULT_KINDS.map((kind) => `fault: ${kind}`),
  'answer in parts',
  'call ok',
  'call not-done',
  'call unknown',
  'snapshot in several pieces',
  'snapshot installed',
  'snapshot saved',
  'client renewed its session after it slept',
  'damaged node refuses to start',
  'disk wiped',
  'entries lost and sent again',
  'entry applied in several events',
  'etcd call ok',
  'etcd call refused: login-expired',
  'etcd call refused: not-authenticated',
  'etcd call refused: permission-denied',
  'etcd call unknown',
  'etcd call: the client is slow',
  'etcd election: value observed',
  'etcd election: won',
  'etcd lease: kept alive',
  'etcd lock: a failed call left no key',
  'etcd lock: won',
  'etcd lock: won after waiting',
  'etcd login: renewed',
  'etcd login: waits after a wrong password',
  'etcd watch: cancelled by the client',
  'etcd watch: compacted',
  'etcd watch: fragment',
  'etcd watch: interrupted for a login',
  'etcd watch: paused for a slow client',
  'etcd watch: progress of all',
  'etcd watch: progress of one',
  'flood answered: overloaded',
  'flood answered: timeout',
  'flood answered: too-many-sessions',
  'history compacted',
  'large binary value written',
  'lease expired',
  'lease keep-alive ok',
  'counter increment ok',
  'counter expired',
  'lease revoke ok',
  'large deletion',
  'leader change with writes in flight',
  'log cut after a partition',
  'log let go for its bytes',
  'membership: add done',
  'membership: remove done',
  'membership: renew done',
  'membership: replace done',
  'message doubled',
  'message lost',
  'message out of order',
  'node stops: disk-full',
  'node stops: failed',
  'older disk put back',
  'peer-lost hint',
  'read index asked again',
  'resend answered from the table',
  'session expired',
  'taken back: deposed',
  'taken back: lost',
  'taken back: silent',
  'taken back: unanswered',
  'taken back: unhealthy',
  'watch: client too slow',
  'watch: compacted',
  'watch: large deletion',
  'watch: resumed on another node',
  'watch: revision in several messages',
  'wiped node knows that it is refused',
  'wiped node refused',
  'write refused: its session was expired',
  'write refused: the quota is reached',
  'write repeated under its number',
  'writes in the log twice',
  'writes through a follower',
];

/** The minimum share of successful calls, and of checked ones. Below it, the run tested too little. */
export const ANSWERED_MIN = 0.3;
