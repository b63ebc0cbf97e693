/** The settings of a proxy. ../proxy.ts loads and checks them, and docs/settings.md lists them in this order. */
import * as parsers from '../parsers.js';
import { optionalSetting, setting } from '../setting.js';
import { BACKEND_SETTINGS } from './backend.js';
import { CLUSTER_SETTINGS, SERVICE_SETTINGS } from './shared.js';
import { DAY_MS } from './units.js';

export const PROXY_SETTINGS = {
  name: optionalSetting('PROXY_NAME', {
    default: 'proxy-PROXY_PORT',
    description: 'The name of this proxy in logs and tables.',
    parser: parsers.name,
  }),
  host: setting('PROXY_HOST', {
    default: '127.0.0.1',
    description:
      'The IP address on which the proxy listens, or 0.0.0.0 for all. The default is only this machine.',
    parser: parsers.listenAddress,
  }),
  port: setting('PROXY_PORT', {
    default: '2379',
    description: 'The port of the proxy for clients.',
    parser: parsers.port,
  }),
  endpoints: optionalSetting('PROXY_ENDPOINTS', {
    default: 'the address of this proxy',
    description:
      "The list of proxies (`host:port`) that etcd's clients receive and then use. Set it if there are several " +
      'proxies, or a load balancer.',
    parser: parsers.endpoints,
  }),
  corsOrigins: optionalSetting('CORS', {
    default: 'none',
    description:
      'The origins of web pages that may use plain HTTP and the JSON gateway, such as `https://ui.example`. With `*`, any ' +
      'page can read and write keys, unless authentication is enabled.',
    parser: parsers.origins,
  }),
  apiHosts: optionalSetting('API_HOSTS', {
    default: 'none',
    description:
      'More host names under which clients may use plain HTTP without TLS. IP addresses, names without a dot, ' +
      'private names such as *.internal, and those in PROXY_ENDPOINTS always work.',
    parser: parsers.hosts,
  }),
  httpPort: setting('PROXY_HTTP_PORT', {
    default: '8080',
    description:
      'The port of the proxy for the dashboard, health checks and metrics. If the default is in use, the proxy ' +
      'takes a free port.',
    parser: parsers.port,
  }),
  dashboard: setting('DASHBOARD', {
    default: 'true',
    description: 'Whether the proxy serves the dashboard.',
    parser: parsers.boolean,
  }),
  dashboardToken: optionalSetting('DASHBOARD_TOKEN', {
    default: 'none',
    description:
      'The secret of the dashboard: 16 to 200 letters, digits, dashes or underscores. If it is set, each viewer ' +
      'needs it. Otherwise the proxy makes a token for reading at each start, and prints it only at a terminal.',
    parser: parsers.token,
  }),
  dashboardHosts: setting('DASHBOARD_HOSTS', {
    default: 'localhost',
    description:
      'The host names under which a browser may open the dashboard. The IP addresses of this machine always work.',
    parser: parsers.hosts,
  }),
  control: setting('CONTROL', {
    default: 'false',
    description:
      'Lets the dashboard write keys. In the cluster of `npm start`, it can also stop processes and inject ' +
      'faults. Requires DASHBOARD_TOKEN.',
    parser: parsers.boolean,
  }),
  supervisorSocket: optionalSetting('SUPERVISOR_SOCKET', {
    default: 'none',
    description:
      'The socket through which the dashboard starts and stops processes. `npm start` sets it.',
    parser: parsers.path,
  }),
  ...CLUSTER_SETTINGS,
  ...BACKEND_SETTINGS,
  queueTimeoutMs: setting('QUEUE_TIMEOUT', {
    default: '15s',
    description: 'How long the proxy holds a request while there is no leader.',
    parser: parsers.duration(10),
  }),
  progressEveryMs: setting('WATCH_PROGRESS_INTERVAL', {
    default: '10m',
    description: 'How often an idle watch gets a progress notification, if it has asked for them.',
    parser: parsers.duration(100, DAY_MS),
  }),
  nodeSilenceMs: setting('NODE_SILENCE', {
    default: 'auto',
    description:
      'The proxy sends no reads to a node that has been silent for this time. With `auto`, it adapts to the ' +
      'network (about 0.2 s on a local one), or is 500 ms in front of etcd.',
    parser: parsers.autoOr(parsers.duration(100)),
  }),
  readFromLeader: setting('READ_FROM_LEADER', {
    default: 'true',
    description:
      'Sends reads to the leader if no follower is available. With `false`, they wait for a follower.',
    parser: parsers.boolean,
  }),
  ...SERVICE_SETTINGS,
} as const;
