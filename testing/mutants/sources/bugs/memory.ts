/** Bugs that let clients or large files use memory and time without a limit. */
import type { SourceBug } from '../bug.js';

export const MEMORY: readonly SourceBug[] = [
  {
    name: 'unary-answer-collected-first',
    what: 'The proxy collects a whole answer before it checks the size.',
    file: 'dashboard/server/answer-limit.ts',
    edits: [
      {
        text: 'reply.outcome === Outcome.ok &&',
        replacement: 'reply.outcome === Outcome.ok && !more &&',
      },
    ],
    test: {
      file: 'dashboard/server/answer-limit.test.ts',
      name: 'an answer that is too long is refused and cancelled as soon as it is, and the rest is dropped',
    },
  },
  {
    name: 'unlimited-timeout',
    what: 'A request may wait for 49 days.',
    file: 'core/session/frames.ts',
    edits: [{ text: 'defaultMs, max)', replacement: 'defaultMs, Infinity)' }],
    test: {
      file: 'services/node/core/requests/request-handler.test.ts',
      name: 'no read waits for longer than ten minutes',
    },
  },
  {
    name: 'abandoned-range-stays',
    what: 'A range that nobody reads keeps old versions until its timeout.',
    file: 'services/node/core/reads/long-ranges.ts',
    edits: [
      {
        text: 'Math.min(read.dueAt, lastSentAt + stallTimeoutMs(read))',
        replacement: 'read.dueAt',
      },
    ],
    test: {
      file: 'services/node/core/reads/long-ranges.test.ts',
      name: 'one whose parts nobody takes is ended, and lets the history go',
    },
  },
  {
    name: 'waiting-reads-scanned',
    what: 'Each event checks all reads that wait for a revision.',
    file: 'services/node/core/reads/pending-reads.ts',
    edits: [
      {
        text: 'if (first !== undefined && first.key <= revision) return this.#takeRevisionWaiter(first.item);',
        replacement: `for (const waiters of this.#revisionWaiters.values()) {
            for (const { byRevision: { item: read } } of waiters.values()) if (read.minRevision <= revision) return this.#takeRevisionWaiter(read);
          }`,
      },
    ],
    test: {
      file: 'services/node/core/reads/pending-reads.test.ts',
      name: 'an event does not check the reads that wait for a later revision',
    },
  },
  {
    name: 'log-file-decoded-at-once',
    what: 'A restart decodes each log file at once, and keeps it as one piece.',
    file: 'core/storage/log/log-scanner.ts',
    edits: [
      { text: 'const BLOCK_BYTES = 256 * 1024;', replacement: 'const BLOCK_BYTES = Infinity;' },
    ],
    test: {
      file: 'core/storage/log/log-memory.test.ts',
      name: 'a start keeps the log in pieces that can be let go one by one',
    },
  },
  {
    name: 'backup-decoded-at-once',
    what: 'A backup or snapshot is decoded into one string, which fails above 512 MiB.',
    file: 'core/storage/snapshot/line-file.ts',
    edits: [
      {
        text: 'feed(bytes: Uint8Array): void {',
        replacement: `#parts: Uint8Array[] = [];
          feed(bytes: Uint8Array): void { this.#parts.push(new Uint8Array(bytes)); }
          #decode(bytes: Uint8Array): void {`,
      },
      {
        text: 'end(): LineFile<Header> | string {',
        replacement: 'end(): LineFile<Header> | string { this.#decode(concatenate(this.#parts));',
      },
    ],
    test: {
      file: 'core/storage/snapshot/backup.test.ts',
      name: 'the reader keeps only the last line, so a file may be larger than any string',
    },
  },
  {
    name: 'large-change-to-all-at-once',
    what: 'A node sends a large change to hundreds of watches in one event.',
    file: 'services/node/core/watches/watch-feed.ts',
    edits: [{ text: 'Math.max(1, bytes / MESSAGE_BYTES)', replacement: '1' }],
    test: {
      file: 'services/node/core/watches/watches.test.ts',
      name: 'get a large value a few at a time',
    },
  },
  {
    name: 'late-entries-kept',
    what: 'Entries that become durable after their snapshot stay in memory.',
    file: 'services/node/core/apply/snapshots.ts',
    edits: [{ text: 'raft.durableIndex < keepAfter', replacement: 'false' }],
    test: {
      file: 'services/node/core/raft-driver.test.ts',
      name: 'entries that become durable after their snapshot leave the memory then',
    },
  },
];
