/** Mutants of the bookkeeping of the proxy, the admission and the client's session. */
import { COURSES } from '#simulator/cluster/etcd-api/courses.js';
import { FOLLOWERS_BEHIND } from '#simulator/mutants/catalogue/courses.js';
import type { Edit } from './edit.js';
import type { Course } from './worlds.js';

const STOPS: Course = {
  nodes: 3,
  kinds: ['stop-proxy'],
  fixed: {
    ...COURSES.locks.fixed,
    callersPerClient: 3,
    thinkMs: 30,
    etcdClients: { callers: 3, contenders: 2 },
  },
};

/** Many writes and reads at a proxy, with retries after a lost answer. */
const BUSY_PROXY: Course = {
  nodes: 3,
  kinds: ['break-streams', 'crash-leader'],
  strikeEveryMs: 500,
  fixed: {
    ...COURSES.locks.fixed,
    callersPerClient: 6,
    thinkMs: 10,
    directChance: 0,
    sliceUnits: 10,
    etcdClients: { callers: 2, inquirers: 2 },
  },
};

export const PROXY_EDITS: readonly Edit[] = [
  {
    name: 'the proxy does not confirm a parallel transaction',
    file: 'services/proxy/requests/parallel-reads.ts',
    right: 'isConfirmed({ pending: { ping }, reply: { evidence } }: HeldReply): boolean {',
    wrong: `isConfirmed({ pending: { ping, request }, reply: { evidence } }: HeldReply): boolean {
      if (request.method === METHODS.Txn.number) return true;`,
    symptom: 'came after',
    course: {
      ...FOLLOWERS_BEHIND,
      fixed: { ...FOLLOWERS_BEHIND.fixed, stressesParallelReads: true },
    },
  },
  {
    name: 'the proxy takes the answer to a retried write for a loss of writes',
    file: 'services/proxy/requests/lost-writes.ts',
    right: 'mustBeCurrent(pending.request.kind, pending.position, reply)',
    wrong: 'pending.request.kind === RequestKind.write',
    symptom: 'no false alarm',
    course: BUSY_PROXY,
  },
  {
    name: 'the proxy takes a late answer for a loss of writes',
    file: 'services/proxy/requests/lost-writes.ts',
    right: 'const expected = pending.committedRevision;',
    wrong: 'const expected = this.#committed.value;',
    symptom: 'no false alarm',
    course: BUSY_PROXY,
  },
  {
    name: 'the proxy takes the revision of one diverged node for committed',
    file: 'services/proxy/requests/committed-revision.ts',
    right: 'Math.min(revision, other.revision)',
    wrong: 'revision',
    symptom: 'no false alarm',
    course: 'diverged node',
  },
  {
    name: 'the proxy believes a diverged leader that the followers contradict',
    file: 'services/proxy/requests/committed-revision.ts',
    right: 'witness.isContradicted = true;\n  witness.leaderRevision = 0;',
    wrong: '',
    symptom: 'no false alarm',
    course: 'diverged node',
  },
  {
    name: 'the proxy takes the old answer of one diverged node for a loss of writes',
    file: 'services/proxy/requests/lost-writes.ts',
    right: 'pending.tooOldAt === null && !isOnlyVoter',
    wrong: 'false',
    symptom: 'no false alarm',
    course: 'diverged node',
  },
  {
    name: 'the router never lowers the bytes of its queue',
    file: 'services/proxy/election-queue.ts',
    right: 'this.#bytes -= pending.bytes;',
    wrong: '',
    symptom: 'the election queue counts its bytes',
    course: COURSES.locks,
  },
  {
    name: 'the router waits for ever for a withdrawn call',
    file: 'core/envelope/outgoing-calls.ts',
    right: 'this.#withdrawn.delete(id);',
    wrong: '',
    symptom: 'the server has ended each withdrawn call',
    course: COURSES.locks,
  },
  {
    name: 'the admission keeps a watch that has ended',
    file: 'core/admission/stream-admission.ts',
    right: 'if (!more) this.#streaming.delete(id);',
    wrong: 'if (!more) continue;',
    symptom: 'the router has the calls that a connection awaits',
    course: { ...COURSES.locks, fixed: { ...COURSES.locks.fixed, watchers: 2 } },
  },
  {
    name: 'a watch stream keeps the call of a cancelled watch',
    file: 'services/proxy/api/watches/watch-stream.ts',
    right: 'this.#byCallId.delete(watch.callId);',
    wrong: '',
    symptom: 'each watch of a stream has a call, or is paused',
    course: COURSES.watches,
  },
  {
    name: 'a client keeps the advice of a reply whose outcome it changes',
    file: 'library/session/settlements.ts',
    right: 'becameUnknown ? restateAsUnknown(reply) : reply.message',
    wrong: 'reply.message',
    symptom: 'a message agrees with its outcome',
    course: {
      nodes: 3,
      kinds: ['crash-all', 'break-streams'],
      fixed: { callTimeoutMs: 500, faultsMs: 8_000 },
    },
  },
  {
    name: 'a client awaits a write that has its answer',
    file: 'library/session/settlements.ts',
    right: 'this.#session.writeSession.release(call, /* succeeded */ true);',
    wrong: '',
    symptom: 'a session awaits only unsettled writes',
    course: COURSES.locks,
  },
  {
    name: 'a watch in front of etcd never lowers its queued bytes',
    file: 'services/proxy/over-etcd/watches/member-watch.ts',
    right: 'this.#queuedBytes -= message.payload.length;',
    wrong: '',
    symptom: 'a watch counts its queued bytes',
    course: 'over etcd',
  },
  {
    name: 'a write in front of etcd keeps its record',
    file: 'services/proxy/over-etcd/exactly-once/records.ts',
    right: 'this.#freeRecords.push(record);',
    wrong: '',
    symptom: 'each record is free again',
    course: 'over etcd',
  },
  {
    name: 'a shutdown forgets the calls of the API',
    file: 'services/proxy/shutdown.ts',
    right: 'this.#openCalls + this',
    wrong: 'this',
    symptom: 'the calls that it has accepted',
    course: STOPS,
  },
  {
    name: 'a shutdown forgets the calls of envelope streams',
    file: 'services/proxy/router.ts',
    right: "this.#clients.countCalls('stream')",
    wrong: '0',
    symptom: 'the calls that it has accepted',
    course: STOPS,
  },
  {
    name: 'a shutdown refuses the requests of accepted calls',
    file: 'services/proxy/router.ts',
    right: "refuses = 'streams'",
    wrong: "refuses = 'everybody'",
    symptom: 'a stopping proxy serves the calls',
    course: STOPS,
  },
  {
    name: 'a shutdown waits for calls that have ended',
    file: 'services/proxy/shutdown.ts',
    right: 'this.#openCalls -= 1;',
    wrong: '',
    symptom: 'waits only for open calls',
    course: STOPS,
  },
];
