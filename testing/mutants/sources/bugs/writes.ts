/** Bugs that lost or changed writes, or sent them to the wrong place, and bugs in settings. */
import type { SourceBug } from '../bug.js';

export const WRITES: readonly SourceBug[] = [
  {
    name: 'lock-of-one-kernel',
    what: 'A process takes a directory if it cannot reach the socket of the holder.',
    file: 'runtime/lifecycle/lock/acquire.ts',
    edits: [
      {
        text: "if (!(isSameMount || isSameDisk) || record.socket === null) return 'unknown';",
        replacement: "if (!(isSameMount || isSameDisk) || record.socket === null) return 'gone';",
      },
    ],
    test: {
      file: 'runtime/lifecycle/lock/acquire.test.ts',
      name: 'on another host, a holder counts as alive while it renews its record',
    },
  },
  {
    name: 'lost-lock-unnoticed',
    what: 'A paused process continues after another one has taken its directory.',
    file: 'runtime/lifecycle/lock/directory-lock.ts',
    edits: [
      {
        text: 'if (found.record?.token !== this.#record.token) throw this.#markLost(explainLoss(found));',
        replacement: '',
      },
    ],
    test: {
      file: 'runtime/lifecycle/lock/acquire.test.ts',
      name: 'a paused holder must check its lock again, and notices that it lost the directory',
    },
  },
  {
    name: 'folder-cluster-ignored',
    what: 'The client uses the default port, and not the cluster of its folder.',
    file: 'runtime/config/client.ts',
    edits: [
      {
        text: 'findDirectoryCluster(join(workingDirectory, DATA_ROOT))',
        replacement: "{ type: 'none' }",
      },
    ],
    test: {
      file: 'runtime/config/sources/directory-cluster.test.ts',
      name: 'uses the cluster that runs in its folder, and checks its id',
    },
  },
  {
    name: 'aborted-put-sent',
    what: 'The client sends a put whose signal is already aborted.',
    file: 'services/client/library/calls.ts',
    edits: [
      {
        text: "if (signal?.aborted) return Promise.reject(notSentError('cancelled', requestId));",
        replacement: '',
      },
    ],
    test: {
      file: 'services/client/library/signals.test.ts',
      name: 'nothing is sent, and it was not done',
    },
  },
  {
    name: 'json-loses-quotes',
    what: 'The prompt removes the quotes inside a word.',
    file: 'services/client/cli/prompt/shell-words.ts',
    edits: [{ text: ': readBareWord(line, from)', replacement: ': readQuotedWord(line, from)' }],
    test: { file: 'services/client/cli/prompt/shell-words.test.ts', name: 'set json {"a":1}' },
  },
  {
    name: 'start-ignores-environment',
    what: 'npm start ignores NODES and PROXY_PORT in the environment.',
    file: 'runtime/config/local-cluster.ts',
    edits: [
      {
        text: 'openSources({}, [], environment, directory)',
        replacement: 'openSources({}, [], {}, directory)',
      },
    ],
    test: { file: 'tools/cluster/settings-sources.test.ts', name: 'reads PROXY_PORT' },
  },
  {
    name: 'service-link-as-setting',
    what: 'PROXY_PORT=tcp://... from Kubernetes is read as a setting.',
    file: 'runtime/config/sources/names.ts',
    edits: [{ text: "if (name.endsWith('_PORT'))", replacement: 'if (false)' }],
    test: { file: 'runtime/config/config.test.ts', name: 'are ignored, with a remark' },
  },
];
