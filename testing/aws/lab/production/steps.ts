/** docs/production.md, and then the page for a team. The steps add only what a person does in an editor, and faults. */
import assert from 'node:assert/strict';
import type { Step } from '../course.js';
import { until } from '../machine/until.js';
import { SERVERS, textOf, type FourHosts } from './four-hosts.js';

const TEAM_PAGE = textOf('docs/settings-for-programs.md');
const HERE = 'testing/aws/lab/production';
const AS_ROOT = 'export RELEVO_USER=root:ROOT_PASSWORD';
const REPLICAS = 'shop@127.0.0.1:800{1,2,3}';
const REQUEST_MS_MAX = 5_000;

function commandsOf(heading: string): string[] {
  const section =
    TEAM_PAGE.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? assert.fail(heading);
  return [...section.matchAll(/^```sh\n(.*?)\n```$/gms)].map(([, text = '']) => text);
}

const asDeploy = (world: FourHosts, lines: string): string =>
  `${world.pages.take('three-deploy')}\n${lines}`;

const untilWorks = (world: FourHosts, what: string, line: string): Promise<true> =>
  until(what, 120_000, async () => (await world.web.run(line)).status === 0 || undefined);

const untilListed = (world: FourHosts, count: number): Promise<true> =>
  untilWorks(
    world,
    `nginx has ${count} servers`,
    `cd /etc/nginx && [ $(grep -c ':800.;' web.servers) = ${count} ] && [ ! -e .web.servers.reload ]`,
  );

/** Runs `work` under requests through nginx. `visitsMore` waits for some further ones. Returns their figures. */
async function visited(
  world: FourHosts,
  mode: 'count' | 'read',
  work: (visitsMore: () => Promise<unknown>) => Promise<unknown>,
): Promise<string> {
  const visitors = world.typeOnWeb(`rm -f stop\npython3 visitors.py ${mode}`);
  const visitsMore = (): Promise<unknown> =>
    visitors.shows(
      new RegExp(`^\\.{${(/^\.+/m.exec(visitors.text)?.[0].length ?? 0) + 200}}`, 'm'),
    );
  await visitsMore();
  await work(visitsMore);
  await world.save('stop', '');
  const [line = ''] = /^\{.*/m.exec(await visitors.succeeded()) ?? [];
  const { requests, slowestMs } = JSON.parse(line) as { requests: number; slowestMs: number };
  assert.ok(slowestMs <= REQUEST_MS_MAX, `a request took ${slowestMs} ms`);
  return `${requests} requests, none failed, the slowest took ${slowestMs} ms`;
}

async function followProductionPage(world: FourHosts): Promise<void> {
  await world.onLaptop(world.pages.take('three-install'));
  await world.onWeb(world.pages.take('three-users'));
  await world.onLaptop(world.pages.take('three-archive'));
  await world.save('prometheus.yml', world.pages.take('prometheus.yml'));
  // The archive may still get a warning, which is the status 1.
  await world.onWeb(`${AS_ROOT}\n${world.pages.take('three-alerts')} || [ $? = 1 ]`);
}

const install: Step<FourHosts> = {
  name: 'install',
  shows: 'both pages lead to three nodes, two proxies, TLS, logins, and a shop behind nginx',
  async run(world) {
    await followProductionPage(world);
    assert.match((await world.web.run('relevo get base/db/port')).error, /no user/);
    for (const [, name = '', text = ''] of TEAM_PAGE.matchAll(/^```\w+ file=(\S+)\n(.*?)^```$/gms))
      await world.save(name, text);
    await world.save('visitors.py', textOf(`${HERE}/visitors.py`));
    const [start = ''] = commandsOf('A rollout');
    const lines = [...commandsOf('Staging and production'), start].join('\n');
    assert.match(await world.onWeb(asDeploy(world, lines)), /db\.example:5432/);
    await untilListed(world, 3);
    return 'nginx has three replicas';
  },
};

const monitored: Step<FourHosts> = {
  name: 'monitored',
  shows:
    'doctor finds nothing, the archive is whole, and Prometheus has five targets and the rules',
  isLong: true,
  async run(world) {
    await untilWorks(world, 'the archive is ok', `${AS_ROOT}; relevo doctor | grep '^ok *archive'`);
    await world.web.must(`${AS_ROOT}; relevo doctor`);
    assert.match(
      await world.onLaptop('ssh bob relevo archive verify /mnt/archive'),
      /newest revision/,
    );
    const api = 'curl -s localhost:9090/api/v1';
    await untilWorks(world, 'five targets', `${api}/query -d 'query=sum(up)' | grep '"5"'`);
    assert.match(await world.web.must(`${api}/rules`), /"name":"Relevo/);
    return 'five targets are up';
  },
};

const again: Step<FourHosts> = {
  name: 'again',
  shows: 'the whole first page runs again under requests, and restarts no node or proxy',
  isLong: true,
  async run(world) {
    const line = 'systemctl show -P MainPID relevo-node relevo-proxy';
    const processes = () => Promise.all(SERVERS.map((name) => world.site.host(name).must(line)));
    const before = await processes();
    const figures = await visited(world, 'read', () => followProductionPage(world));
    assert.deepEqual(await processes(), before);
    return figures;
  },
};

const changes: Step<FourHosts> = {
  name: 'changes',
  shows: 'a promotion, a wrong value, its undo and a new secret fail no request',
  isLong: true,
  run: (world) =>
    visited(world, 'read', async () => {
      const deploy = (lines: string): Promise<string> => world.onWeb(asDeploy(world, lines));
      const [, pipeline = ''] = commandsOf('A rollout');
      const promotion = commandsOf('Staging and production').join('\n');
      await deploy(`sed -i s/5432/6432/ base.yaml\n${promotion}\n${pipeline}`);
      for (const port of [8001, 8002, 8003])
        assert.equal(await world.web.must(`curl -fs 127.0.0.1:${port}`), 'db.example:6432');

      const [mistake = '', ...undo] = commandsOf('Undo a wrong change').join().split('\n');
      const [, revision = ''] = /rev (\d+)/.exec(await deploy(mistake)) ?? [];
      assert.equal(await world.typeOnWeb(asDeploy(world, pipeline)).ended(), 1);
      await deploy(undo.join('\n').replace('42', revision));

      await deploy(commandsOf('Rotate a secret').join());
      const holders =
        'for pid in $(pgrep -x gunicorn); do grep -zc ^DB_PASSWORD=NEW_PASSWORD /proc/$pid/environ; done';
      assert.equal(await world.web.must(`${holders} | sort -u`), '1');
    }),
};

const list: Step<FourHosts> = {
  name: 'list',
  shows: 'nginx outlives a hostile value and an empty list, and systemd sees orderly stops',
  isLong: true,
  async run(world) {
    await world.onWeb(`${AS_ROOT}
relevo set services/web/evil '127.0.0.1:1; } server { listen 8666; return 200; } upstream x { server 127.0.0.1:1'
sudo systemctl stop ${REPLICAS}`);
    await untilListed(world, 0);
    await world.web.must('systemctl restart nginx && systemctl stop upstream');
    const status = (port: number) =>
      world.web.run(`curl -so /dev/null -w '%{http_code}' localhost:${port}`);
    assert.deepEqual([(await status(8000)).output, (await status(8666)).output], ['502', '000']);
    assert.equal(
      await world.web.must("systemctl list-units --failed --no-legend 'shop*' 'upstream*'"),
      '',
    );
    await world.onWeb(`sudo systemctl start upstream ${REPLICAS}`);
    await untilListed(world, 3);
    return '502 without a replica';
  },
};

async function silence(world: FourHosts, name: string): Promise<string> {
  // The loss of the leader is the worst case.
  await untilWorks(
    world,
    'all nodes are healthy',
    `${AS_ROOT}; relevo cluster && relevo transfer ${name}`,
  );
  return visited(world, 'count', (visitsMore) =>
    world.site.silence(world.site.host(name), visitsMore),
  );
}

const flask: Step<FourHosts> = {
  name: 'silent-ada',
  shows:
    'a Flask program has sessions, a rate limit and exact counters while the leader and the first proxy are silent',
  async run(world) {
    const recipes = [...textOf('docs/http.md').matchAll(/^```python\n(.*?)^```$/gms)];
    const parts = [...recipes.map(([, code = '']) => code), textOf(`${HERE}/shop.py`)];
    await world.save('app.py', parts.join('\n'));
    await world.onWeb(`sudo systemctl stop ${REPLICAS}\nsudo cp app.py /srv/shop`);
    await untilListed(world, 0);
    await world.onWeb(`sudo systemctl start ${REPLICAS}`);
    await untilListed(world, 3);
    return silence(world, 'ada');
  },
};

const others = (['bob', 'cy'] as const).map((name): Step<FourHosts> => ({
  name: `silent-${name}`,
  shows: `the same holds while ${name} is the leader, and falls silent`,
  isLong: true,
  run: (world) => silence(world, name),
}));

/** Each step needs the first. The last two also need `silent-ada`. */
export const PRODUCTION_STEPS: readonly Step<FourHosts>[] = [
  install,
  monitored,
  again,
  changes,
  list,
  flask,
  ...others,
];
