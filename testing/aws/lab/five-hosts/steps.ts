/**
 * docs/ec2.md from top to bottom, and the other pages for its hosts. Each command comes from a page;
 * the steps add what a person does in the console.
 */
import assert from 'node:assert/strict';
import { copyFileSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Step } from '../course.js';
import { until } from '../machine/until.js';
import { allLost, restoreInPlace } from './backup-steps.js';
import { BUCKET } from '../machine/downloads.js';
import { FIVE, INSTALL_TLS } from './five-hosts.js';
import type { FiveHosts, HostName } from './five-hosts.js';
import { Terminal } from '../machine/terminal.js';

const SURVIVORS = ['bob', 'cy', 'dee', 'proxy', 'client'] as const;
const KEYS = '/var/lib/relevo/data/keys.txt';
const INSTALLED = '/etc/relevo /opt/relevo /etc/systemd/system /usr/local/bin/relevo';
/** Everything that install.sh writes, and which process runs. */
const INSTALLED_STATE = [
  `find ${INSTALLED} ! -type d -printf "%p %m %u %l\\n" | sort`,
  `find ${INSTALLED} -type f -exec sha256sum {} + | sort`,
  'cat /var/lib/relevo/VOLUME 2>/dev/null',
  'systemctl show --property=Id,MainPID,ActiveState,NRestarts relevo-node relevo-proxy',
].join('; ');

const typed = (world: FiveHosts, lines: string): Promise<string> => world.type(lines).succeeded();

/** Runs `during` while the document's probe writes. Returns the probe's output; rejects if the probe found a fault. */
async function probed(
  world: FiveHosts,
  during: (leader: HostName) => Promise<RegExp>,
): Promise<string> {
  const probe = world.type(world.pages.take('probe'));
  const [, leader] = await probe.shows(LEADS);
  const written = () => Number([...probe.text.matchAll(/(\d+) writes, /g)].at(-1)?.[1] ?? 0);
  const writesMore = async (before = written()) =>
    until('20 more writes', 60_000, () => written() > before + 20 || undefined);
  await writesMore();
  await probe.shows(await during(leader as HostName));
  await writesMore();
  probe.interrupt();
  const text = await probe.succeeded();
  assert.match(text, /^OK: no write failed, was lost, or was applied twice/m);
  return text;
}

const LEADS = /\b(ada|bob|cy|dee) \S+ is the leader/;
const summaryOf = (text: string): string =>
  text.split('\n').slice(-7, -2).join(', ').replaceAll(/ +/g, ' ');

/** Returns the name of the terminated leader, and the probe's summary. */
async function terminateLeader(
  world: FiveHosts,
  how: 'orderly' | 'silent',
): Promise<[HostName, string]> {
  let lost: HostName = 'ada';
  const text = await probed(world, async (leader) => {
    lost = leader;
    await world.terminate(leader, how);
    return new RegExp(`${LEADS.source}[^]*\\b(?!${leader})(ada|bob|cy|dee) \\S+ is the leader`);
  });
  return [lost, summaryOf(text)];
}

/** Waits until the nodes have the same keys.txt, and it contains `line`. */
async function sameKeys(world: FiveHosts, nodes: readonly HostName[], line: string): Promise<void> {
  await until(`equal keys.txt with "${line}" on ${nodes.join(', ')}`, 60_000, async () => {
    const texts = await Promise.all(
      nodes.map(async (node) => (await world.host(node).run(`cat ${KEYS}`)).output),
    );
    return new Set(texts).size === 1 && texts[0]?.includes(`\n${line}\n`) ? true : undefined;
  });
}

async function writesAndReads(world: FiveHosts): Promise<void> {
  const text = await typed(world, world.pages.take('write'));
  assert.match(text, /^hello \(from [\w -]+\)$/m);
  assert.match(text, /leader/);
}

const install: Step<FiveHosts> = {
  name: 'install',
  shows: 'a user with sudo installs five plain hosts over SSH, writes and reads',
  async run(world) {
    await world.launchAnew();
    assert.notEqual((await world.host('ada').run('command -v node || command -v aws')).status, 0);
    await world.prependSshConfig(world.pages.take('ssh-config'));
    await typed(world, world.pages.take('key'));
    await typed(world, world.pages.take('copy'));
    const text = await typed(world, world.pages.take('install'));
    assert.match(text, /ada is running; .*waits[^]*cy is healthy[^]*proxy is healthy/);
    await writesAndReads(world);
    return /Node v.*/.exec(text)?.[0] ?? assert.fail(text);
  },
};

const dashboard: Step<FiveHosts> = {
  name: 'dashboard',
  shows: 'the laptop reaches the dashboard through the tunnel with the token, and in no other way',
  async run(world) {
    const tunnel = world.type(world.pages.take('dashboard'));
    const [, address = '', token = ''] = await tunnel.shows(/(http:\S+)#token=(\S+)\n/);
    const status = async (url: string, header = 'x-none: 1'): Promise<string> => {
      const line = `curl -s -m 2 -o /dev/null -w '%{http_code}' -H '${header}' ${url}`;
      return (await world.host('laptop').run(line)).output;
    };
    assert.equal(await status(address), '200');
    assert.equal(await status(`${address}api/state`, `x-dashboard-token: ${token}`), '200');
    assert.equal(await status(`${address}api/state`), '401');
    assert.equal(await status('http://203.0.113.14:8080/'), '000');
    tunnel.interrupt();
    await tunnel.ended();
    return '200 with the token, 401 without it, no answer at the public address';
  },
};

const again: Step<FiveHosts> = {
  name: 'again',
  shows:
    'the same commands again change no file and restart no process; a wrong list changes nothing either',
  isLong: true,
  async run(world) {
    const states = () => Promise.all(FIVE.map((name) => world.host(name).must(INSTALLED_STATE)));
    await until('all nodes have joined', 30_000, () => {
      const files = (['ada', 'bob', 'cy'] as const).map((name) =>
        world.host(name).seen('/etc/relevo/instance.conf'),
      );
      return (
        files.every((file) => readFileSync(file, 'utf8').includes('STATE=existing')) || undefined
      );
    });
    const before = await states();
    await typed(world, world.pages.take('install'));
    const wrong = world.type(
      'ssh bob sudo bash install.sh follower 203.0.113.11,203.0.113.12 --plaintext',
    );
    assert.equal(await wrong.ended(), 2);
    assert.match(
      wrong.text,
      /the list does not contain this host, whose address is 172\.31\.0\.12/,
    );
    assert.deepEqual(await states(), before);
    return '5 hosts unchanged';
  },
};

const orderly: Step<FiveHosts> = {
  name: 'terminate',
  shows:
    'the leader’s instance is terminated in order while the probe writes; the files of the others are equal',
  async run(world) {
    await typed(world, world.pages.take('transfer'));
    const [lost, summary] = await terminateLeader(world, 'orderly');
    assert.equal(lost, 'ada');
    await sameKeys(world, ['bob', 'cy'], 'greeting = hello');
    const journals = await typed(world, world.pages.take('journals'));
    assert.match(journals, /put → [^]*ada is (?:lost|stopping)[^]*(?:bob|cy) leads in term/);
    assert.match(journals, /bob: entry (\d+) .*put · [^]*bob: entry \1 committed/);
    const files = await typed(world, world.pages.take('files'));
    assert.match(files, /^greeting = hello$/m);
    const [one, other] = files.match(/^[0-9a-f]{64}/gm) ?? [];
    assert.ok(one !== undefined && one === other, files);
    return summary;
  },
};

const inspect: Step<FiveHosts> = {
  name: 'inspect',
  shows:
    'inspect explains a directory, compares the hosts, and follows the log; doctor and the logs work',
  isLong: true,
  async run(world) {
    const follow = world.type(world.pages.take('follow'));
    await typed(world, 'ssh client relevo set x 1');
    await follow.shows(/put x = 1/);
    follow.interrupt();
    await follow.ended();
    await sameKeys(world, ['bob', 'cy'], 'x = 1');
    // The commands report the lost node in their exit status.
    const inspected = world.type(`set +e\n${world.pages.take('inspect')}`);
    await inspected.ended();
    assert.match(inspected.text, /put x = 1[^]*ada[^]*bob[^]*cy/);
    // A warning gives the exit status 1.
    const checked = await typed(world, `set +e\n${world.pages.take('doctor')}\ntest $? -le 1`);
    assert.match(checked, /172\.31\.0\.11[^]*\/var\/lib\/relevo\/data/);
    return 'put x = 1';
  },
};

const replace: Step<FiveHosts> = {
  name: 'replace',
  shows: 'an empty instance replaces the lost node, and gets the data',
  async run(world) {
    await world.launch('dee');
    await world.prependSshConfig(world.pages.take('ssh-config-dee'));
    await typed(world, world.pages.take('add'));
    assert.match(await typed(world, world.pages.take('join')), /dee +.*voter/);
    await sameKeys(world, ['bob', 'cy', 'dee'], 'greeting = hello');
    return 'dee is a voter';
  },
};

const stopAndStart: Step<FiveHosts> = {
  name: 'stop-start',
  shows: 'all instances stop, some without a shutdown, and come back by themselves with the data',
  isLong: true,
  async run(world) {
    await typed(world, 'ssh client relevo set before stop');
    const hosts = SURVIVORS.map((name) => world.host(name));
    await Promise.all(hosts.map((host, index) => (index % 2 === 0 ? host.stop() : host.kill())));
    const begun = performance.now();
    await Promise.all(hosts.map((host) => host.start()));
    await world.reachable(world.host('client'));
    await until('a read', 60_000, async () => {
      const { output } = await world.host('client').run('relevo get before');
      return output.trim() === 'stop' || undefined;
    });
    const seconds = ((performance.now() - begun) / 1000).toFixed(1);
    await typed(world, 'ssh client relevo set after start');
    await sameKeys(world, ['bob', 'cy', 'dee'], 'after = start');
    return `the first read ${seconds} s after the start`;
  },
};

const upgrade: Step<FiveHosts> = {
  name: 'new-artefact',
  shows:
    'a new artefact is installed on one host after the other; remove keeps the data for the next installation',
  isLong: true,
  async run(world) {
    await typed(world, `sed -i 's/"version": ".*"/"version": "1.999.0"/' package.json`);
    await typed(world, world.pages.take('copy').replace('ada bob cy', 'bob cy dee'));
    await typed(world, world.pages.take('upgrade').replace('ada bob cy', 'bob cy dee'));
    for (const name of SURVIVORS)
      assert.match(await world.host(name).must('relevo --version'), /1\.999\.0/);
    await typed(world, world.pages.take('remove'));
    const left =
      'ls -d /opt/relevo /etc/relevo /usr/local/bin/relevo* /etc/systemd/system/relevo* /etc/systemd/system/*/relevo*; pgrep -u relevo';
    assert.equal((await world.host('bob').run(left)).output, '');
    await typed(
      world,
      'ssh bob sudo bash install.sh follower $NODES --plaintext\nssh client relevo set bob back',
    );
    await sameKeys(world, ['bob', 'cy', 'dee'], 'bob = back');
    return '5 hosts run 1.999.0; bob was removed, and is back';
  },
};

const silent: Step<FiveHosts> = {
  name: 'silent',
  shows: 'the leader’s host falls silent while the probe writes; the files of the others are equal',
  isLong: true,
  async run(world) {
    const [lost, summary] = await terminateLeader(world, 'silent');
    await sameKeys(
      world,
      (['bob', 'cy', 'dee'] as const).filter((name) => name !== lost),
      'greeting = hello',
    );
    return `${lost}: ${summary}`;
  },
};

const certificates: Step<FiveHosts> = {
  name: 'with-tls',
  shows: 'five new hosts are installed with certificates; a client without one is refused',
  isLong: true,
  async run(world) {
    await world.launchAnew();
    await typed(world, world.pages.take('copy'));
    await typed(world, world.pages.take('certificates'));
    await typed(world, INSTALL_TLS);
    await writesAndReads(world);
    await dashboard.run(world);
    const plain =
      'PLAINTEXT=all RELEVO_ENDPOINTS=172.31.0.14:2379 /opt/relevo/node /opt/relevo/current/lib/bin/client.mjs get greeting';
    const { status, output } = await world.host('client').run(plain);
    assert.deepEqual([status === 0, output], [false, '']);
    return (await terminateLeader(world, 'orderly'))[1];
  },
};

const userData: Step<FiveHosts> = {
  name: 'user-data',
  shows: 'five new hosts install themselves from URLs, with cloud-init',
  isLong: true,
  async run(world) {
    const clone = world.host('laptop').seen('/srv/relevo');
    const file = readdirSync(clone).findLast((name) => /^relevo-.*\.tgz$/.test(name)) ?? '';
    for (const path of [file, `${file}.sha256`, 'deploy/aws/instance/install.sh'])
      copyFileSync(join(clone, path), join(world.downloads, basename(path)));
    const roles = { ada: 'leader', proxy: 'proxy', client: 'client' } as Record<string, string>;
    await world.launchAnew((name) =>
      world.pages
        .take('user-data')
        .replace('SCRIPT_URL', `${BUCKET}/install.sh?signature=a&expires=1`)
        .replace('ARTEFACT_URL', `${BUCKET}/${file}?signature=b&expires=1`)
        .replace('SUM', readFileSync(join(world.downloads, `${file}.sha256`), 'utf8').slice(0, 64))
        .replace('ROLE', roles[name] ?? 'follower')
        .replace(
          'ADDRESSES',
          name === 'client' ? '172.31.0.14' : '172.31.0.11,172.31.0.12,172.31.0.13',
        ),
    );
    await Promise.all(FIVE.map((name) => world.host(name).booted()));
    await writesAndReads(world);
    return '5 hosts installed';
  },
};

const fromClone: Step<FiveHosts> = {
  name: 'from-a-clone',
  shows: 'five new hosts run the services from a clone, with the page’s three .env files',
  isLong: true,
  async run(world) {
    await world.terminateAll();
    const files = {
      proxy: world.pages.take('env-proxy'),
      client: world.pages.take('env-client'),
    } as Record<string, string>;
    const scripts = { ada: 'leader', bob: 'follower', cy: 'follower', proxy: 'proxy' } as Record<
      string,
      string
    >;
    const terminals = await Promise.all(
      FIVE.map(async (name) => {
        const host = await world.launchWithClone(name);
        await host.must(
          `cat >~/relevo/.env <<'END'\n${files[name] ?? world.pages.take('env-node')}\nEND`,
        );
        const script = scripts[name];
        return script === undefined ? null : new Terminal(host, `cd ~/relevo\nnpm run ${script}`);
      }),
    );
    for (const terminal of terminals) await terminal?.shows(/listening/);
    const lines =
      'cd ~/relevo\nnpm run client -- set greeting hello\nnpm run client -- get greeting';
    assert.match(
      await new Terminal(world.host('client'), lines).succeeded(),
      /^hello \(from [\w -]+\)$/m,
    );
    return 'written and read';
  },
};

/** Each step needs those before it, unless it begins with new hosts. */
export const PAGE_STEPS: readonly Step<FiveHosts>[] = [
  install,
  dashboard,
  again,
  orderly,
  inspect,
  replace,
  stopAndStart,
  upgrade,
  silent,
  certificates,
  userData,
  allLost,
  restoreInPlace,
  fromClone,
];
