import { encode } from '#core/protobuf/index.js';
import { AuthenticateResponse } from '#proto/generated/messages.js';
import { OwnUser } from './own-user.js';

const USER = { name: 'relevo', password: 'secret' };
const REFUSAL = new Error('etcdserver: invalid auth token');
const issued = (token: string) => encode(AuthenticateResponse, { token });

test('a request logs in once if its member also refuses the new token of another request', () => {
  const user = new OwnUser(USER);
  const [atLeader, atFollower] = [user.steps(), user.steps()];
  atLeader.next();
  atFollower.next();
  atLeader.throw(REFUSAL);
  atLeader.next(issued('leader.7'));

  expect(atFollower.throw(REFUSAL).value).toEqual({ type: 'request', token: 'leader.7' });
  expect(atFollower.throw(REFUSAL).value).toMatchObject({ type: 'authenticate' });
  expect(atFollower.next(issued('own.8')).value).toEqual({ type: 'request', token: 'own.8' });
  expect(() => atFollower.throw(REFUSAL)).toThrow(REFUSAL);
});

test.each([
  ['without a user', null, REFUSAL],
  ['after an error that is not about the token', USER, new Error('etcdserver: no leader')],
])('a request is not repeated %s', (_, user, error) => {
  const steps = new OwnUser(user).steps();
  steps.next();
  expect(() => steps.throw(error)).toThrow(error);
});
