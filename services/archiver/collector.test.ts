import { createHash } from 'node:crypto';
import { Auth } from '#core/kv/index.js';
import { Collector } from './collector.js';
import { dispatch, type ClusterIdentity, type Host } from './ports.js';

const HOST: Host = {
  now: () => 0,
  wallClock: () => 1_000,
  createHash: () => createHash('sha256'),
  scratch: { clear: () => undefined, write: () => undefined },
  log: () => undefined,
  report: () => undefined,
};

function etcdAt(indexes: Record<string, number>): ClusterIdentity {
  const commitIndexes = new Map(Object.entries(indexes));
  return { clusterId: 'c', origin: null, clockMs: 1_000, commitIndexes };
}

test('a restore of etcd is noticed by its log, although its id and its revision are the same', () => {
  const start = { revision: 7, timeMs: 1_000, auth: new Auth(), sample: null };
  const collector = new Collector(HOST, { ...start, identity: etcdAt({ a: 3, b: 3 }) }, 1_000);
  const poll = (indexes: Record<string, number>): boolean => {
    const cluster = { readRevision: () => 7, identify: () => etcdAt(indexes) };
    const steps = collector.poll(0, false);
    let next = steps.next();
    while (next.done !== true) next = steps.next(dispatch({ cluster }, next.value));
    return next.value;
  };
  // A member may be behind, or give no report.
  expect([poll({ a: 90, b: 80 }), poll({ b: 85 })]).toEqual([true, true]);
  expect(() => poll({ a: 9, b: 85 })).toThrow('the log of a is back at index 9');
});
