/** Bugs that stopped the service although a majority was healthy. */
import type { SourceBug } from '../bug.js';

export const AVAILABILITY: readonly SourceBug[] = [
  {
    name: 'lost-entries-not-resent',
    what: 'The leader ignores a follower that lost entries which it had acknowledged.',
    file: 'core/raft/replication.ts',
    edits: [
      {
        text: 'if (reply.lost === true && answersProbe) peer.matchIndex = logIndex(0);',
        replacement: '',
      },
    ],
    test: {
      file: 'core/raft/lost-entries.test.ts',
      name: 'gets them again from the same leader, and is counted again',
    },
  },
  {
    name: 'leases-wait-for-all',
    what: 'A new cluster refuses leases until all of its members have met.',
    file: 'services/leader/core/writes.ts',
    edits: [
      {
        text: 'const { session, caller } = request;',
        replacement: `const { session, caller } = request;
          if (operation.kind === 'grant' && context.store.formatLevel < 2) {
            return this.#replies.notDone(origin, 'overloaded', '');
          }`,
      },
    ],
    test: {
      file: 'services/node/core/requests/request-handler.test.ts',
      name: 'a lease outlives an election, and a new cluster grants it at once',
    },
  },
  {
    name: 'operators-do-not-wait',
    what: 'Calls of operators fail while an election runs.',
    file: 'services/proxy/backends/nodes/leader-calls.ts',
    edits: [{ text: 'waiting >= WAITING_MAX', replacement: 'true' }],
    test: {
      file: 'testing/end-to-end/commands/interruptions.long.test.ts',
      name: 'calls of operators wait for the next leader',
    },
  },
  {
    name: 'stop-cancels-watches',
    what: "A proxy that stops cancels the watches of etcd's clients, which then do not go on at another proxy.",
    file: 'services/proxy/api/core/watches/watch-stream.ts',
    edits: [
      {
        text: "this.#close(createFailure('watch-interrupted', message));",
        replacement:
          'for (const id of [...this.#byWatchId.keys()]) this.#cancel(id);\n' +
          "this.#close(createFailure('watch-interrupted', message));",
      },
    ],
    test: {
      file: 'testing/end-to-end/commands/interruptions.long.test.ts',
      name: 'a proxy that stops ends the stream of an etcd watch, and does not cancel the watch',
    },
  },
  {
    name: 'postponed-writes-fail',
    what: 'A new leader with users refuses the writes that it has no room to postpone.',
    file: 'services/leader/core/writes.ts',
    edits: [
      {
        text: 'this.throttle.add(',
        replacement: `if (this.throttle.size > 4_000) this.#replies.notDone(origin, 'overloaded', '');
          else this.throttle.add(`,
      },
    ],
    test: {
      file: 'services/node/core/requests/request-handler.test.ts',
      name: 'refuses none of many, and resumes them over several events',
    },
  },
  {
    name: 'slow-detours',
    what: 'The proxy waits as long for each follower that does not receive its writes as for the leader.',
    file: 'services/proxy/core/types.ts',
    edits: [{ text: 'forwarderStallMs: 400', replacement: 'forwarderStallMs: 1_500' }],
    test: {
      file: 'simulator/cluster/experiments/availability.long.test.ts',
      name: 'five nodes, of which only the last receives from the proxy',
    },
  },
  {
    name: 'unlimited-sessions',
    what: 'The cluster opens any number of sessions.',
    file: 'services/leader/core/sessions.ts',
    edits: [
      {
        text: 'sessionCount >= sessionsMax',
        replacement: 'sessionCount >= Infinity',
      },
    ],
    test: {
      file: 'services/node/core/requests/request-handler.test.ts',
      name: 'sessions in all, those that are being opened included',
    },
  },
  {
    name: 'all-sessions-expire-at-once',
    what: 'The leader ends all idle sessions in one event.',
    file: 'services/leader/core/expiry.ts',
    edits: [{ text: 'checked < EXPIRIES_MAX', replacement: 'checked < Infinity' }],
    test: {
      file: 'services/leader/core/expiry.test.ts',
      name: 'no look is at more than it may be',
    },
  },
  {
    name: 'base64-in-a-loop',
    what: 'A loop in JavaScript encodes binary values, and blocks the node.',
    file: 'core/kv/text/base64.ts',
    edits: [
      {
        text: 'return btoa(bytes);',
        replacement: `const digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
          let text = '';
          for (let at = 0; at < bytes.length; at += 3) {
            const bits = (bytes.charCodeAt(at) << 16) | (bytes.charCodeAt(at + 1) << 8) | bytes.charCodeAt(at + 2);
            for (let i = 0; i < 4; i++) text += at + i > bytes.length ? '=' : digits[(bits >> (18 - 6 * i)) & 63];
          }
          return text;`,
      },
    ],
    test: {
      file: 'core/kv/text/base64.test.ts',
      name: 'a large value takes about as much processor time as with btoa',
    },
  },
  {
    name: 'snapshot-slices-in-lines',
    what: 'A slice of a snapshot has a limit in lines, but none in bytes.',
    file: 'core/storage/snapshot/snapshots.ts',
    edits: [{ text: 'next(linesMax, BATCH_CHARS_MAX)', replacement: 'next(linesMax, Infinity)' }],
    test: {
      file: 'core/storage/log/log-memory.test.ts',
      name: 'a slice of a snapshot is bounded in bytes, however long its lines are',
    },
  },
  {
    name: 'connections-take-all-files',
    what: 'The limits of connections ignore how many files the process may open.',
    file: 'runtime/lifecycle/open-files.ts',
    edits: [
      {
        text: 'if (countDescriptors(requested) <= descriptors) return requested;',
        replacement: 'return requested;',
      },
    ],
    test: {
      file: 'runtime/lifecycle/open-files.test.ts',
      name: 'the ports leave files for the process itself, whatever its limit',
    },
  },
  {
    name: 'emfile-fails-the-disk',
    what: 'A lack of file descriptors counts as a failed disk.',
    file: 'services/node/process/files/disk.ts',
    edits: [
      { text: 'if (!isOutOfDescriptors(error)) return failure;', replacement: 'return failure;' },
    ],
    test: {
      file: 'services/node/process/files/disk.test.ts',
      name: 'without a file descriptor an operation waits until there is one, and fails nothing',
    },
  },
  {
    name: 'last-address-unused',
    what: 'A peer is unreachable while its name does not resolve.',
    file: 'runtime/rpc/transport/host-names.ts',
    edits: [{ text: 'if (known.length === 0) return answer;', replacement: 'return answer;' }],
    test: {
      file: 'runtime/rpc/transport/host-names.test.ts',
      name: 'the address that answered is dialled before others that only resolved',
    },
  },
  {
    name: 'replaced-leader-refused',
    what: 'A voter that has missed a replacement refuses the new member, also as its leader.',
    file: 'services/node/core/members.ts',
    edits: [{ text: 'recordedAt > known.recordedAt', replacement: 'false' }],
    test: {
      file: 'services/node/core/members.test.ts',
      name: 'a peer with a newer record is accepted, and one with an older record is not',
    },
  },
  {
    name: 'old-records-trusted',
    what: 'A node that gets the log anew trusts the records from before its own removal.',
    file: 'services/node/core/members.ts',
    edits: [{ text: 'return !isVoterOrLeader && store', replacement: 'return false && store' }],
    test: {
      file: 'services/node/core/members.test.ts',
      name: 'whether old records may be outdated, for a node that has not come to its record',
    },
  },
];
