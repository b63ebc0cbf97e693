/** Watches: their start, the order of responses and events, progress, and compaction. */
import { PASSWORD, type Fields, type Json } from '../../program.js';
import type { Area, Behaviour } from '../behaviour.js';
import type { Stream, Subject } from '../subject.js';

const ALL = { key: 'a', range_end: 'z' };
const PROGRESS = { progress_request: {} };

const create = (request: Fields): Fields => ({ create_request: request });
const cancel = (id: number): Fields => ({ cancel_request: { watch_id: id } });
const putting = (key: string, value = 'v'): Fields => ({ request_put: { key, value } });
const deleting = (keys: Fields): Fields => ({ request_delete_range: keys });

async function put(subject: Subject, ...keys: readonly string[]): Promise<void> {
  for (const key of keys) await subject.call('KV/Put', { key, value: 'v' });
}

const watching = (subject: Subject, request: Fields): Stream =>
  subject.stream('Watch/Watch').send(create(request));

/** The user ada may read the key `a`. */
async function enableAuth(subject: Subject): Promise<void> {
  for (const name of ['root', 'ada']) {
    await subject.call('Auth/UserAdd', { name, password: PASSWORD });
    await subject.call('Auth/RoleAdd', { name });
    await subject.call('Auth/UserGrantRole', { user: name, role: name });
  }
  await subject.call('Auth/RoleGrantPermission', { name: 'ada', perm: { key: 'a' } });
  await subject.call('Auth/AuthEnable');
}

const START: readonly Behaviour[] = [
  {
    name: 'a watch at the compacted revision gets its events without previous pairs',
    needsNewest: true,
    async run(subject) {
      await put(subject, 'a', 'b', 'c');
      await subject.call('KV/Txn', {
        success: [putting('c'), deleting({ key: 'b' }), deleting({ key: 'a' })],
      });
      await put(subject, 'c', 'a');
      await subject.call('KV/Compact', { revision: 5, physical: true });
      return watching(subject, { ...ALL, start_revision: 5, prev_kv: true }).take(2);
    },
  },
  {
    name: 'a watch before the compacted revision is created, ends, and keeps its id until it is cancelled',
    needsNewest: true,
    async run(subject) {
      await put(subject, 'a', 'a', 'a');
      await subject.call('KV/Compact', { revision: 3 });
      const stream = watching(subject, { key: 'a', start_revision: 2, watch_id: 7 });
      const ended = await stream.take(2);
      stream.send(create({ key: 'a', watch_id: 7 }), cancel(7), create({ key: 'a', watch_id: 7 }));
      return [ended, await stream.take(3)];
    },
  },
  {
    name: 'a watch in the future gets nothing before its revision',
    async run(subject) {
      const stream = watching(subject, { key: 'a', start_revision: 4 });
      const created = await stream.next();
      await put(subject, 'a', 'a', 'a');
      return [created, await stream.next()];
    },
  },
  {
    name: 'each revision can be compacted once, and none in the future',
    async run(subject) {
      await put(subject, 'a', 'a');
      const seen: Json[] = [];
      for (const revision of [-1, 4, 2, 2, 3, 2])
        seen.push(await subject.call('KV/Compact', { revision }));
      return seen;
    },
  },
];

const REQUESTS: readonly Behaviour[] = [
  {
    name: 'requests are answered in order',
    needsNewest: true,
    run: (subject) =>
      subject
        .stream('Watch/Watch')
        .send(create({ key: 'a', watch_id: 1 }), create({ key: 'b' }), create({ key: 'c' }))
        .send(create({ key: 'a', watch_id: 2 }), create({ key: 'b', range_end: 'a', watch_id: 2 }))
        .send(create({ key: 'a', range_end: 'a' }), create({ key: 'a', start_revision: -1 }))
        .send(cancel(99), cancel(0), cancel(0), {}, create({}), create({ key: 'a', watch_id: -5 }))
        .take(10),
  },
  {
    name: 'a watch without the right or without a login is refused',
    needsNewest: true,
    async run(subject) {
      await enableAuth(subject);
      const seen: Json[] = [];
      for (const headers of [await subject.login('ada', PASSWORD), {}, { token: 'wrong.1' }]) {
        const stream = subject.stream('Watch/Watch', headers);
        seen.push(await stream.send(create({ key: 'b' }), create({ key: 'a' })).take(2));
      }
      return seen;
    },
  },
  {
    name: 'an open watch whose user loses the right to read',
    async run(subject) {
      await enableAuth(subject);
      const root = await subject.login('root', PASSWORD);
      const stream = subject.stream('Watch/Watch', await subject.login('ada', PASSWORD));
      await stream.send(create({ key: 'a' })).next();
      await subject.call('Auth/UserRevokeRole', { name: 'ada', role: 'ada' }, root);
      await subject.call('KV/Put', { key: 'a' }, root);
      const { events = [], canceled = false } = await stream.next();
      return { events, canceled };
    },
    differs: {
      row: 'A watch whose user loses the right to read',
      relevo: { events: [], canceled: true },
    },
  },
];

const EVENTS: readonly Behaviour[] = [
  {
    name: 'events have the order of the operations, live and from the past',
    async run(subject) {
      await put(subject, 'e', 'd');
      const live = watching(subject, { ...ALL, prev_kv: true });
      await live.next();
      const inner = { request_txn: { success: [putting('b'), putting('a')] } };
      await subject.call('KV/Txn', {
        success: [putting('y'), deleting({ key: 'd', range_end: 'f' }), inner, putting('c')],
      });
      return [await live.next(), await watching(subject, { ...ALL, start_revision: 3 }).take(2)];
    },
  },
  {
    name: 'the keys of a lease are deleted in the order of the keys',
    async run(subject) {
      await subject.call('Lease/LeaseGrant', { ID: 5, TTL: 100 });
      for (const key of ['c', 'a', 'b']) await subject.call('KV/Put', { key, lease: 5 });
      const stream = watching(subject, ALL);
      await stream.next();
      await subject.call('Lease/LeaseRevoke', { ID: 5 });
      return stream.next();
    },
  },
  {
    name: 'each new revision is one response with that revision, and filters leave events out',
    async run(subject) {
      const streams = [[], ['NOPUT'], ['NODELETE']].map((filters) =>
        watching(subject, { key: 'a', filters }),
      );
      for (const stream of streams) await stream.next();
      await put(subject, 'a', 'a', 'a');
      await subject.call('KV/DeleteRange', { key: 'a' });
      await put(subject, 'b');
      return Promise.all(streams.map((stream, at) => stream.take([4, 1, 3][at] ?? 0)));
    },
  },
  {
    name: 'which responses for 1,001 past revisions have the newest one in their header',
    needsNewest: true,
    async run(subject) {
      await Promise.all(Array.from({ length: 1_001 }, () => put(subject, 'a')));
      const responses = await watching(subject, { key: 'a', start_revision: 2 }).take(3);
      const revisions = responses.map(({ header }) => (header as Fields)['revision']);
      return revisions.map((revision) => revision === revisions[0]);
    },
    differs: { row: 'A watch that is far behind', relevo: [true, false, true] },
  },
  {
    name: 'past events are one response, or fragments below 2 MiB',
    async run(subject) {
      for (const key of 'abcde') await subject.call('KV/Put', { key, value: 'x'.repeat(690_000) });
      const seen: Json[] = [];
      for (const fragment of [false, true]) {
        const [, ...responses] = await watching(subject, {
          ...ALL,
          start_revision: 2,
          fragment,
        }).take(fragment ? 3 : 2);
        seen.push(
          responses.map(({ events, ...rest }) => ({ ...rest, events: (events as Json[]).length })),
        );
      }
      return seen;
    },
  },
];

const REQUESTED_PROGRESS: readonly Behaviour[] = [
  {
    name: 'each request for progress gets the newest revision',
    needsNewest: true,
    async run(subject) {
      const stream = watching(subject, { key: 'a' }).send(create({ key: 'b' }));
      await stream.take(2);
      await put(subject, 'c', 'c');
      return stream.send(PROGRESS, PROGRESS).take(2);
    },
  },
  {
    name: 'there is no progress without a watch, or with one in the future',
    needsNewest: true,
    async run(subject) {
      const stream = subject.stream('Watch/Watch');
      stream.send(
        PROGRESS,
        create({ key: 'a', start_revision: 2 }),
        PROGRESS,
        create({ key: 'b' }),
      );
      const created = await stream.take(2);
      await put(subject, 'a');
      return [created, await stream.next(), await stream.send(PROGRESS).next()];
    },
  },
];

export const WATCHES: Area = {
  name: 'watches',
  behaviours: [...START, ...REQUESTS, ...EVENTS, ...REQUESTED_PROGRESS],
};

export const WATCH_SETTINGS: Area = {
  name: 'watch-settings',
  setup: {
    flags: ['--watch-progress-notify-interval=200ms'],
    settings: { WATCH_PROGRESS_INTERVAL: '200ms', MAX_DATA_BYTES: '4MiB' },
  },
  behaviours: [
    {
      name: 'an idle watch gets its progress in each interval, if it has asked and has begun',
      needsNewest: true,
      async run(subject) {
        await put(subject, 'b');
        const stream = watching(subject, { key: 'a' });
        stream.send(create({ key: 'a', progress_notify: true, start_revision: 9 }));
        return stream.send(create({ key: 'a', progress_notify: true })).take(6);
      },
    },
    {
      name: 'old revisions that take most of the quota of Relevo',
      needsNewest: true,
      async run(subject) {
        for (let puts = 0; puts < 4; puts++)
          await subject.call('KV/Put', { key: 'a', value: 'x'.repeat(800_000) });
        // The leader looks at its history more often than these notifications come.
        await watching(subject, { key: 'b', progress_notify: true }).take(4);
        const { error = 'none' } = await subject.call('KV/Range', { key: 'b', revision: 2 });
        const { error: ofCompact = 'none' } = await subject.call('KV/Compact', { revision: 2 });
        return { error, ofCompact };
      },
      differs: {
        row: 'The history',
        relevo: {
          error: 'etcdserver: mvcc: required revision has been compacted',
          ofCompact: 'none',
        },
      },
    },
  ],
};
