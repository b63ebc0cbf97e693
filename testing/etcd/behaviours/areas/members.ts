/**
 * The service Cluster, and moving the leadership. Ids and the ports of the first members differ between servers,
 * so they are left out.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { Status } from '#core/api/errors.js';
import type { Fields, Json } from '../../program.js';
import type { Area } from '../behaviour.js';
import type { Subject } from '../subject.js';

interface Member {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs?: string[];
  readonly clientURLs?: string[];
  readonly isLearner?: boolean;
}

interface Members {
  readonly member?: Member;
  readonly members?: Member[];
}

const URLS = ['https://node-4.invalid:2380', 'http://[::1]:2380'];
/** Its low 32 bits are the id of a node. */
const UNKNOWN_ID = String(2n ** 63n + 6787n);

/** A member that has started shows only that. */
function shown({ name = '', peerURLs = [], clientURLs = [], isLearner = false }: Member): Fields {
  if (name === '') return { peerURLs, clientURLs, isLearner };
  return { started: peerURLs.length > 0 && clientURLs.length > 0, isLearner };
}

/** etcd refuses changes until its members were connected for five seconds. */
async function change(
  subject: Subject,
  method: string,
  request: object,
): Promise<Members | { code: number; error: string }> {
  for (;;) {
    try {
      return await subject.exact<Members>(`Cluster/Member${method}`, request);
    } catch (error) {
      const { code, details } = error as { code: number; details: string };
      if (code !== Status.unavailable || !details.includes('unhealthy'))
        return { code, error: details };
      await pause(200);
    }
  }
}

async function seen(subject: Subject, method: string, request: object): Promise<Json> {
  const response = await change(subject, method, request);
  if ('code' in response) return response;
  const members = (response.members ?? []).map((each) => JSON.stringify(shown(each))).sort();
  return members.map((text) => JSON.parse(text) as Json);
}

/** Adds a member for the time of `body`. */
async function withMember(
  subject: Subject,
  request: object,
  body: (ID: string) => Promise<Json[]>,
): Promise<Json> {
  const added = await change(subject, 'Add', request);
  if ('code' in added || added.member === undefined) throw new Error(JSON.stringify(added));
  const { ID } = added.member;
  return [shown(added.member), ...(await body(ID)), await seen(subject, 'Remove', { ID })];
}

async function firstMembers(subject: Subject): Promise<Member[]> {
  for (;;) {
    const { members = [] } = await subject.exact<Members>('Cluster/MemberList', {
      linearizable: true,
    });
    if (members.every(({ name = '' }) => name !== '')) return members;
    await pause(50);
  }
}

function statusOf(subject: Subject): Promise<{ leader: string; header: { member_id: string } }> {
  return subject.exact('Maintenance/Status');
}

export const MEMBERS: Area = {
  name: 'members',
  setup: { members: 3 },
  behaviours: [
    {
      name: 'invalid peer URLs',
      async run(subject) {
        const lists = [
          [],
          [''],
          ['node:2380'],
          ['http://node'],
          ['ftp://node:1'],
          ['http://node:1/'],
          ['http://a:1', 'b'],
        ];
        return Promise.all(
          lists.map((peerURLs) => seen(subject, 'Add', { peerURLs, isLearner: true })),
        );
      },
    },
    {
      name: 'a member that does not exist, and a voter that is promoted',
      async run(subject) {
        const [voter] = await firstMembers(subject);
        const results = [await seen(subject, 'Promote', { ID: voter?.ID })];
        for (const ID of ['0', '77', UNKNOWN_ID]) {
          for (const method of ['Remove', 'Promote', 'Update']) {
            if (ID !== '0' || method === 'Promote')
              results.push(await seen(subject, method, { ID, peerURLs: URLS }));
          }
        }
        return results;
      },
    },
    {
      name: 'a learner that has not started',
      run: (subject) =>
        withMember(subject, { peerURLs: URLS, isLearner: true }, async (ID) => [
          await seen(subject, 'List', { linearizable: true }),
          await seen(subject, 'Add', { peerURLs: URLS.slice(1), isLearner: true }),
          await seen(subject, 'Add', { peerURLs: ['http://127.0.0.1:16999'], isLearner: true }),
          await seen(subject, 'Promote', { ID }),
        ]),
    },
    {
      name: 'a voter that has not started, and new URLs for it',
      async run(subject) {
        const [{ peerURLs } = {}] = await firstMembers(subject);
        return withMember(subject, { peerURLs: ['http://127.0.0.1:16999'] }, async (ID) => [
          await seen(subject, 'Add', { peerURLs, isLearner: true }),
          await seen(subject, 'Update', { ID, peerURLs }),
          await seen(subject, 'Update', { ID, peerURLs: URLS }),
          await seen(subject, 'Update', { ID, peerURLs: URLS.slice(1) }),
          await subject.call('KV/Put', { key: 'a' }),
        ]);
      },
    },
    {
      name: 'the leader is removed',
      async run(subject) {
        const { leader, header } = await statusOf(subject);
        const results: Json[] = [];
        // The member that this client talks to must stay.
        if (leader === header.member_id) {
          const other = (await firstMembers(subject)).find(({ ID }) => ID !== leader);
          await subject.exact('Maintenance/MoveLeader', { targetID: other?.ID });
        }
        let next = leader;
        while (next === header.member_id) next = (await statusOf(subject)).leader;
        results.push(await seen(subject, 'Remove', { ID: next }));
        return results;
      },
    },
  ],
};
