/** A real Prometheus runs every query of the Grafana dashboard, while the leader of a real cluster dies. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { type Cluster, poll } from '#tools/cluster/index.js';
import { Load } from '../../load/load.js';
import { choosePort } from '#tools/cluster/ports.js';
import { needs } from '../../jest/needs.js';
import { afterTest, leaderOf, sharedCluster, temporaryDirectory, until } from '../fixture.js';
import { OBSERVED } from './cluster.js';

const FILE = join(import.meta.dirname, '../../../deploy/monitoring/grafana/relevo.json');
const WAIT_MS_MAX = 45_000;
const isInstalled = spawnSync('prometheus', ['--version']).status === 0;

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

needs('prometheus', isInstalled)('Prometheus', () => {
  test('has data for each panel of the dashboard, and for the mark of a failover', async () => {
    const text = readFileSync(FILE, 'utf8').replaceAll('$job', 'relevo');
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
