/** The settings of a proxy. ../proxy.ts loads and checks them, and .env.example shows their descriptions in this order. */
import * as parsers from '../parsers.js';
import { optionalSetting, setting } from '../setting.js';
import { BACKEND_SETTINGS } from './backend.js';
import { CLUSTER_SETTINGS, SERVICE_SETTINGS } from './shared.js';
import { DAY_MS } from './units.js';

export const PROXY_SETTINGS = {
  name: optionalSetting('PROXY_NAME', {
    default: 'proxy-PORT',
    description:
      'The name of this proxy in logs and tables. It helps to tell several proxies apart.',
    parser: parsers.name,
  }),
  host: setting('PROXY_HOST', {
    default: '127.0.0.1',
    description:
      'The address on which the proxy listens. By default only this machine can connect. Its ' +
      'private address, or 0.0.0.0 for all addresses, requires TLS_DIR or PLAINTEXT=all.',
    parser: parsers.listenAddress,
  }),
  port: setting('PROXY_PORT', {
    default: '2379',
    description: 'The port for clients. etcd has the same default.',
    parser: parsers.port,
  }),
  endpoints: optionalSetting('PROXY_ENDPOINTS', {
    unit: 'host:port, separated by commas',
    default: 'the address of this proxy',
    description:
      "The addresses of all proxies, as clients reach them. etcd's clients replace their own list " +
      'by this one. Set it if there are several proxies, or if clients use another address than ' +
      'this proxy does, for example that of a load balancer.',
    parser: parsers.endpoints,
  }),
  corsOrigins: optionalSetting('CORS', {
    unit: 'origins such as https://ui.example, separated by commas, or *',
    default: 'none',
    description:
      "The web pages that may call the JSON gateway from a browser, like etcd's --cors. With *, any " +
      'page that somebody opens in this network can read and write keys, unless authentication is ' +
      "enabled. The browser's client certificate logs a page in only if its origin is listed by name.",
    parser: parsers.origins,
  }),
  httpPort: setting('PROXY_HTTP_PORT', {
    default: '8080',
    description:
      'The port for health checks, metrics and the dashboard: /livez, /readyz, /metrics and /. If you ' +
      'do not set it, and 8080 is in use, the proxy takes a free port and logs it.',
    parser: parsers.port,
  }),
  dashboard: setting('DASHBOARD', {
    default: 'true',
    description:
      'Shows the dashboard on PROXY_HTTP_PORT. If other machines can connect to that port, the ' +
      'dashboard requires DASHBOARD_TOKEN.',
    parser: parsers.boolean,
  }),
  dashboardToken: optionalSetting('DASHBOARD_TOKEN', {
    unit: '16 to 200 letters, digits, - or _',
    default: 'none; only this machine can see the dashboard, and it cannot change anything',
    description:
      'The secret that the dashboard needs before it can change anything. If other machines can ' +
      'connect, it also needs the token to show the cluster. npm start creates a new token for ' +
      'each run and prints it in the address of the dashboard, after the #.',
    parser: parsers.token,
  }),
  dashboardHosts: setting('DASHBOARD_HOSTS', {
    unit: 'host names, separated by commas',
    default: 'localhost',
    description:
      'The host names that a browser may use for the dashboard, in addition to the ' +
      'IP addresses of this machine. Requests with another name are rejected. This protects ' +
      'against a hostile web page whose name resolves to this machine (DNS rebinding).',
    parser: parsers.hosts,
  }),
  control: setting('CONTROL', {
    default: 'false',
    description:
      'Allows a dashboard with the token to write keys, to stop processes and to inject faults. ' +
      'Faults and stopped processes also need a cluster that allows them, such as that of npm ' +
      'start. false: the dashboard only shows the cluster.',
    parser: parsers.boolean,
  }),
  supervisorSocket: optionalSetting('SUPERVISOR_SOCKET', {
    default: 'none; the dashboard cannot start or stop processes',
    description:
      'The socket of the program that starts and stops the processes for the dashboard. npm ' +
      'start sets it.',
    parser: parsers.path,
  }),
  ...CLUSTER_SETTINGS,
  ...BACKEND_SETTINGS,
  queueTimeoutMs: setting('QUEUE_TIMEOUT', {
    default: '15s',
    description:
      'How long a request waits in the proxy for a leader. The default is long enough for several ' +
      'rounds of an election.',
    parser: parsers.duration(10),
  }),
  progressEveryMs: setting('WATCH_PROGRESS_INTERVAL', {
    default: '10m',
    description:
      'How often an idle watch gets a progress notification, if it has asked for them. This is ' +
      "etcd's --watch-progress-notify-interval. Kubernetes clusters often use 5s.",
    parser: parsers.duration(100, DAY_MS),
  }),
  nodeSilenceMs: setting('NODE_SILENCE', {
    default: 'auto',
    description:
      'The proxy sends no reads to a node that has been silent for this time. A healthy node ' +
      'sends its status every 100 ms. With auto, the time follows the measured delays: about ' +
      '0.2 s on a quiet local network. For members of etcd (BACKEND), auto means 500 ms.',
    parser: parsers.autoOr(parsers.duration(100)),
  }),
  readFromLeader: setting('READ_FROM_LEADER', {
    default: 'true',
    description:
      'Sends reads to the leader if no follower is available. false: such reads wait for a ' +
      'follower, and the leader has more time for writes.',
    parser: parsers.boolean,
  }),
  ...SERVICE_SETTINGS,
} as const;
