/** Alarms, and what they do to writes and health checks. Each behaviour disarms its alarms. */
import type { Fields, Json } from '../../program.js';
import type { Area } from '../behaviour.js';
import type { Subject } from '../subject.js';

const PUT = { request_put: { key: 'b' } };
const REQUESTS: readonly (readonly [string, Fields])[] = [
  ['KV/Put', { key: 'b' }],
  ['KV/Txn', { failure: [PUT] }],
  ['Lease/LeaseGrant', { ID: 2, TTL: 60 }],
  ['KV/Range', { key: 'a' }],
  ['KV/Txn', { success: [{ request_delete_range: { key: 'a' } }] }],
  ['KV/DeleteRange', { key: 'c' }],
  ['KV/Compact', { revision: 3 }],
  ['Lease/LeaseRevoke', { ID: 1 }],
  ['Auth/RoleAdd', { name: 'r' }],
];

const PAGES = [
  '/health',
  '/health?exclude=NOSPACE',
  '/health?exclude=CORRUPT&serializable=true',
  '/livez',
  '/readyz/data_corruption',
  '/readyz?exclude=data_corruption',
];

const alarm = (
  subject: Subject,
  action: string,
  type: string | number,
  memberID: string | number = 5,
): Promise<Fields> => subject.call('Maintenance/Alarm', { action, alarm: type, memberID });

async function whileActive(subject: Subject, type: string): Promise<Json> {
  await subject.call('Lease/LeaseGrant', { ID: 1, TTL: 60 });
  for (const key of ['a', 'c']) await subject.call('KV/Put', { key });
  const seen: Json[] = [await alarm(subject, 'ACTIVATE', type)];
  for (const path of PAGES) seen.push({ path, ...(await subject.http(path)) });
  const { errors = [] } = await subject.exact<{ errors?: string[] }>('Maintenance/Status');
  // Go puts one or two spaces between the fields.
  seen.push(errors.map((text) => text.trim().replace(/ +/g, ' ')));
  for (const [method, request] of REQUESTS)
    seen.push({ method, ...(await subject.call(method, request)) });
  seen.push(await alarm(subject, 'DEACTIVATE', type));
  return [...seen, await subject.http('/health'), await subject.call('KV/Put', { key: 'b' })];
}

export const ALARMS: Area = {
  name: 'alarms',
  behaviours: [
    {
      name: 'activate, list and deactivate',
      async run(subject) {
        const large = '18446744073709551615';
        return [
          await alarm(subject, 'ACTIVATE', 'NONE'),
          await alarm(subject, 'ACTIVATE', 'NOSPACE', large),
          await alarm(subject, 'ACTIVATE', 'NOSPACE', large),
          await alarm(subject, 'GET', 'NONE'),
          await alarm(subject, 'GET', 'CORRUPT'),
          await alarm(subject, 'DEACTIVATE', 'NOSPACE'),
          await alarm(subject, 'DEACTIVATE', 'NOSPACE', large),
          await alarm(subject, 'DEACTIVATE', 'NOSPACE', large),
          await alarm(subject, 'GET', 'NONE'),
        ];
      },
    },
    { name: 'NOSPACE', run: (subject) => whileActive(subject, 'NOSPACE') },
    { name: 'CORRUPT', needsNewest: true, run: (subject) => whileActive(subject, 'CORRUPT') },
  ],
};
