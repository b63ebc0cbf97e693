/** Bugs that gave a wrong picture of the health of a cluster. */
import type { SourceBug } from '../bug.js';

export const HEALTH: readonly SourceBug[] = [
  {
    name: 'refused-node-healthy',
    what: 'A node does not report that its peers refuse it.',
    file: 'services/node/core/health/node-health.ts',
    edits: [
      {
        text: 'if (first === undefined || admitted + 1 > voters / 2) return null;',
        replacement: 'return null;',
      },
    ],
    test: {
      file: 'services/node/core/members.test.ts',
      name: 'those that refuse it matter once the others are no majority with it',
    },
  },
  {
    name: 'page-healthy-without-proxy',
    what: 'The page shows the last status as current after it lost its proxy.',
    file: 'dashboard/src/state/unknown-status.ts',
    edits: [{ text: 'return {', replacement: 'return status; return {' }],
    test: {
      file: 'dashboard/src/state/unknown-status.test.ts',
      name: 'no node is shown as alive while the proxy is silent',
    },
  },
  {
    name: 'page-failed-to-fetch',
    what: 'Without its proxy, the page answers an action with "Failed to fetch".',
    file: 'dashboard/src/sources/proxy-api.ts',
    edits: [
      {
        text: 'throw new Error(t(changes ? OUTCOME_UNKNOWN_TEXT : NO_ANSWER_TEXT), { cause });',
        replacement: 'throw cause;',
      },
    ],
    test: {
      file: 'dashboard/src/sources/live-source.test.ts',
      name: 'without the proxy, an action says that its outcome is unknown',
    },
  },
  {
    name: 'slow-election-unreported',
    what: 'kill leader gives up if the election takes longer than the proxy keeps a write.',
    file: 'tools/cluster/failover.ts',
    edits: [
      {
        text: 'if (!isRetryable || performance.now() > deadlineMs) throw error;',
        replacement: 'throw error;',
      },
    ],
    test: {
      file: 'testing/end-to-end/failover/health.long.test.ts',
      name: 'a killed leader is reported, however long the election takes',
    },
  },
  {
    name: 'doctor-needs-endpoints',
    what: 'doctor asks RELEVO_ENDPOINTS even on a host that has only NODES.',
    file: 'services/client/cli/commands/doctor.ts',
    edits: [
      {
        text: 'addresses: nodes.map(({ host, port }) => endpointText(host, port)),',
        replacement: 'addresses: settings.endpoints,',
      },
    ],
    test: {
      file: 'testing/end-to-end/commands/doctor.long.test.ts',
      name: 'the settings that a proxy has are enough, with TLS as well',
    },
  },
  {
    name: 'doctor-skips-clocks',
    what: 'doctor does not check the clocks if the cluster uses TLS.',
    file: 'services/client/cli/commands/doctor.ts',
    edits: [
      {
        text: 'checkAnswers({ targets, expected }',
        replacement: 'checkAnswers({ targets, expected, profiles }',
      },
      {
        text: 'const findings = answers.map(',
        replacement:
          'const findings = (profiles instanceof TlsProblem || profiles.client !== null ? [] : answers).map(',
      },
    ],
    test: {
      file: 'testing/end-to-end/commands/doctor.long.test.ts',
      name: 'the settings that a proxy has are enough, with TLS as well',
    },
  },
  {
    name: 'scrape-without-certificate',
    what: 'The example for Prometheus cannot read the metrics of a cluster with TLS.',
    file: 'deploy/monitoring/prometheus/scrape-tls.yml',
    edits: [
      { text: 'cert_file:', replacement: '# cert_file:' },
      { text: 'key_file:', replacement: '# key_file:' },
    ],
    test: {
      file: 'testing/end-to-end/monitoring/scrape.long.test.ts',
      name: 'scrape-tls.yml reads the metrics of a cluster that is with certificates',
    },
  },
  {
    name: 'readyz-needs-certificate',
    what: '/readyz requires a client certificate, which load balancers do not have.',
    file: 'runtime/telemetry/http-port.ts',
    edits: [{ text: '!HEALTH_PATHS.has(path) && isRefused', replacement: 'isRefused' }],
    test: {
      file: 'testing/end-to-end/security/who-may-connect.test.ts',
      name: 'tells nobody whether the process is healthy, and nothing else',
    },
  },
  {
    name: 'old-term-in-watch',
    what: 'A watch that repeats old events gets them with the term of that time.',
    file: 'services/proxy/api/core/watches/watch-responses.ts',
    edits: [
      {
        text: '[this.#encode(fields, revision), ...events]',
        replacement:
          '[(((events[0] ?? {}) as { head?: Uint8Array }).head ??= this.#encode(fields, revision)), ...events]',
      },
    ],
    test: {
      file: 'services/proxy/api/core/watches/watch-stream.test.ts',
      name: 'watches share equal events, and each response has the current term',
    },
  },
];
