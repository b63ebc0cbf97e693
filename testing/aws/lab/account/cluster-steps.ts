/**
 * A first try, and then the life of one cluster until its restore. From `bucket` on, each step needs those before it.
 */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { shellQuote } from '#core/text/shell-quote.js';
import type { Step } from '../course.js';
import { Pages } from '../five-hosts/pages.js';
import { startS3Server } from '../machine/s3-server.js';
import { GATEWAY } from '../machine/site.js';
import { until } from '../machine/until.js';
import { NO_DISK_KEY, NO_VOLUME, type Account } from './account.js';
import { unreachable } from './ssh-steps.js';
import { expectDemonstration, expectWaitingWrite, findAdvice } from './demonstration.js';

const SERVERS = ['ada', 'bob', 'cy', 'proxy', 'proxy2'];
const ARCHIVE = 's3://my-bucket/relevo';
const PASSWORD = 'open-sesame';
const LOGIN = `RELEVO_USER=root:${PASSWORD}`;
const SETTING = 'LOG_FORMAT=json';
const VALUE = `{"say": "it's  $HOME", "run": "\`id\`; *"}`;
const NEXT_COMMIT = 'the-next-commit';
const WAIT_MS_MAX = 120_000;

const onLaptop = (account: Account, lines: string) => account.type(lines).succeeded();

const setPlannedVersion = (account: Account, version: string) =>
  onLaptop(
    account,
    `sed -i 's/"version": "[^"]*"/"version": "${version}"/' ~/.relevo/aws/*/plan.json`,
  );

/** Terminates instances without a shutdown, and waits until they are gone. */
async function lose(account: Account, ...names: string[]): Promise<void> {
  const ids = (await findInstances(account, names)).map(({ id }) => id).join(' ');
  await account.aws(`ec2 terminate-instances --skip-os-shutdown --instance-ids ${ids}`);
  await untilGone(account, ...names);
}

const findInstances = async (account: Account, names: readonly string[]) =>
  (await account.list()).filter(({ name }) => names.includes(name ?? ''));

const untilGone = (account: Account, ...names: string[]) =>
  until(
    'the termination',
    WAIT_MS_MAX,
    async () => (await findInstances(account, names)).length === 0 || undefined,
  );

/** Writes a key, and waits until the bucket has its revision. */
async function expectArchived(account: Account): Promise<string> {
  const answer = await account.on('client', `${LOGIN} relevo set state archived`);
  const revision = Number(/rev (\d+)/.exec(answer)?.[1]);
  await until(`revision ${revision} in the archive`, WAIT_MS_MAX, async () => {
    const verified = await account.on('proxy', `relevo archive verify ${ARCHIVE}`);
    const newest = [...verified.matchAll(/newest revision (\d+)/g)].at(-1)?.[1];
    return Number(newest) >= revision || undefined;
  });
  return `the archive has revision ${revision}`;
}

/** Each running service must have the upgraded release and the user's setting. */
async function expectUpgraded(account: Account): Promise<void> {
  for (const name of SERVERS) {
    const [unit, port] = name.startsWith('proxy') ? ['relevo-proxy', 8080] : ['relevo-node', 26787];
    const metrics = await account.on(name, `curl -fsS http://127.0.0.1:${port}/metrics`);
    assert.ok(metrics.includes(NEXT_COMMIT), `${name} runs another release`);
    assert.match(await account.on(name, `journalctl -u ${unit} -o cat -n 20`), /^\{"/m);
  }
}

/** Starts writer.ts on a host in the group `app`, with the addresses and the certificate that `up` has printed. */
async function startProgram({ site }: Account, printed: string): Promise<void> {
  const [, addresses, folder = ''] =
    /the addresses +(\S+)\n.*the folder +(.+)/.exec(printed) ?? assert.fail(printed);
  const app = await site.launchWithClone('app', { address: '172.31.255.2', group: 'app' });
  cpSync(site.host('laptop').seen(folder), app.seen('/root/tls'), { recursive: true });
  const program = `node /srv/relevo/dist/testing/aws/lab/account/writer.js ${addresses} /root/tls`;
  await until(
    'app boots',
    WAIT_MS_MAX,
    async () => (await app.run('systemctl is-active multi-user.target')).status === 0 || undefined,
  );
  await app.must(`systemd-run --unit writer -p StandardOutput=file:/root/output ${program}`);
}

/** Stops the program, if it still runs. Returns the number of its keys, and rejects if one of its calls has failed. */
async function stopProgram({ site }: Account): Promise<number> {
  const output = await site.host('app').must('systemctl stop writer; cat /root/output');
  assert.match(output, /^[1-9]\d* keys$/);
  return Number.parseInt(output);
}

async function expectAllKeys(account: Account): Promise<string> {
  const count = await stopProgram(account);
  const lines = (await account.on('client', `${LOGIN} relevo ls '' -o ndjson`)).split('\n');
  const pairs = lines.map((line) => JSON.parse(line) as { key: string; value: string });
  const values = new Map(pairs.map(({ key, value }) => [key, value]));
  for (let n = 0; n < count; n++) assert.equal(values.get(`app/${n}`), String(n));
  for (const key of ['greeting', 'piped']) assert.equal(values.get(key), VALUE);
  return `all ${count} keys of the program are there`;
}

const firstTry: Step<Account> = {
  name: 'first-try',
  shows:
    'the commands of the README show what they promise, in a slow cloud, on the free plan with room for only four instances',
  async run(account) {
    await account.setRules({
      plan: 'FREE',
      quota: 8,
      bootMs: 45_000,
      terminationMs: 25_000,
      missedLists: 2,
    });
    const pages = new Pages();
    const terminal = account.type(pages.take('command'));
    await terminal.shows(/no client[^]*Launch them\?/);
    terminal.answer('y');
    const [boot] = await terminal.shows(/Waiting for the instances to boot[^]*?Installed /);
    assert.match(boot, /^(?:Waiting for .*\n)+Installed $/);
    await terminal.shows(/EC2 needs time to end an instance.*\nWaiting for a new leader/);
    await terminal.shows(/its instances \(3\) and their data\?/);
    terminal.answer('y');
    const shown = expectDemonstration(await terminal.succeeded());
    await account.setRules({});
    return shown;
  },
};

const proxyLost: Step<Account> = {
  name: 'proxy-lost',
  shows:
    "the only proxy's instance ends under probe, and no write fails; new commands work; replace brings a proxy back",
  async run(account) {
    await account.succeeds('up --yes');
    const probe = account.type('trap : INT; npm run -s aws -- client probe');
    await probe.shows(/is the leader/);
    await lose(account, 'proxy');
    await probe.shows(/no proxy answers, so the nodes take the writes/);
    assert.match(await account.succeeds('client set city Lima'), /without a proxy[^]*OK rev/);
    const status = account.start('status');
    assert.equal(await status.ended(), 3, status.text);
    assert.match(status.text, /3 of 3 voters[^]*no proxy answers[^]*aws -- replace/);

    await account.succeeds('replace');
    await probe.shows(/a proxy answers again/);
    assert.doesNotMatch(await account.succeeds('client get city'), /without a proxy/);
    probe.interrupt();
    await probe.ended();
    assert.match(probe.text, /^OK: no write failed, was lost, or was applied twice/m);
    await account.succeeds('down --yes');
    return (
      /longest pause.*/.exec(probe.text)?.[0].replaceAll(/ +/g, ' ') ?? assert.fail(probe.text)
    );
  },
};

const smallQuota: Step<Account> = {
  name: 'small-quota',
  shows:
    'on t2.micro, whose power AWS does not cut, the commands of the README show a handover without a failed request',
  async run(account) {
    await account.setRules({ quota: 5 });
    const terminal = account.type(new Pages().take('command'));
    await terminal.shows(/5 instances of t2\.micro[^]*Launch them\?/);
    terminal.answer('y');
    await terminal.shows(/its instances \(4\) and their data\?/);
    terminal.answer('y');
    assert.match(
      await terminal.succeeded(),
      /cannot cut the power of a t2\.micro[^]*handed over[^]*OK: no write failed[^]*are equal/,
    );
    await account.setRules({});
    return this.shows;
  },
};

const bucket: Step<Account> = {
  name: 'bucket',
  shows: `the user has ${ARCHIVE}, its keys in ~/archive.env, and the security group app`,
  needsS3: true,
  async run(account) {
    const variables = {
      ...(await startS3Server(GATEWAY, 'my-bucket')),
      RELEVO_ARCHIVE_INTERVAL: '2s',
    };
    const lines = Object.entries(variables).map((pair) => pair.join('='));
    await onLaptop(account, `cat >~/archive.env <<'END'\n${lines.join('\n')}\nEND`);
    await account.aws('ec2 create-security-group --group-name app --description app');
    return this.shows;
  },
};

const up: Step<Account> = {
  name: 'up',
  shows:
    'up with two proxies and an archive loses an instance and is interrupted, and a plain up finishes it; the dashboard answers',
  async run(account) {
    await account.setRules({ failingHosts: { bob: NO_VOLUME } });
    const first = account.start(
      `up --proxies 2 --app-group app --archive ${ARCHIVE} --archive-env ~/archive.env`,
    );
    await first.shows(/USD an hour[^]*Launch them\?/);
    first.answer('y');
    assert.equal(await first.ended(), 1, first.text);
    await account.setRules({});
    const second = account.type(findAdvice(first.text, 'To continue when'));
    await second.shows(/Launched bob[^]*Installed /);
    second.interrupt();
    await second.ended();
    const printed = await account.succeeds('up');
    assert.doesNotMatch(printed, /Launched/);
    assert.match(printed, /set greeting hello: OK[^]*The archive .* works/);
    await startProgram(account, printed);

    const tunnel = account.start('dashboard');
    const [, address = '', token = ''] = await tunnel.shows(/(http:\S+)#token=(\S+)\n/);
    await account.site
      .host('laptop')
      .must(`curl -fsS -H 'x-dashboard-token: ${token}' ${address}api/state`);
    tunnel.interrupt();
    await tunnel.ended();
    return `${(await account.list()).length} hosts; the program writes`;
  },
};

const users: Step<Account> = {
  name: 'users',
  shows:
    'after auth enable, commands and the archiver ask for a login; up passes it on, with new settings',
  async run(account) {
    // The program's certificate logs it in as the user app.
    for (const words of [
      'user add app unused',
      'role add app',
      'role permit app read-write app/ --prefix',
      'user grant app app',
    ])
      await account.on('client', `relevo ${words}`);
    await account.succeeds(`client auth enable ${PASSWORD}`);
    for (const words of ['terminate-leader', 'backup ~/refused.jsonl'])
      await account.fails(words, /RELEVO_USER/);
    await account.fails('status', /The archive .* has stopped[^]*RELEVO_USER/);
    await onLaptop(account, `echo ${LOGIN} >>~/archive.env; echo ${SETTING} >~/'my settings'`);
    await account.succeeds(`up --settings ~/'my settings'`, LOGIN);
    return expectArchived(account);
  },
};

const words: Step<Account> = {
  name: 'words',
  shows:
    'client and ssh pass on quotes, spaces and $, in arguments and in the input; client opens the prompt',
  async run(account) {
    const quoted = shellQuote(VALUE);
    await account.succeeds(`client set greeting ${quoted}`, LOGIN);
    await account.succeeds(`client set piped - < <(printf %s ${quoted})`, LOGIN);
    await account.succeeds(`ssh client relevo set by-ssh ${quoted}`, LOGIN);
    for (const key of ['greeting', 'piped', 'by-ssh']) {
      const pair = await account.on('client', `${LOGIN} relevo get ${key} -o json`);
      assert.equal((JSON.parse(pair) as { value: string }).value, VALUE);
    }
    const prompt = account.start('client', LOGIN);
    await prompt.shows(/> $/);
    prompt.answer('get state');
    await prompt.shows(/archived/);
    for (const list of [
      await account.site.host('laptop').must('ps axww'),
      await account.on('client', 'ps axww'),
    ]) {
      // The lab's own terminal has the line that the user has typed.
      const others = list.split('\n').filter((line) => !line.includes('stty cols'));
      assert.doesNotMatch(others.join('\n'), new RegExp(PASSWORD));
    }
    assert.doesNotMatch(
      await onLaptop(account, 'cat ~/.relevo/aws/*/plan.json'),
      new RegExp(PASSWORD),
    );
    prompt.answer('exit');
    await prompt.succeeded();
    return `${VALUE}; no argument and no plan has the password`;
  },
};

const terminateLeader: Step<Account> = {
  name: 'terminate-leader',
  shows:
    'a power cut shows an election, also after Ctrl+C, and --orderly a handover; replace heals',
  async run(account) {
    // The trap keeps the shell alive, as a user's shell stays.
    const terminal = account.type(`trap : INT; ${LOGIN} npm run -s aws -- terminate-leader`);
    const [, leader = ''] = await terminal.shows(/Terminating the leader (\w+)[^]*EC2 needs time/);
    await untilGone(account, leader);
    terminal.interrupt();
    await terminal.ended();
    const crash = terminal.text;
    assert.match(crash, /\^C[^]*What the client saw/);
    // The cluster has users, so the line has no key.
    expectWaitingWrite(crash, /put/);
    assert.doesNotMatch(crash, /handed over/);
    await account.fails('terminate-leader', /cannot lose a node now/, LOGIN);
    await account.fails('up', /has lost \w+\. Run: npm run aws -- replace/, LOGIN);
    await account.fails('replace', /RELEVO_USER/);
    // The quota has no room for a seventh instance.
    await account.setRules({ quota: 12 });
    assert.match(await account.succeeds('replace', LOGIN), /is a voter again/);
    await account.setRules({});
    // A handover can fit between two writes.
    assert.match(
      await account.succeeds('terminate-leader --orderly', LOGIN),
      /handed over[^]*(?:that write waited \d+ ms in the proxy|no write that had to wait)/,
    );
    await account.succeeds('replace', LOGIN);
    return /longest pause.*/.exec(crash)?.[0].replaceAll(/ +/g, ' ') ?? assert.fail(crash);
  },
};

const noFailover: Step<Account> = {
  name: 'no-failover',
  shows: 'after Ctrl+C while the leader still lives, terminate-leader fails; replace waits for EC2',
  async run(account) {
    await account.setRules({ terminationMs: Infinity });
    // After Ctrl+C, npm hides the exit status of the command.
    const program = 'node dist/deploy/aws/command/main.js';
    const terminal = account.type(`trap : INT; ${LOGIN} ${program} terminate-leader`);
    await terminal.shows(/EC2 needs time/);
    terminal.interrupt();
    const status = await terminal.ended();
    assert.equal(status, 1);
    assert.match(terminal.text, /Interrupted\. There was no failover/);
    assert.doesNotMatch(terminal.text, /OK/);
    await account.fails('terminate-leader', /EC2 is still ending/, LOGIN);

    const replacement = account.start('replace', LOGIN);
    await replacement.shows(/Waiting for EC2 to end/);
    await account.setRules({});
    assert.match(await replacement.succeeded(), /is a voter again/);
    return `exit status ${status}, and no OK`;
  },
};

/** Runs an upgrade whose release does not start on this node. Returns the text of the plan after it. */
async function failUpgradeOn(account: Account, node: string): Promise<string> {
  const folder = '/run/systemd/system/relevo-node.service.d';
  const check = 'ExecStartPre=test /opt/relevo/current -ef $(readlink -f /opt/relevo/current)';
  await account.on(
    node,
    `mkdir ${folder} && printf '[Service]\\n%s\\n' "${check}" >${folder}/lab.conf`,
  );
  await account.fails(
    'upgrade',
    new RegExp(`On ${node},[^]*was rolled back`),
    `${LOGIN} RELEVO_COMMIT=${NEXT_COMMIT}`,
  );
  await account.on(node, `rm -r ${folder} && systemctl daemon-reload`);
  return onLaptop(account, 'cat ~/.relevo/aws/*/plan.json');
}

const rollback: Step<Account> = {
  name: 'rollback',
  shows: 'after a rollback, the plan has the new version only if another host has kept it',
  async run(account) {
    await setPlannedVersion(account, '0.0.1');
    assert.match(await failUpgradeOn(account, 'ada'), /"version": "0\.0\.1"/);
    assert.doesNotMatch(await failUpgradeOn(account, 'bob'), /"version": "0\.0\.1"/);
    return this.shows;
  },
};

const upgrade: Step<Account> = {
  name: 'upgrade',
  shows:
    'a lower version needs its option; each service gets another release and a new certificate',
  async run(account) {
    const certificates = () =>
      Promise.all(SERVERS.map((name) => account.on(name, 'cat /etc/relevo/tls/*.pem')));
    const before = await certificates();
    await setPlannedVersion(account, '99.0.0');
    await account.fails('upgrade', /lower than the cluster's 99\.0\.0/, LOGIN);
    await account.succeeds('upgrade --allow-downgrade', `${LOGIN} RELEVO_COMMIT=${NEXT_COMMIT}`);
    await expectUpgraded(account);
    for (const text of await certificates())
      assert.ok(!before.includes(text), 'an old certificate');
    return expectArchived(account);
  },
};

const replace: Step<Account> = {
  name: 'replace',
  shows:
    'a node and both proxies, with the archiver, are lost; EC2 ends a new one; the next get the release, the settings and the archive',
  async run(account) {
    // The program knows only the proxies' addresses, and `files` checks that none of its calls has failed.
    await lose(account, 'cy', 'proxy', 'proxy2');
    await account.setRules({ failingHosts: { cy: NO_DISK_KEY } });
    const failure = await account.fails('replace', /terminated cy .*InvalidKMSKey/, LOGIN);
    await account.setRules({});
    await onLaptop(account, `${LOGIN} ${findAdvice(failure, 'To continue when')}`);
    await expectUpgraded(account);
    await account.succeeds('status');
    return expectArchived(account);
  },
};

const files: Step<Account> = {
  name: 'files',
  shows:
    'the program ends without a failed call; files shows equal keys, and its last write in each log',
  async run(account) {
    const count = await stopProgram(account);
    const text = await account.succeeds('files', LOGIN);
    assert.equal(text.match(new RegExp(`put app/${count - 1}\\b`, 'g'))?.length, 3, text);
    assert.match(text, /of ada, bob and cy are equal/);
    return `${2 * count} calls, and none has failed`;
  },
};

const twoLost: Step<Account> = {
  name: 'two-lost',
  shows: 'two nodes are lost while nobody writes; replace asks, and recovers from the third',
  async run(account) {
    await lose(account, 'ada', 'bob');
    const recovery = account.start('replace', LOGIN);
    await recovery.shows(/are lost, even acknowledged ones[^]*Recover the cluster\?/);
    recovery.answer('y');
    await recovery.succeeded();
    await expectUpgraded(account);
    return `${await expectAllKeys(account)}; ${await expectArchived(account)}`;
  },
};

const overnight: Step<Account> = {
  name: 'overnight',
  shows:
    'all instances stop, and the laptop gets another address; up starts them, and keeps their release',
  async run(account) {
    const ids = (await account.list()).map(({ id }) => id);
    await account.aws(`ec2 stop-instances --instance-ids ${ids.join(' ')}`);
    await account.setRules({ ownAddress: '198.51.100.99' });
    await account.fails('status', /is stopped\. Run: npm run aws -- up/);
    assert.doesNotMatch(await account.succeeds('up', LOGIN), /Launched|Installed/);
    // moto accepts the update of the stack, but does not change its rules.
    assert.match(await account.aws('cloudformation describe-stacks'), /198\.51\.100\.99\/32/);
    await expectUpgraded(account);
    return expectArchived(account);
  },
};

const restore: Step<Account> = {
  name: 'restore',
  shows: 'backup, down, and up from that backup: the keys and the users are back',
  async run(account) {
    const saved = await account.succeeds(`backup ~/'my backup.jsonl'`, LOGIN);
    const [, again = ''] = /npm run aws -- (up --restore .*)/.exec(saved) ?? assert.fail(saved);
    await account.fails(again, /only for a new cluster/);
    await account.succeeds('down --yes');
    assert.deepEqual(await account.list(), []);
    await account.succeeds(`${again} --yes`);
    await assert.rejects(account.on('client', 'relevo get greeting'), /exit status 2/);
    return expectAllKeys(account);
  },
};

export const CLUSTER_STEPS = [
  firstTry,
  proxyLost,
  smallQuota,
  bucket,
  up,
  users,
  words,
  terminateLeader,
  noFailover,
  rollback,
  upgrade,
  replace,
  files,
  unreachable,
  twoLost,
  overnight,
  restore,
].map((step) => ({ ...step, isLong: true }));
