/** Changes of members and transfers, in the situations that random worlds do not reach or cannot judge. */
import { asAdmitted } from '#core/admission/admission.js';
import type { NewRequest } from '#core/api/methods.js';
import { decode } from '#core/protobuf/index.js';
import { emptyRequest, RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import { AlarmAction, AlarmType, ChangeMemberResponse } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { seeds } from '#testing/jest/seed.js';
import { sized } from '#testing/jest/size.js';
import { ApiClient, encoded, type Script } from './etcd-api/client.js';
import { quietPlan } from './experiments/availability.js';
import { around } from './faults/cuts.js';
import type { SimulatedNode } from './node/node.js';
import type { Parameters } from './plan.js';
import { Random } from './random.js';
import { Replica } from './state-machines.js';
import { Trace } from './trace.js';
import { World } from './world.js';

const DIRECT_CONNECTION = 1e9;

/** Makes one call through a proxy. */
class Caller extends ApiClient {
  answer: string | null = null;

  constructor(
    world: World,
    number: number,
    private readonly change: NewRequest<'ChangeMember'>,
  ) {
    super(
      { world, number, name: 'operator', proxies: world.proxies, random: new Random(1) },
      'root',
    );
  }

  protected *work(): Script {
    const result = yield* this.call('ChangeMember', encoded('ChangeMember', this.change), 30_000);
    this.answer = result.outcome === 'ok' ? 'ok' : result.code;
  }
}

class Cluster extends World {
  private lastId = 200;

  constructor(
    seed = 1,
    fixed: Partial<Parameters> = {},
    private readonly replies: Reply[] = [],
  ) {
    super(quietPlan(seed, { clients: 0, etcdClients: {}, ...fixed }), new Trace(null), null, {
      makeReplica: (config, from, ports) => {
        const network = Object.create(ports.network) as typeof ports.network;
        network.reply = (connection, batch) =>
          connection === DIRECT_CONNECTION
            ? void replies.push(...batch)
            : ports.network.reply(connection, batch);
        return new Replica(config, from, { ...ports, network });
      },
    });
    this.begin();
    this.run(4_000);
  }

  /** The leader of the newest term is the first. */
  get byRole() {
    const termLed = ({ replica }: SimulatedNode) =>
      replica?.raft.role === 'leader' ? replica.raft.term : 0;
    return this.nodes.slice().sort((a, b) => termLed(b) - termLed(a)) as [
      SimulatedNode,
      SimulatedNode,
      SimulatedNode,
    ];
  }

  get membership() {
    return this.invariants.changes.membership;
  }

  until(isDone: () => boolean): void {
    expect(isDone() || this.run(this.now + 30_000, isDone)).toBe(true);
  }

  change(change: NewRequest<'ChangeMember'>, meanwhile?: () => void): string | null {
    const caller = new Caller(this, ++this.lastId, { address: `call:${this.lastId}`, ...change });
    this.put(caller);
    caller.start();
    meanwhile?.();
    this.until(() => caller.answer !== null);
    return caller.answer;
  }

  /** Gives the requests to the leader in one event. */
  send(...given: Partial<Request>[]): Reply[] {
    const requests = given.map((each) => ({ ...emptyRequest(++this.lastId, 0), ...each }));
    const [leader] = this.byRole;
    leader.replica?.handle(
      { type: 'requests', connection: DIRECT_CONNECTION, requests: asAdmitted(requests) },
      leader.clock,
    );
    this.until(() => this.replies.length === requests.length);
    return this.replies.splice(0);
  }

  /** Returns a function that numbers changes in a new session. */
  openSession() {
    const session = this.send({ kind: RequestKind.openSession })[0]?.session ?? 0;
    return (sequence: number, action: string, id: number, lowestAwaited = 1) => {
      const request = encodeRequest('ChangeMember', { action, id, address: `own:${sequence}` });
      return { ...request, session, sequence, lowestAwaited };
    };
  }
}

let cluster: Cluster;
beforeEach(() => void (cluster = new Cluster()));

const codesOf = (...requests: Partial<Request>[]) =>
  cluster.send(...requests).map(({ code }) => code || 'ok');

test.each([
  ['add', 8, [8, 9]],
  ['remove', 9, []],
])('%s succeeds although a new leader overwrites its first entry', (action, id, learners) => {
  expect(cluster.change({ action: 'add', id: 9 })).toBe('ok');
  const [leader] = cluster.byRole;
  for (const [from, to] of around(leader, cluster.nodes)) cluster.network.cut(from, to);
  const answer = cluster.change({ action, id }, () => {
    cluster.until(() => leader.replica?.raft.membership.learners.length === learners.length);
    expect(cluster.membership.learners).toEqual([9]);
  });
  expect([answer, cluster.membership.learners]).toEqual(['ok', learners]);
});

test('an addition whose answer is lost with its leader happens once, and keeps its address', () => {
  const [leader, follower] = cluster.byRole;
  const answer = cluster.change({ action: 'add', address: 'dee:1' }, () => {
    cluster.until(() => follower.replica?.raft.membership.learners.length === 1);
    leader.crash('killed');
  });
  expect(answer).toBe('ok');
  const members = cluster.byRole[0].replica?.cluster.list('logged').members;
  expect(members?.filter(({ learner }) => learner)).toMatchObject([{ address: 'dee:1' }]);
});

test.each(seeds(sized(4, 2)))(
  'with users, voters are replaced through the proxies while each change loses a leader (seed %i)',
  (seed) => {
    cluster = new Cluster(seed, { spares: 2, proxies: 2, hasUsers: true, maintainers: 0 });
    const random = new Random(seed);
    const findLeader = () => {
      cluster.until(() => cluster.byRole[0].replica?.raft.role === 'leader');
      return cluster.byRole[0];
    };
    // A new password would end the operator's login, which may leave an outcome unknown.
    for (const client of cluster.etcdClients) client.calling = false;
    cluster.until(() => !cluster.etcdClients.some(({ busy }) => busy));
    expect(findLeader().replica?.store.auth.enabled).toBe(true);

    const changeDuringFailover = (action: string, { id }: SimulatedNode) => {
      const { commitIndex = 0 } = findLeader().replica?.raft ?? {};
      const members = cluster.nodes;
      cluster.until(() =>
        members.every(({ replica }) => (replica?.store.appliedIndex ?? 0) >= commitIndex),
      );
      const before = JSON.stringify(cluster.membership);
      const hasEntry = ({ replica }: SimulatedNode) =>
        JSON.stringify(replica?.raft.membership) !== before;
      const answer = cluster.change({ action, id }, () => {
        // The leader dies before the entry exists, while only it has the entry, or when a follower has it too.
        const copies = random.below(3);
        cluster.until(() => members.filter(hasEntry).length >= copies);
        const leader = findLeader();
        leader.crash('killed');
        leader.start();
      });
      expect([action, answer]).toEqual([action, 'ok']);
    };

    for (const spare of cluster.allNodes.slice(3)) {
      const leaving = random.pick(cluster.nodes);
      changeDuringFailover('add', spare);
      spare.inService = true;
      spare.start();
      cluster.until(() => Boolean(spare.replica?.store.memberOf(spare.id)?.storeId));
      changeDuringFailover('promote', spare);
      changeDuringFailover('remove', leaving);
      leaving.inService = false;
      expect(cluster.membership).toMatchObject({
        voters: cluster.nodes.map(({ id }) => id),
        learners: [],
      });
    }
  },
);

test('no member gets an id that does not fit into a message', () => {
  expect(cluster.change({ action: 'add', id: 2 ** 32 - 2 })).toBe('ok');
  expect(cluster.change({ action: 'add' })).toBe('invalid');
});

test('a leader hands over, and its successor removes it', () => {
  const [leader, ...others] = cluster.byRole;
  const startedAt = cluster.now;
  expect(cluster.change({ action: 'remove', id: leader.id })).toBe('ok');
  expect(cluster.membership.voters).toEqual(others.map(({ id }) => id));
  expect(cluster.now - startedAt).toBeLessThan(cluster.plan.electionTimeoutMsMin);
});

test('a new leader does not count its silent predecessor as a voter that answers', () => {
  const [leader] = cluster.byRole;
  for (const [from, to] of around(leader, cluster.nodes)) cluster.network.cut(from, to);
  cluster.until(
    () => cluster.byRole[0] !== leader && cluster.byRole[0].replica?.raft.role === 'leader',
  );
  const healthy = cluster.byRole.findLast((node) => node !== leader);
  expect(codesOf(encodeRequest('ChangeMember', { action: 'remove', id: healthy?.id }))).toEqual([
    'no-quorum-left',
  ]);
});

test('a copy of a change gets the first answer, and changes nothing', () => {
  const numbered = cluster.openSession();
  const [early, removal] = [numbered(1, 'remove', 9), numbered(3, 'remove', 9)];
  expect(codesOf(early, numbered(2, 'add', 9), early)).toEqual([
    'member-not-found',
    'ok',
    'member-not-found',
  ]);
  expect(codesOf(removal, numbered(4, 'add', 9), removal)).toEqual(['ok', 'ok', 'ok']);
  expect(codesOf(numbered(5, 'update', 9, 5), removal)).toEqual(['ok', 'answer-forgotten']);
  cluster.send({ kind: RequestKind.closeSession, session: removal.session });
  expect(codesOf(removal)).toEqual(['session-expired']);
  expect(cluster.membership.learners).toEqual([9]);
});

test('the answer to a change, and to its copy, lists the members after it', () => {
  const numbered = cluster.openSession();
  const changes = ['add', 'update', 'remove'].map((action, at) => numbered(at + 1, action, 9));
  const lists = cluster
    .send(...changes.flatMap((change) => [change, change]))
    .map(({ payload }) => decode(ChangeMemberResponse, payload).members);
  expect(lists.map(({ length }) => length)).toEqual([4, 4, 4, 4, 3, 3]);
  const addresses = lists.map((members) => members.find(({ id }) => id === 9)?.address);
  expect(addresses).toEqual(['own:1', 'own:1', 'own:2', 'own:2', undefined, undefined]);
});

test('a change is acknowledged if its session ends between its check and its entry', () => {
  const addition = cluster.openSession()(1, 'add', 9);
  expect(codesOf({ kind: RequestKind.closeSession, session: addition.session }, addition)).toEqual([
    'ok',
    'ok',
  ]);
  expect(cluster.membership.learners).toEqual([9]);
});

test('the alarm CORRUPT prevents no change', () => {
  expect(
    codesOf(
      encodeRequest('ChangeAlarm', { action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT }),
    ),
  ).toEqual(['ok']);
  for (const action of ['add', 'update', 'remove'])
    expect(cluster.change({ action, id: 9 })).toBe('ok');
});

function transferTo(to: number) {
  const [{ id, replica }] = cluster.byRole;
  return encodeRequest('TransferLeadership', { to, from: id, term: replica?.raft.term });
}

test('only its target acknowledges a transfer, and a late copy moves nothing', () => {
  const [, second, third] = cluster.byRole;
  const [first = {}] = [second, third].map((target) => {
    const request = transferTo(target.id);
    expect(codesOf(request)[0]).toMatch(/^not?-leader$/);
    cluster.until(() => cluster.byRole[0] === target);
    expect(codesOf(request)).toEqual(['ok']);
    return request;
  });
  expect(codesOf(first)).toEqual(['other-leader']);
  expect(third.replica?.raft).toMatchObject({ role: 'leader', transferTarget: null });
});

test('a transfer fails if its target is silent, and one to any voter tries the next', () => {
  const [leader, silent, healthy] = cluster.byRole;
  for (const [from, to] of around(silent, cluster.nodes)) cluster.network.cut(from, to);
  cluster.send(transferTo(0));
  cluster.until(() => cluster.byRole[0] === healthy);
  const [request, startedAt] = [transferTo(silent.id), cluster.now];
  expect(codesOf(request, request)).toEqual(['not-handed-over', 'not-handed-over']);
  // Writes wait during an attempt, so the copies must share one.
  expect(cluster.now - startedAt).toBeLessThan(2 * cluster.plan.electionTimeoutMsMin);
  expect(leader.replica?.raft.leader).toBe(healthy.id);
});

test('a change is refused if its user loses the role root while it waits for another change', () => {
  const users = ['root', 'eve'].flatMap((user) => [
    encodeRequest('UserAdd', { name: user, options: { noPassword: true } }),
    encodeRequest('UserGrantRole', { user, role: 'root' }),
  ]);
  cluster.send(...users, encodeRequest('AuthEnable', {}));
  const requests = [
    encodeRequest('UserRevokeRole', { name: 'eve', role: 'root' }),
    ...[8, 9].map((id) =>
      encodeRequest('ChangeMember', { action: 'add', id, address: `own:${id}` }),
    ),
  ].map((request, at) => ({ ...request, caller: { certificate: at < 2 ? 'root' : 'eve' } }));
  expect(codesOf(...requests)).toEqual(['ok', 'ok', 'permission-denied']);
  expect(cluster.membership.learners).toEqual([8]);
});

test('a change that does not fit the members is refused with its reason', () => {
  const [, follower] = cluster.byRole;
  expect(cluster.change({ action: 'add', id: 9 })).toBe('ok');
  expect(cluster.change({ action: 'promote', id: 9 })).toBe('learner-not-ready');
  expect(cluster.change({ action: 'promote', id: follower.id })).toBe('not-a-learner');
  expect(codesOf(transferTo(9))).toEqual(['bad-transferee']);
});

test("etcd's API adds one learner at most, and a voter that is promoted once it answers", () => {
  cluster = new Cluster(1, { spares: 1 });
  const spare = cluster.allNodes[3] as SimulatedNode;
  const add = (id: number, isLearner: boolean) =>
    cluster.change({ action: 'add', id, etcd: { peerUrls: [`http://n${id}:1`], isLearner } });
  expect([add(8, true), add(9, true)]).toEqual(['ok', 'too-many-learners']);
  expect([add(spare.id, false), cluster.membership.voters.length]).toEqual(['ok', 3]);
  spare.inService = true;
  spare.start();
  cluster.until(() => cluster.membership.voters.includes(spare.id));
});
