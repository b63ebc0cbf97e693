/** Bugs in watch streams, locks, elections, logins and changes of members. Each proves one check of the simulator. */
import type { SourceBug } from '../bug.js';

const file = 'simulator/cluster/etcd-api/courses.long.test.ts';
const WATCHES = { file, name: 'watch streams send each event once, in order and in time' };
const LOCKS = {
  file,
  name: 'candidates win one at a time and in order, and cancelled ones leave no key',
};
const LOGINS = {
  file,
  name: 'logins end and are renewed, guesses wait, and nobody gets more than their rights',
};

export const ETCD_API: readonly SourceBug[] = [
  {
    name: 'overwritten-change-acknowledged',
    what: 'A deposed leader says OK for a change of the members that its successor overwrites.',
    file: 'services/leader/core/proposals.ts',
    edits: [
      {
        text: 'this.#replies.unknown(proposal, reason);',
        replacement: `const { command } = proposal;
          if (command.kind === 'write' && command.operation.kind === 'change-member' && !command.operation.refusal)
            this.#replies.applied(proposal, command, { ...command.operation, revision: 1 });
          else this.#replies.unknown(proposal, reason);`,
      },
    ],
    test: { file, name: 'changes of members and transfers get true answers' },
  },
  {
    name: 'progress-ahead-of-events',
    what: 'A stream reports the newest revision of the cluster as its progress, although a watch is behind.',
    file: 'services/proxy/api/core/watches/watch-progress.ts',
    edits: [
      {
        text: 'this.#answerRequests(round.limit);',
        replacement:
          'responses.writeStreamProgress(watches.values(), this.#dependencies.headers.revision);',
      },
    ],
    test: WATCHES,
  },
  {
    name: 'progress-behind-events',
    what: 'A stream reports the revision of its slowest watch, although another has sent later events.',
    file: 'services/proxy/api/core/watches/watch-progress.ts',
    edits: [
      {
        text: 'round.chooseLimit(started, responses.reportedRevision);',
        replacement: 'void started;',
      },
      { text: 'revision < responses.reportedRevision || ', replacement: '' },
    ],
    test: WATCHES,
  },
  {
    name: 'full-stream-stalls-watch',
    what: 'A watch gets no credit for the message that fills its stream, so it stops after a few of them.',
    file: 'services/proxy/api/core/watches/watch-stream.ts',
    edits: [
      {
        text: 'this.#ports.acknowledge(watch.callId);',
        replacement: 'if (!this.#responses.isFull) this.#ports.acknowledge(watch.callId);',
      },
    ],
    test: WATCHES,
  },
  {
    name: 'revision-sent-in-pieces',
    what: 'The parts of a large revision reach the client as separate responses.',
    file: 'services/proxy/api/core/watches/served-watch.ts',
    edits: [
      {
        text: 'update.fragment ? update.revision - 1 : update.revision',
        replacement: 'update.revision',
      },
    ],
    test: WATCHES,
  },
  {
    name: 'fragments-too-large',
    what: 'A fragment has more events than fit into it.',
    file: 'services/proxy/api/core/watches/watch-updates.ts',
    edits: [{ text: 'bytes + event.length >= bytesMax', replacement: 'bytes > bytesMax' }],
    test: WATCHES,
  },
  {
    name: 'unread-events-count-forever',
    what: 'What a client has not read still counts after its stream has ended.',
    file: 'services/proxy/api/core/watches/watch-stream.ts',
    edits: [{ text: 'this.#backlog.clear();', replacement: '' }],
    test: WATCHES,
  },
  {
    name: 'lock-won-out-of-turn',
    what: 'The candidates are ordered by their keys, and not by their age.',
    file: 'services/proxy/api/core/locks-and-elections.ts',
    edits: [{ text: 'SortTarget.CREATE', replacement: 'SortTarget.KEY' }],
    test: LOCKS,
  },
  {
    name: 'cancelled-candidate-stays',
    what: 'The request that deletes the key of a cancelled candidate is cancelled too.',
    file: 'services/proxy/api/core/locks-and-elections.ts',
    edits: [{ text: "{ key } }] }, 'detached');", replacement: '{ key } }] });' }],
    test: LOCKS,
  },
  {
    name: 'candidate-not-woken',
    what: 'A candidate misses the first change after its read, and waits forever.',
    file: 'services/proxy/api/core/locks-and-elections.ts',
    edits: [{ text: 'startRevision: revision + 1', replacement: 'startRevision: revision + 2' }],
    test: LOCKS,
  },
  {
    name: 'observer-misses-values',
    what: 'Observe sends each leader, but not its new values.',
    file: 'services/proxy/api/core/locks-and-elections.ts',
    edits: [
      {
        text: 'leader !== undefined && kv?.key !== leader.key) continue;',
        replacement:
          'leader !== undefined && type === EventType.PUT) { revision = kv?.modRevision; continue; }',
      },
    ],
    test: LOCKS,
  },
  {
    name: 'guesses-do-not-wait',
    what: 'In front of etcd, the next login does not wait after a wrong password.',
    file: 'services/proxy/backends/etcd/core/logins.ts',
    edits: [{ text: 'done(dequeued, wasWrong, now)', replacement: 'done(dequeued, false, now)' }],
    test: LOGINS,
  },
  {
    name: 'cancelled-guess-not-counted',
    what: 'A guesser can cancel a login before it counts as wrong.',
    file: 'services/proxy/backends/etcd/core/logins.ts',
    edits: [{ text: 'request, true);', replacement: 'request, false);' }],
    test: LOGINS,
  },
  {
    name: 'own-login-not-renewed',
    what: 'The proxy logs in at etcd only once.',
    file: 'services/proxy/backends/etcd/core/own-user.ts',
    edits: [{ text: 'this.#token = decode(', replacement: 'this.#token ||= decode(' }],
    test: LOGINS,
  },
  {
    name: 'login-outlives-password',
    what: 'A login goes on after the password is set again.',
    file: 'core/kv/auth/auth.ts',
    edits: [{ text: " || change === 'set-password';", replacement: ';' }],
    test: LOGINS,
  },
];
