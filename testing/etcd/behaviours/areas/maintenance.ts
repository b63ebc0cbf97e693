/** The service Maintenance, and the errors of locks, elections and RangeStream. */
import type { Fields, Json } from '../../program.js';
import type { Area, Behaviour } from '../behaviour.js';

function calls(name: string, ...requests: readonly (readonly [string, Fields])[]): Behaviour {
  return {
    name,
    async run(subject) {
      const seen: Json[] = [];
      for (const [method, request] of requests) seen.push(await subject.call(method, request));
      return seen;
    },
  };
}

const NO_LEASE = { name: 'bA==', lease: 5 };

export const MAINTENANCE: Area = {
  name: 'maintenance',
  behaviours: [
    {
      name: 'the fields of Status',
      async run(subject) {
        const status = await subject.call('Maintenance/Status');
        const { version = '', errors = [], isLearner = false } = status;
        const numbers = [
          'dbSize',
          'dbSizeInUse',
          'dbSizeQuota',
          'leader',
          'raftIndex',
          'raftTerm',
          'raftAppliedIndex',
        ];
        return {
          version,
          errors,
          isLearner,
          positive: numbers.filter((name) => Number(status[name]) > 0),
        };
      },
    },
    {
      name: 'HashKV at revisions',
      async run(subject) {
        for (const value of ['1', '2', '3', '4']) await subject.call('KV/Put', { key: 'a', value });
        await subject.call('KV/Compact', { revision: 3, physical: true });
        const [seen, hashes]: [Json[], Json[]] = [[], []];
        for (const revision of [0, 2, 4, 5, 6]) {
          const {
            hash,
            hash_revision: at,
            ...response
          } = await subject.call('Maintenance/HashKV', { revision });
          if (hash !== undefined) hashes.push(hash);
          seen.push(
            hash === undefined
              ? response
              : { ...response, at: Number(at) - subject.base, sameAs: hashes.indexOf(hash) },
          );
        }
        return seen;
      },
    },
    calls(
      'Defragment, and MoveLeader to nobody',
      ['Maintenance/Defragment', {}],
      ['Maintenance/MoveLeader', { targetID: 77 }],
      ['Maintenance/MoveLeader', {}],
    ),
    calls(
      'the errors of Downgrade',
      ...['', 'three', '3.7', '3.5.0', '4'].map(
        (version) => ['Maintenance/Downgrade', { version }] as const,
      ),
      ['Maintenance/Downgrade', { action: 'ENABLE', version: '3.4' }],
    ),
    {
      ...calls('a downgrade by one version', ['Maintenance/Downgrade', { version: '3.6' }]),
      differs: {
        row: 'Downgrade',
        relevo: [{ code: 3, error: 'etcdserver: invalid downgrade target version' }],
      },
    },
    {
      name: 'the only member is removed',
      async run(subject) {
        const { leader } = await subject.exact<{ leader: string }>('Maintenance/Status');
        return subject.call('Cluster/MemberRemove', { ID: leader });
      },
    },
    calls(
      'the errors of locks and elections',
      ['Lock/Lock', NO_LEASE],
      ['Lock/Unlock', {}],
      ['Election/Campaign', NO_LEASE],
      ['Election/Leader', { name: 'bA==' }],
      ['Election/Proclaim', {}],
      ['Election/Proclaim', { leader: { ...NO_LEASE, key: 'l/5', rev: 99 } }],
      ['Election/Resign', {}],
    ),
    {
      name: 'a RangeStream of 11 keys has two messages',
      needsNewest: true,
      async run(subject) {
        const success = 'abcdefghijk'.split('').map((key) => ({ request_put: { key } }));
        await subject.call('KV/Txn', { success });
        const stream = subject.stream('KV/RangeStream').send({ key: 'a', range_end: 'z' }).end();
        return stream.take(3);
      },
    },
    {
      name: 'orders and filters of RangeStream',
      needsNewest: true,
      async run(subject) {
        for (const key of ['a', 'b']) await subject.call('KV/Put', { key });
        const options: Fields[] = [
          { sort_target: 'CREATE' },
          { sort_order: 'ASCEND' },
          { sort_target: 'CREATE', sort_order: 'ASCEND' },
          { sort_order: 'DESCEND' },
          { min_mod_revision: 1 },
          { key: '', sort_order: 'DESCEND' },
        ];
        const streams = options.map((each) =>
          subject
            .stream('KV/RangeStream')
            .send({ key: 'a', range_end: 'c', ...each })
            .end(),
        );
        return Promise.all(streams.map((stream) => stream.next()));
      },
    },
  ],
};
