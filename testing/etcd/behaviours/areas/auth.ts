/** Users, roles and logins. A password costs a tenth of a second, so most users have none. */
import { PASSWORD, type Fields, type Json } from '../../program.js';
import type { Area } from '../behaviour.js';
import type { Headers, Subject } from '../subject.js';

/** The bcrypt hash of `hashed` with cost 4, in base64. */
const HASH = 'JDJiJDA0JDR4WWguR2IuSFFWTlhmcFRKam1EOXVrUmJjWFBhUlVMbUFlWmtmMUI1bHNHc243QThHNVMu';
const NO_PASSWORD = { options: { no_password: true } };
const LOGIN_FAILED = {
  code: 3,
  error: 'etcdserver: authentication failed, invalid user ID or password',
};

type Step = readonly [method: string, request?: Fields];

/** Calls methods of the service Auth, one after the other. */
async function each(subject: Subject, calls: readonly Step[], as: Headers = {}): Promise<Fields[]> {
  const responses: Fields[] = [];
  for (const [method, request] of calls) {
    responses.push(await subject.call(`Auth/${method}`, request, as));
  }
  return responses;
}

/** Returns the login of root. */
async function enable(subject: Subject): Promise<Headers> {
  await each(subject, [
    ['UserAdd', { name: 'root', password: PASSWORD }],
    ['UserGrantRole', { user: 'root', role: 'root' }],
    ['AuthEnable'],
  ]);
  return subject.login('root', PASSWORD);
}

/** Adds ada, who may read and write the keys from b up to d, and returns her login. */
async function addAda(subject: Subject, root: Headers): Promise<Headers> {
  const perm = { permType: 'READWRITE', key: 'b', range_end: 'd' };
  const calls: Step[] = [
    ['UserAdd', { name: 'ada', password: PASSWORD }],
    ['RoleAdd', { name: 'some' }],
    ['RoleGrantPermission', { name: 'some', perm }],
    ['UserGrantRole', { user: 'ada', role: 'some' }],
  ];
  await each(subject, calls, root);
  return subject.login('ada', PASSWORD);
}

const grant = (name: string, perm: Fields): Step => ['RoleGrantPermission', { name, perm }];
const logIn = (name: string, password: string): Step => ['Authenticate', { name, password }];

export const AUTH: Area = {
  name: 'auth',
  behaviours: [
    {
      name: 'the role root shows all keys, whatever was granted',
      run: (subject) =>
        each(subject, [
          ['RoleGet', { role: 'root' }],
          ['RoleAdd', { name: 'root' }],
          ['RoleGet', { role: 'root' }],
          grant('root', { key: 'a' }),
          ['RoleGet', { role: 'root' }],
        ]),
    },
    {
      name: 'permissions keep their order, and their errors too',
      run: (subject) =>
        each(subject, [
          grant('none', { key: 'b', range_end: 'a' }),
          grant('none', { key: 'a' }),
          ['RoleAdd', { name: 'some' }],
          ['RoleGrantPermission', { name: 'some' }],
          grant('some', { range_end: '\0' }),
          grant('some', { key: 'b', range_end: 'z' }),
          grant('some', { key: 'b' }),
          grant('some', { key: 'a', range_end: '\0' }),
          grant('some', { key: 'b', range_end: 'z', permType: 'WRITE' }),
          ['RoleRevokePermission', { role: 'some', key: 'b', range_end: 'a' }],
          ['RoleRevokePermission', { role: 'some' }],
          ['RoleGet', { role: 'some' }],
        ]),
    },
    {
      name: 'long names and passwords',
      run: (subject) =>
        each(subject, [
          ['UserAdd', { name: 'n'.repeat(1_024), ...NO_PASSWORD }],
          ['RoleAdd', { name: 'n'.repeat(1_024) }],
          ['UserAdd', { name: 'ada', password: 'p'.repeat(73) }],
          ['UserChangePassword', { name: 'ada', password: 'p'.repeat(73) }],
        ]),
    },
    {
      name: 'a name of 1,025 characters',
      run: (subject) => subject.call('Auth/RoleAdd', { name: 'n'.repeat(1_025) }),
      differs: {
        row: 'Names of users and roles',
        relevo: { code: 3, error: 'etcdserver: request is too large' },
      },
    },
    {
      name: 'which changes raise the revision of the users',
      async run(subject) {
        const revision = async (as?: Headers): Promise<number> => {
          const status = await subject.exact<{ authRevision: string }>('Auth/AuthStatus', {}, as);
          return Number(status.authRevision);
        };
        const first = await revision();
        const root = await enable(subject);
        const seen = [await revision(root)];
        const calls: Step[] = [
          ['AuthEnable'],
          ['UserGrantRole', { user: 'root', role: 'root' }],
          ['RoleAdd', { name: 'some' }],
          ['RoleAdd', { name: 'some' }],
          ['AuthDisable'],
          ['AuthDisable'],
        ];
        for (const call of calls) {
          await each(subject, [call], root);
          seen.push(await revision(root));
        }
        return seen.map((later) => later - first);
      },
    },
    {
      name: 'a token may follow Bearer, and a wrong one is refused everywhere',
      async run(subject) {
        const { token = '' } = await enable(subject);
        const seen: Json[] = [];
        const forms: Headers[] = [
          { token: `Bearer ${token}` },
          { authorization: `Bearer ${token}` },
          { authorization: token },
          { token: 'wrong' },
          {},
        ];
        for (const as of forms) {
          seen.push([
            await subject.call('KV/Range', { key: 'a' }, as),
            await subject.call('Auth/AuthStatus', {}, as),
            await subject.call('Lease/LeaseLeases', {}, as),
            await subject.stream('Lease/LeaseKeepAlive', as).send({ ID: 1 }).next(),
          ]);
        }
        const headers = { authorization: `Bearer ${token}` };
        seen.push(await subject.http('/v3/kv/range', '{"key": "YQ=="}', { headers }));
        return seen;
      },
    },
    {
      name: 'keep-alives in a row are answered in order, up to a lease that the user may not keep',
      async run(subject) {
        const root = await enable(subject);
        const ada = await addAda(subject, root);
        for (const ID of [1, 2, 3]) await subject.call('Lease/LeaseGrant', { ID, TTL: 600 }, ada);
        await subject.call('KV/Put', { key: 'x', lease: 3 }, root);
        const stream = subject.stream('Lease/LeaseKeepAlive', ada);
        for (const ID of [1, 2, 9, 1, 3, 2]) stream.send({ ID });
        const seen: Json[] = [];
        while (seen.length < 5) seen.push(await stream.next());
        return seen;
      },
    },
    {
      name: 'what a user may do, until the login ends',
      async run(subject) {
        const root = await enable(subject);
        const ada = await addAda(subject, root);
        await subject.call('Lease/LeaseGrant', { ID: 1, TTL: 600 }, ada);
        await subject.call('KV/Put', { key: 'x', lease: 1 }, root);
        const own: Step[] = [
          ['UserGet', { name: 'ada' }],
          ['UserGet', { name: 'root' }],
          ['RoleGet', { role: 'some' }],
          ['UserList'],
          ['UserChangePassword', { name: 'ada', hashedPassword: HASH }],
        ];
        const seen = [
          await each(subject, own, ada),
          await subject.call('KV/Range', { key: 'c', range_end: 'c' }, ada),
          await subject.call('KV/Range', { key: 'c', range_end: 'b' }, ada),
          await subject.call('KV/Range', { key: 'x', range_end: 'b' }, ada),
          await subject.call('KV/Put', { key: 'b', lease: 1 }, ada),
          await subject.call('Lease/LeaseTimeToLive', { ID: 1 }, ada),
          await subject.call('Lease/LeaseTimeToLive', { ID: 1, keys: true }, ada),
          await subject.stream('Lease/LeaseKeepAlive', ada).send({ ID: 1 }).next(),
          await subject.call('Lease/LeaseRevoke', { ID: 1 }, ada),
        ];
        await subject.call('Auth/UserChangePassword', { name: 'ada', hashedPassword: HASH }, root);
        seen.push(await subject.call('KV/Put', { key: 'b' }, ada));
        const again = await subject.login('ada', 'hashed');
        seen.push(await subject.call('KV/Put', { key: 'b' }, again));
        await subject.call('Auth/UserDelete', { name: 'ada' }, root);
        return [...seen, await subject.call('KV/Range', { key: 'b' }, again)];
      },
    },
    {
      name: 'a user who was added without a password never gets one, and an empty one locks a user',
      async run(subject) {
        const root = await enable(subject);
        const calls: Step[] = [
          ['UserAdd', { name: 'bob', ...NO_PASSWORD }],
          ['UserChangePassword', { name: 'bob', hashedPassword: HASH }],
          logIn('bob', 'hashed'),
          ['UserAdd', { name: 'eve', password: '' }],
          logIn('eve', ''),
          ['UserChangePassword', { name: 'eve' }],
          logIn('eve', ''),
          ['UserChangePassword', { name: 'eve', hashedPassword: HASH }],
          logIn('eve', 'hashed'),
          logIn('eve', 'p'.repeat(5_000)),
        ];
        return (await each(subject, calls, root)).map((response) => 'error' in response);
      },
    },
    {
      name: 'the login of a user without a password',
      async run(subject) {
        await subject.call('Auth/UserAdd', { name: 'bob', ...NO_PASSWORD });
        await enable(subject);
        return subject.call('Auth/Authenticate', { name: 'bob', password: 'any' });
      },
      differs: { row: 'The login of a user without a password', relevo: LOGIN_FAILED },
    },
    {
      name: 'a hash for a new user, and one that is no hash',
      async run(subject) {
        const root = await enable(subject);
        const calls: Step[] = [
          ['UserAdd', { name: 'ada', hashedPassword: HASH }],
          logIn('ada', 'hashed'),
          logIn('ada', ''),
          ['UserChangePassword', { name: 'ada', hashedPassword: btoa('no hash') }],
        ];
        return (await each(subject, calls, root)).map(({ code = 0 }) => code);
      },
      differs: { row: '`hashedPassword`', relevo: [0, 0, 3, 3] },
    },
  ],
};
