import { unaryError } from '../../../../runtime/rpc/errors.js';
import { metadataOf } from '../../../../runtime/rpc/caller.js';
import type { AuditRecord } from '../../core/ports.js';
import type { Replica } from '../../core/replica.js';
import { LoneLeader } from '../../core/testing/leader.js';
import { Operators } from './operators.js';

test('a change that is done, or may be, names its user, even if that was removed meanwhile', () => {
  const leader = new LoneLeader();
  leader.addUsers('ada');
  const replica = {
    store: leader.store,
    raft: { role: 'leader' },
    caughtUp: true,
    completeness: { knowsRights: true },
  };
  const records: AuditRecord[] = [];
  const operators = new Operators(
    replica as unknown as Replica,
    () => undefined,
    (record) => void records.push(record),
  );
  const call = { metadata: metadataOf({ certificate: 'ada' }), getPeer: () => '10.0.0.7:1' };
  expect(operators.checkRights(call, 'remove member')).toBeNull();
  leader.changeAuth({ change: 'remove-user', user: 'ada' });
  operators.auditSuccess(call, 'remove member', 'node 2');
  for (const outcome of ['not-done', 'unknown'] as const) {
    operators.auditFailure(
      call,
      'remove member',
      'node 2',
      unaryError({ code: 'timeout', outcome, message: '' }),
    );
  }
  expect(records).toMatchObject([{ user: 'ada' }, { user: 'ada', isUnknown: true }]);
});
