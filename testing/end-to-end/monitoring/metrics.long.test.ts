/** The metrics of real processes, and the files of deploy/monitoring that use them. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { request as plainRequest } from 'node:http';
import { request as tlsRequest, type RequestOptions } from 'node:https';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { cluster as makeCertificates } from '#runtime/tls/testing/certificates.js';
import { poll, type Cluster } from '#tools/cluster/index.js';
import { choosePort } from '#tools/cluster/ports.js';
import { needs } from '../../jest/needs.js';
import { Load } from '../../load/load.js';
import { afterTest, leaderOf, sharedCluster, temporaryDirectory, until } from '../fixture.js';
import { pageOf, type Service } from '../processes.js';
import { startService } from '../service.js';
import { portsOfCluster } from '../temporary.js';

const EXAMPLES = join(import.meta.dirname, '../../../deploy/monitoring/prometheus');
const HTTP_PORT_OFFSET = 20_000;

/** Scrapes as Prometheus would with this example. `folder` has the files that it names. */
function scrape(example: string, folder: string, port: number, path: string): Promise<string> {
  const text = readFileSync(join(EXAMPLES, example), 'utf8');
  const setting = (name: string): string | undefined =>
    new RegExp(`^ *${name}: (.+)$`, 'm').exec(text)?.[1];
  const file = (name: string): Pick<RequestOptions, 'ca'> | undefined => {
    const value = setting(name);
    return value === undefined ? undefined : { ca: readFileSync(join(folder, basename(value))) };
  };
  const tls = {
    ca: file('ca_file')?.ca,
    cert: file('cert_file')?.ca as Buffer | undefined,
    key: file('key_file')?.ca as Buffer | undefined,
  };
  const request = setting('scheme') === 'https' ? tlsRequest : plainRequest;
  return new Promise((resolve, reject) => {
    const asked = request({ host: '127.0.0.1', port, path, agent: false, ...tls }, (response) => {
      let answer = `${response.statusCode} `;
      response.on('data', (piece: Buffer) => (answer += piece.toString()));
      response.on('end', () => {
        resolve(answer);
      });
    });
    asked.on('error', reject);
    asked.end();
  });
}

/**
 * Tests the examples of deploy/monitoring/prometheus on live services that listen on external addresses, with and
 * without TLS.
 */
describe('the example', () => {
  test.each([
    ['scrape.yml', 'plain'],
    ['scrape-tls.yml', 'with certificates'],
  ])('%s reads the metrics of a cluster that is %s', async (example) => {
    const isSecure = example === 'scrape-tls.yml';
    const folder = temporaryDirectory();
    if (isSecure) await makeCertificates(folder);
    const { first: port } = portsOfCluster();
    const place = temporaryDirectory();
    const service = startService('leader', place, {
      NODE_ID: '1',
      NODES: `1=127.0.0.1:${port}`,
      HOST: '0.0.0.0',
      DATA_DIR: join(place, 'data'),
      ...(isSecure ? { TLS_DIR: join(folder, 'nodes/ada') } : { PLAINTEXT: 'all' }),
    });
    afterTest(service.kill);
    const ask = (path: string): Promise<string> =>
      scrape(example, join(folder, 'clients/me'), port + HTTP_PORT_OFFSET, path);
    await until('it is ready', async () => (await ask('/readyz').catch(String)).startsWith('200'));
    expect(await ask('/metrics')).toMatch(/^200 [^]*\netcd_server_is_leader 1\n/);
  });
});

/** Some metrics exist only with TLS. */
const OBSERVED = { tls: true, environment: { LOG_LEVEL: 'debug' } };

const ROOT = join(import.meta.dirname, '../../..');
const ALERTS = readFileSync(join(ROOT, 'deploy/monitoring/prometheus/alerts.yml'), 'utf8');
const TESTS = readFileSync(join(ROOT, 'deploy/monitoring/prometheus/alerts_test.yml'), 'utf8');
const DASHBOARD = readFileSync(join(ROOT, 'deploy/monitoring/grafana/relevo.json'), 'utf8');
/** `process_` begins the default metrics of prom-client, which every process has. */
const METRIC_NAME = /\b(?:relevo|etcd|process)_[a-z_]+[a-z]\b/g;

/** Some metrics appear with the first request. */
async function usedCluster(): Promise<Cluster> {
  const { cluster, connect, prefix } = await sharedCluster(OBSERVED);
  const client = await connect();
  await client.put(prefix, '1');
  await client.get(prefix);
  return cluster;
}

async function liveNames(services: readonly Service[]): Promise<ReadonlySet<string>> {
  const texts = await Promise.all(services.map((service) => pageOf(service, '/metrics')));
  const lines = texts.join('\n').split('\n');
  const names = lines
    .filter((line) => /^[a-z]/.test(line))
    .map((line) => line.split(/[{ ]/, 1)[0] ?? '');
  // A histogram can also be named without its suffix.
  return new Set(names.flatMap((name) => [name, name.replace(/_(bucket|sum|count)$/, '')]));
}

/** What etcd's standard alerts and dashboard name (contrib/mixin in its repository). */
describe("the metrics with etcd's names", () => {
  const OF_BOTH = [
    'etcd_server_has_leader',
    'etcd_server_leader_changes_seen_total',
    'etcd_network_peer_sent_failures_total',
    'etcd_mvcc_db_total_size_in_bytes',
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'etcd_server_quota_backend_bytes',
    'process_resident_memory_bytes',
  ];
  const OF_NODES = [
    'etcd_server_proposals_failed_total',
    'etcd_disk_wal_fsync_duration_seconds_bucket',
    'etcd_network_peer_round_trip_time_seconds_bucket',
    'etcd_network_peer_sent_bytes_total',
    'etcd_network_peer_received_bytes_total',
  ];
  const OF_PROXIES = [
    'grpc_server_started_total',
    'grpc_server_handled_total',
    'grpc_server_handling_seconds_bucket',
    'etcd_network_client_grpc_received_bytes_total',
    'etcd_network_client_grpc_sent_bytes_total',
  ];
  const ALL = [...OF_BOTH, ...OF_NODES, ...OF_PROXIES];

  test('are on the processes that can measure them, and on no others', async () => {
    const cluster = await usedCluster();
    const [ofNodes, ofProxies] = [await liveNames(cluster.nodes), await liveNames(cluster.proxies)];
    expect(ALL.filter((name) => ofNodes.has(name))).toEqual([...OF_BOTH, ...OF_NODES]);
    expect(ALL.filter((name) => ofProxies.has(name))).toEqual([...OF_BOTH, ...OF_PROXIES]);
  });
});

/** Every metric that the alerts and the Grafana dashboard use must exist in a live cluster's /metrics. */
describe('the alerts and the dashboard', () => {
  test('a live cluster has every metric that an alert or a panel names', async () => {
    const { nodes, proxies } = await usedCluster();
    const live = await liveNames([...nodes, ...proxies]);
    const named = new Set([...(ALERTS + DASHBOARD).matchAll(METRIC_NAME)].map(([name]) => name));
    expect(named.size).toBeGreaterThan(20);
    const missing = [...named].filter((name) => !live.has(name));
    expect(missing).toEqual([]);
  });

  test('every alert has a test, a sentence and an action', () => {
    const alerts = [...ALERTS.matchAll(/- alert: (\w+)/g)].map(([, name]) => name ?? '');
    expect(alerts.length).toBeGreaterThan(8);
    for (const name of alerts) expect(TESTS).toContain(`alertname: ${name}`);
    expect(ALERTS.match(/ {10}summary: /g)).toHaveLength(alerts.length);
    expect(ALERTS.match(/ {10}action: /g)).toHaveLength(alerts.length);
  });

  test('the dashboard is valid for Grafana: panels have unique ids, titles, queries and room', () => {
    const { panels } = JSON.parse(DASHBOARD) as {
      panels: {
        id?: number;
        type: string;
        title: string;
        targets?: { expr: string }[];
        gridPos: Record<string, number>;
      }[];
    };
    const shown = panels.filter(({ type }) => type !== 'row');
    expect(new Set(shown.map(({ id }) => id)).size).toBe(shown.length);
    for (const { title, targets = [], gridPos } of shown) {
      expect(title).not.toBe('');
      expect(targets.length).toBeGreaterThan(0);
      expect((gridPos['x'] ?? 0) + (gridPos['w'] ?? 0)).toBeLessThanOrEqual(24);
    }
    const places = panels.flatMap(({ gridPos: { x = 0, y = 0, w = 0, h = 0 } }) =>
      Array.from({ length: w * h }, (_, at) => `${x + (at % w)},${y + Math.floor(at / w)}`),
    );
    expect(new Set(places).size).toBe(places.length);
  });
});

const WAIT_MS_MAX = 45_000;
const hasPrometheus = spawnSync('prometheus', ['--version']).status === 0;

interface Series {
  readonly metric: Readonly<Record<string, string>>;
  readonly values: readonly (readonly [time: number, value: string])[];
}
type Query = (expression: string) => Promise<readonly Series[]>;

interface Dashboard {
  readonly panels: readonly {
    readonly title: string;
    readonly targets?: readonly { readonly expr: string }[];
  }[];
  readonly annotations: {
    /** Older releases of Grafana read `expr`, and newer ones `target`. */
    readonly list: readonly { readonly expr: string; readonly target: { readonly expr: string } }[];
  };
}

/** Returns a function that runs a query over the whole time since this start. */
async function startPrometheus({ nodes, proxies }: Cluster): Promise<Query> {
  const folder = temporaryDirectory();
  const targets = [...nodes, ...proxies].map(({ httpPort }) => `127.0.0.1:${httpPort}`);
  const scrape = {
    job_name: 'relevo',
    scrape_interval: '1s',
    static_configs: [{ targets }],
  };
  // JSON is valid YAML.
  writeFileSync(join(folder, 'prometheus.yml'), JSON.stringify({ scrape_configs: [scrape] }));
  const address = `127.0.0.1:${await choosePort(0, 'random', new Set())}`;
  const child = execa(
    'prometheus',
    [
      `--config.file=${join(folder, 'prometheus.yml')}`,
      `--storage.tsdb.path=${join(folder, 'data')}`,
      `--web.listen-address=${address}`,
    ],
    { stdio: 'ignore', reject: false },
  );
  afterTest(async () => {
    child.kill('SIGKILL');
    await child;
  });
  const began = Date.now() / 1_000;
  const query: Query = async (expression) => {
    const range = { start: String(began), end: String(Date.now() / 1_000), step: '1' };
    const words = new URLSearchParams({ query: expression, ...range });
    const response = await fetch(`http://${address}/api/v1/query_range?${words.toString()}`);
    const answer = (await response.json()) as { error?: string; data?: { result: Series[] } };
    if (answer.data === undefined) throw new Error(`${expression}: ${answer.error}`);
    return answer.data.result;
  };
  await until('Prometheus answers', () => query('up').then(Boolean, () => false));
  return query;
}

/** The titles of the panels for which no query finds a series. */
async function emptyPanels(panels: Dashboard['panels'], query: Query): Promise<string[]> {
  const titles: string[] = [];
  for (const { title, targets } of panels) {
    if (targets === undefined) continue;
    const found = await Promise.all(targets.map(({ expr }) => query(expr)));
    if (found.flat().length === 0) titles.push(title);
  }
  return titles;
}

/** A real Prometheus runs every query of the Grafana dashboard, while the leader of a real cluster dies. */
needs('prometheus', hasPrometheus)('Prometheus', () => {
  test('has data for each panel of the dashboard, and for the mark of a failover', async () => {
    const text = DASHBOARD.replaceAll('$job', 'relevo');
    const { panels, annotations } = JSON.parse(text) as Dashboard;
    const { cluster, connect, prefix } = await sharedCluster(OBSERVED);
    const query = await startPrometheus(cluster);
    const clients = [await connect()];
    const load = new Load({ clients, callers: 2, writesPerSecond: 20, prefix });
    afterTest(() => load.stop());
    load.start();
    const count = async (expression: string): Promise<number> => (await query(expression)).length;
    // The mark of a failover needs a term from before it.
    const targets = cluster.nodes.length + cluster.proxies.length;
    await until('each process is scraped', async () => (await count('up == 1')) === targets);
    const leaders = (): Promise<number> => count('etcd_server_is_leader == 1');
    await until('a leader is shown', async () => (await leaders()) >= 1);
    await cluster.kill(await leaderOf(cluster));
    await until('the next leader is shown', async () => (await leaders()) >= 2);
    // A rate needs two scrapes, and each process is scraped at its own time.
    await poll(WAIT_MS_MAX, async () => (await emptyPanels(panels, query)).length === 0 || null);
    expect(await emptyPanels(panels, query)).toEqual([]);
    for (const { expr, target } of annotations.list) {
      expect(target.expr).toBe(expr);
      expect(await count(expr)).toBeGreaterThan(0);
    }
  });
});
