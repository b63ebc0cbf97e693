import { isOnlyEtcd, systemsOf } from './systems.js';

test('a failover that compares with etcd also compares with its short timeouts', () => {
  const tuned = ['etcd:30/150', 'etcd:10/50'];
  expect(systemsOf({ scenario: 'freeze' }, ['.', 'etcd'])).toEqual(['.', 'etcd', ...tuned]);
  expect(tuned.filter(isOnlyEtcd)).toEqual(tuned);
  expect(systemsOf({ scenario: 'kill' }, ['.', 'HEAD'])).toEqual(['.', 'HEAD']);
  expect(systemsOf({}, ['.', 'etcd'])).toEqual(['.', 'etcd']);
});
