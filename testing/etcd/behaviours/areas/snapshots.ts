/** Maintenance.Snapshot. The bytes of two servers differ, so the results describe what the file contains. */
import { createHash } from 'node:crypto';
import { movedStore } from '#core/kv/etcd-snapshot/testing/databases.js';
import { Driver } from '#core/kv/testing/driver.js';
import type { Fields } from '../../program.js';
import type { Area } from '../behaviour.js';
import type { Headers, Subject } from '../subject.js';

const PASSWORD = 'secret';

/** `parts`: the responses, with `blob` in this encoding. */
function describe(parts: readonly Fields[], encoding: BufferEncoding, { base }: Subject): Fields {
  const blobs = parts.map(({ blob }) => Buffer.from(blob as string, encoding));
  const checksum = blobs.pop() ?? Buffer.alloc(0);
  const database = Buffer.concat(blobs);
  const store = movedStore(database);
  return {
    fieldsOfLast: Object.keys(parts.at(-1) ?? {}).sort(),
    version: parts[0]?.['version'] ?? '',
    announcesItsSize:
      Number(parts[0]?.['remaining_bytes'] ?? 0) === database.length - (blobs[0]?.length ?? 0),
    endsWithChecksum: checksum.equals(createHash('sha256').update(database).digest()),
    revision: store.revision - base,
    pairs: new Driver(store).pairs().map((pair) => pair.slice(0, 10)),
    users: [...store.auth.tables.users.keys()],
  };
}

async function save(subject: Subject, as: Headers = {}): Promise<Fields> {
  const stream = subject.stream('Maintenance/Snapshot', as).send({}).end();
  const parts: Fields[] = [];
  for (;;) {
    const next = await stream.next();
    if ('code' in next) return next['code'] === 0 ? describe(parts, 'latin1', subject) : next;
    parts.push(next);
  }
}

export const SNAPSHOTS: Area = {
  name: 'snapshots',
  behaviours: [
    {
      name: 'a snapshot has the last write, and ends with its checksum',
      async run(subject) {
        await subject.call('KV/Put', { key: 'a', value: 'x'.repeat(600_000) });
        await subject.call('KV/Put', { key: 'b', value: '1' });
        return save(subject);
      },
    },
    {
      name: 'the gateway sends a snapshot as lines of JSON',
      async run(subject) {
        await subject.call('KV/Put', { key: 'a', value: 'x'.repeat(600_000) });
        const { body } = await subject.http('/v3/maintenance/snapshot', '{}');
        const lines = (body as string).trimEnd().split('\n');
        return describe(
          lines.map((line) => (JSON.parse(line) as { result: Fields }).result),
          'base64',
          subject,
        );
      },
    },
    {
      name: 'with authentication, only root gets a snapshot',
      async run(subject) {
        await subject.call('KV/Put', { key: 'a', value: '1' });
        for (const name of ['root', 'ada'])
          await subject.call('Auth/UserAdd', { name, password: PASSWORD });
        await subject.call('Auth/UserGrantRole', { user: 'root', role: 'root' });
        await subject.call('Auth/AuthEnable');
        const [ada, root] = [
          await subject.login('ada', PASSWORD),
          await subject.login('root', PASSWORD),
        ];
        const seen = [];
        for (const as of [{}, { token: 'wrong' }, ada, root]) seen.push(await save(subject, as));
        await subject.call('Auth/AuthDisable', {}, root);
        return seen;
      },
    },
  ],
};
