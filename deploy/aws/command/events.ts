/**
 * Reads the recent events of a cluster from the dashboards of its proxies. Unlike the logs, they do not
 * depend on LOG_LEVEL.
 */
import process from 'node:process';
import { text } from 'node:stream/consumers';
import type { ClusterStatus, FeedLine } from '#proto/generated/relevo/v1/status.js';
import type { Cluster } from './cluster.js';
import type { HostEvent } from './failover-timeline.js';
import { proxiesOf } from './plan.js';
import { Failure, until } from './terminal.js';

interface State {
  readonly status: ClusterStatus;
  readonly feed: readonly FeedLine[];
}

/**
 * Returns the events since `since`, a time of `performance.now()`, and the names of the nodes by their ids.
 * With two proxies, each event of a node appears twice. Rejects with a `Failure` if a dashboard does not answer.
 */
export async function readEvents(cluster: Cluster, since: number) {
  const names = new Map<number, string>();
  const events: HostEvent[] = [];
  for (const proxy of proxiesOf(cluster.plan).filter((host) => cluster.isRunning(host))) {
    const { status, feed } = await readState(cluster, proxy.name);
    const fromMs = status.atMs - (performance.now() - since);
    for (const { node, name } of status.members) names.set(node, name);
    for (const line of feed.filter(({ atMs }) => atMs >= fromMs)) {
      const phrase =
        line.phrase?.code === 'of-proxy' ? line.phrase.parameters[0]?.phrase : line.phrase;
      if (phrase !== undefined) events.push({ host: names.get(line.node) ?? proxy.name, phrase });
    }
  }
  return { events, names };
}

async function readState(cluster: Cluster, proxy: string): Promise<State> {
  const [, secret = ''] =
    /#token=(\S+)/.exec(await cluster.runOrThrow(proxy, 'relevo-dashboard')) ?? [];
  const call = async <Answer>(path: string, option: string, value: string): Promise<Answer> => {
    // The secrets go through the input of curl, because everybody can read its arguments.
    const line = `curl -sS --noproxy '*' --max-time 10 --config - http://127.0.0.1:8080/api/${path} 2>&1`;
    const { stdin, stdout } = cluster.spawn(proxy, line, ['pipe', 'pipe', 'inherit']);
    // If ssh has ended, the missing answer reports that.
    stdin?.on('error', () => undefined);
    stdin?.end(`header "x-dashboard-token: ${secret}"\n${option} ${JSON.stringify(value)}\n`);
    const answer = stdout === null ? '' : await text(stdout);
    try {
      return JSON.parse(answer) as Answer;
    } catch {
      throw new Failure(`The dashboard of ${proxy} gives no events: ${answer.trim().slice(-200)}`);
    }
  };
  const [name, password] = (process.env['RELEVO_USER'] ?? '').split(/:(.*)/s);
  // A cluster without users gives no token, and needs none.
  const { token = '' } = name
    ? await call<{ token?: string }>(
        'v3/auth/authenticate',
        'data',
        JSON.stringify({ name, password }),
      )
    : {};
  // The first request makes the proxy ask the nodes for their events.
  return until(0.5, `The nodes do not report their events to ${proxy}.`, async () => {
    const state = await call<State>('state', 'header', `authorization: ${token}`);
    return (
      state.status.members.every(({ status, problem }) => status !== undefined || problem !== '') &&
      state
    );
  });
}
