import { METHODS } from '#core/api/methods.js';
import { RequestKind } from '#core/envelope/frames.js';
import { LoneLeader } from '../testing/leader.js';

test('only root gets a snapshot, and the audit log has each attempt', () => {
  const leader = new LoneLeader();
  leader.addUsers();
  leader.changeAuth({ change: 'add-user', user: 'ada' });
  const save = (certificate: string) =>
    leader.askAll(RequestKind.read, { method: METHODS.Snapshot.number, caller: { certificate } });

  expect(save('root')[0]).toMatchObject({ code: '', more: true });
  expect(save('ada').map(({ code }) => code)).toContain('permission-denied');
  expect(leader.audited).toMatchObject([
    { act: 'save-snapshot', user: 'root', refusal: undefined },
    { act: 'save-snapshot', user: 'ada', refusal: 'permission-denied' },
  ]);
});
