/**
 * `npm run proof -- moto`: cfn-lint checks the template, and the real `aws` command makes each call of `npm run aws` to moto, a
 * model of AWS by others. moto runs no hosts, so the lab has the steps after the launch. The tools come from pip.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import process from 'node:process';
import { execa } from 'execa';
import { callAws } from '#deploy/aws/command/aws.js';
import type { Cluster } from '#deploy/aws/command/cluster.js';
import { Ec2 } from '#deploy/aws/command/ec2.js';
import { savePlan } from '#deploy/aws/command/plan.js';
import { launchHosts, openOrPlan, type UpOptions } from '#deploy/aws/command/up.js';

const TOOLS = resolve('results/moto');
const PACKAGES = ['moto[server]==5.2.7', 'awscli', 'cfn-lint'];
const PORT = '45660';
const REGION = 'us-east-1';

const ec2 = <Answer>(call: string, options: Parameters<typeof callAws>[2] = {}) =>
  callAws<Answer>(REGION, `ec2 ${call}`, options);

/** The part of `up` or `replace` that talks to AWS. */
async function launch(options: UpOptions = {}, from = '203.0.113.7/32'): Promise<Cluster> {
  const cluster = await openOrPlan(await Ec2.open({ name: 'relevo', from }), {
    ...options,
    yes: true,
  });
  await launchHosts(cluster, true);
  return cluster;
}

/** Runs the real command, and returns what it has printed. */
async function command(words: string, status: number, env: NodeJS.ProcessEnv = {}) {
  const options = { all: true, reject: false, env } as const;
  const result = await execa(
    process.execPath,
    ['dist/deploy/aws/command/main.js', ...words.split(' ')],
    options,
  );
  assert.equal(result.exitCode, status, result.all);
  return result.all;
}

/** Each open port of the cluster's security group, with the addresses or `group`. */
async function openPorts(): Promise<string[]> {
  const rules = await ec2<[number, string | null][]>('describe-security-groups', {
    query: "SecurityGroups[?GroupName!='default'].IpPermissions[].[FromPort, IpRanges[0].CidrIp]",
  });
  return rules.map(([port, block]) => `${port} from ${block ?? 'group'}`).sort();
}

/** Counts those of the launch template. moto also gives each instance an unencrypted disk, under the same device name. */
const countDisks = () => ec2<number>('describe-volumes', { query: 'length(Volumes[?Encrypted])' });

const idsOf = ({ plan }: Cluster) => plan.hosts.map(({ instanceId = '' }) => instanceId);

async function checkLife(): Promise<void> {
  const first = await launch();
  const { cloud } = first;
  const zones = ['ada', 'bob', 'cy'].map((name) => first.running(name).zone);
  assert.equal(new Set(zones).size, 3);
  const inside = ['2379 from group', '6787 from group'];
  assert.deepEqual(await openPorts(), ['16787 from group', '22 from 203.0.113.7/32', ...inside]);
  assert.equal(await countDisks(), 5);
  assert.match(await command('up --nodes 5', 1), /has 3 nodes .* first run: npm run aws -- down/);

  assert.match(await command('replace', 1), /is not finished. Run: npm run aws -- up/);

  await ec2('stop-instances', { 'instance-ids': idsOf(first) });
  assert.match(await command('status', 1), /ada +stopped[^]*Run: npm run aws -- up/);
  assert.deepEqual(idsOf(await launch({}, '198.51.100.9/32')), idsOf(first));
  // moto accepts the update of the stack, but does not change its rules.
  const stack = await callAws(REGION, 'cloudformation describe-stacks');
  assert.match(JSON.stringify(stack), /198\.51\.100\.9\/32/);

  await cloud.terminate([first.running('ada').id]);
  // moto fails to give the address of the terminated instance again, so the new one asks for another.
  const [ada = assert.fail()] = first.plan.hosts;
  ada.address = ada.address?.replace(/\d+$/, '200') ?? assert.fail();
  savePlan(cloud.folder, first.plan);
  const replaced = await launch({}, '198.51.100.9/32');
  assert.notEqual(idsOf(replaced)[0], idsOf(first)[0]);
  assert.deepEqual(idsOf(replaced).slice(1), idsOf(first).slice(1));
  assert.equal(replaced.plan.hosts[0]?.address, ada.address);
  assert.match(await command('down', 1), /its instances \(5\) .* add --yes/);
  await checkDown();
}

async function checkDown(): Promise<void> {
  await command('down --yes', 0);
  const query = "Reservations[].Instances[?State.Name!='terminated'][]";
  assert.deepEqual(await ec2('describe-instances', { query }), []);
  assert.equal(await countDisks(), 0);
  assert.match(await command('down', 0), /There is no cluster relevo in us-east-1/);
}

async function checkMistakes(): Promise<void> {
  const noKeys = { AWS_ACCESS_KEY_ID: undefined, AWS_SECRET_ACCESS_KEY: undefined };
  assert.match(await command('up', 1, noKeys), /There are no AWS credentials/);
  assert.match(await command('up', 1, { AWS_REGION: undefined }), /No AWS region is set/);
  assert.match(await command('up', 1, { PATH: '' }), /The program aws is missing/);
  assert.match(await command('up --region us-west-1', 1), /need 3 zones/);
  assert.match(await command('up', 1), /0\.08 USD an hour[^]*add --yes/);
  const subnets = await callAws<string[]>('eu-west-1', 'ec2 describe-subnets', {
    query: 'Subnets[].SubnetId',
  });
  for (const id of subnets) await callAws('eu-west-1', 'ec2 delete-subnet', { 'subnet-id': id });
  assert.match(await command('up --region eu-west-1', 1), /aws ec2 create-default-vpc/);
}

if (!existsSync(join(TOOLS, 'bin/cfn-lint'))) {
  if ((await execa('python3', ['-m', 'venv', TOOLS], { reject: false })).failed) {
    console.log('NOT RUN: this machine has no python3 with venv');
    process.exit(77);
  }
  await execa(join(TOOLS, 'bin/pip'), ['install', '--quiet', ...PACKAGES], { stdio: 'inherit' });
}
const home = mkdtempSync(join(tmpdir(), 'relevo-moto-'));
// No call may reach a real account.
for (const name of Object.keys(process.env))
  if (name.startsWith('AWS_')) Reflect.deleteProperty(process.env, name);
Object.assign(process.env, {
  HOME: home,
  PATH: join(TOOLS, 'bin') + delimiter + (process.env['PATH'] ?? ''),
  AWS_ENDPOINT_URL: `http://127.0.0.1:${PORT}`,
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ACCESS_KEY_ID: 'moto',
  AWS_SECRET_ACCESS_KEY: 'moto',
  AWS_REGION: REGION,
});
await execa('cfn-lint', ['deploy/aws/template.yaml'], { stdio: 'inherit' });
const moto = execa('python', ['testing/aws/moto/server.py', PORT], { reject: false });
try {
  await Promise.race([once(moto.stdout, 'data'), moto.then(({ stderr }) => assert.fail(stderr))]);
  await checkMistakes();
  await checkLife();
  assert.equal(idsOf(await launch({ nodes: '5' })).length, 7);
  await checkDown();
  console.log('ok: cfn-lint, the mistakes, up, a stop, replace, five nodes, and down');
} finally {
  moto.kill();
  rmSync(home, { recursive: true });
}
