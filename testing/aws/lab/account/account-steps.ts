/** What `npm run aws` does to an account. These steps boot no hosts. Each works alone, and leaves no cluster. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { REPOSITORY } from '#testing/fault-injection/repository.js';
import type { Step } from '../course.js';
import { must } from '../machine/commands.js';
import { NO_DISK_KEY, NO_VOLUME, TOOLS, type Account } from './account.js';
import { findAdvice } from './demonstration.js';
import { blockedPort } from './ssh-steps.js';

/** Interrupts `up` when it has launched the instances. Returns its output. */
async function launch(account: Account, options = ''): Promise<string> {
  const up = account.start(`up --yes ${options}`);
  await up.shows(/Waiting for the instances to boot/);
  up.interrupt();
  await up.ended();
  return up.text;
}

const STACKS = 'cloudformation describe-stacks --query Stacks[].StackName';

async function expectEmpty(account: Account, region = 'us-east-1'): Promise<void> {
  assert.deepEqual(await account.list(), []);
  assert.equal(await account.aws(`${STACKS} --region ${region}`), '');
}

const template: Step<Account> = {
  name: 'template',
  shows: 'cfn-lint accepts the template',
  async run() {
    await must(join(TOOLS, 'bin/cfn-lint'), [join(REPOSITORY, 'deploy/aws/template.yaml')]);
    return 'no finding';
  },
};

const mistakes: Step<Account> = {
  name: 'mistakes',
  shows: 'each usual mistake gets its remedy, and creates nothing',
  async run(account) {
    await account.fails('up', /There are no AWS credentials/, 'AWS_SHARED_CREDENTIALS_FILE=none');
    await account.fails('up', /No AWS region is set/, 'AWS_CONFIG_FILE=none');
    await account.fails('up', /The program aws is missing/, 'PATH=/usr/bin');
    await account.fails('up --region us-west-1', /need 3 zones/);
    await account.fails('up --type t4g.micro', /no x86 processor/);
    await account.fails('up </dev/null', /0\.08 USD an hour[^]*add --yes/);
    await account.type('npm run aws up --nodes 5').shows(/needs "--" before the command/);
    const onWindows = `--import 'data:text/javascript,Object.defineProperty(process,"platform",{value:"win32"})'`;
    await account
      .type(`node ${onWindows} dist/deploy/aws/command/main.js up --yes`)
      .shows(/WSL.*CloudShell/);
    const subnets = await account.aws(
      'ec2 describe-subnets --region eu-west-1 --query Subnets[].SubnetId',
    );
    for (const id of subnets.split('\t'))
      await account.aws(`ec2 delete-subnet --region eu-west-1 --subnet-id ${id}`);
    await account.fails('up --region eu-west-1', /aws ec2 create-default-vpc/);
    await expectEmpty(account);
    return 'nothing was created';
  },
};

const foreignStack: Step<Account> = {
  name: 'foreign-stack',
  shows: 'up and down refuse a stack that the command has not made',
  async run(account) {
    const body = JSON.stringify({
      Resources: { Orders: { Type: 'AWS::SQS::Queue', Properties: { QueueName: 'orders' } } },
    });
    await account.aws(`cloudformation create-stack --stack-name staging --template-body '${body}'`);
    for (const command of ['down', 'up'])
      await account.fails(`${command} --name staging --yes`, /is not a Relevo cluster/);
    assert.equal(await account.aws(STACKS), 'staging');
    await account.aws('cloudformation delete-stack --stack-name staging');
    return 'the stack is still there';
  },
};

const freePlan: Step<Account> = {
  name: 'free-plan',
  shows: 'up launches only what the quota and the free plan allow, or else nothing',
  async run(account) {
    await account.setRules({ bootsHosts: false, plan: 'PAID', quota: 5 });
    await account.fails('up </dev/null', /and a client[^]*t2\.micro/);
    // No zone of this region has t2.micro.
    await account.fails('up --region eu-north-1', /request-service-quota-increase/);
    await account.setRules({ bootsHosts: false, plan: 'PAID', quota: 8 });
    await account.fails('up </dev/null', /no client[^]*4 instances of t3\.micro/);
    await account.fails('up --type t2.micro </dev/null', /5 instances of t2\.micro/);
    await account.setRules({ bootsHosts: false, plan: 'FREE', quota: 5 });
    await account.fails('up --yes', /request-service-quota-increase .* --desired-value 10/);
    await account.fails('up --yes --type m5.large', /free plan does not allow m5\.large/);
    await expectEmpty(account);

    await account.setRules({ bootsHosts: false, plan: 'FREE', quota: 8 });
    assert.match(await launch(account), /allows only 4 instances/);
    assert.deepEqual(
      (await account.list()).map(({ name }) => name),
      ['ada', 'bob', 'cy', 'proxy'],
    );
    await account.fails('up --yes --name second', /8 are in use/);
    await account.succeeds('down --yes');
    await account.setRules({});
    return 'four instances with 8 vCPUs, and none with 5';
  },
};

const fullZone: Step<Account> = {
  name: 'full-zone',
  shows: 'up names a full zone, and tries no other',
  async run(account) {
    await account.setRules({ bootsHosts: false, fullZone: 'us-east-1b' });
    await account.fails('up --yes', /The zone us-east-1b has no free[^]*still costs money/);
    assert.equal((await account.list()).length, 1);

    await account.succeeds('down --yes');
    await account.setRules({});
    return this.shows;
  },
};

const ended: Step<Account> = {
  name: 'ended',
  shows:
    'if EC2 ends an instance at its launch, boot or start, up stops with the reason and the costs, and its advice works',
  async run(account) {
    const idOf = async (host: string) =>
      (await account.list()).find(({ name }) => name === host)?.id ?? assert.fail(`no ${host}`);
    await account.setRules({ bootsHosts: false, failingHosts: { cy: NO_VOLUME }, missedLists: 2 });
    const atLaunch = await account.fails(
      'up --yes --name trial',
      /terminated cy .*VolumeLimitExceeded.*\n.*Quotas.*\nYou still pay for ada, bob, proxy and client\./,
    );

    await account.setRules({ bootsHosts: false });
    const again = account.type(findAdvice(atLaunch, 'To continue when'));
    // No host boots in this step, so the command waits for those that it has already.
    await again.shows(/Waiting for the instances to boot and answer ssh/);
    await account.aws(`ec2 terminate-instances --instance-ids ${await idOf('bob')}`);
    assert.equal(await again.ended(), 1);
    assert.match(again.text, /terminated bob .*UserInitiatedShutdown/);

    await account.aws(`ec2 stop-instances --instance-ids ${await idOf('ada')}`);
    await account.setRules({ bootsHosts: false, failingHosts: { ada: NO_DISK_KEY } });
    const atStart = await account.fails(
      'up --name trial',
      /stopped ada .*InvalidKMSKey.*\n.*KMS key.*\nYou still pay for ada, proxy and client\./,
    );
    await account.type(`${findAdvice(atStart, 'To remove')} --yes`).succeeded();
    await expectEmpty(account);

    const names = ['ada', 'bob', 'cy', 'proxy', 'client'];
    const failingHosts = Object.fromEntries(names.map((name) => [name, NO_DISK_KEY]));
    await account.setRules({ failingHosts });
    assert.doesNotMatch(
      await account.fails('up --yes', /costs nothing now/),
      /still (?:pay|costs)/,
    );
    await account.succeeds('down --yes');
    await account.setRules({});
    return this.shows;
  },
};

const lostAnswer: Step<Account> = {
  name: 'lost-answer',
  shows:
    'after an interrupted launch, up makes no second instance, and a new one if the first was terminated',
  async run(account) {
    // The plan is then as after Ctrl+C during each launch.
    const forget = `sed -i '/"instanceId"/d; s/"address": .*/"forgotten": true/' ~/.relevo/aws/*/plan.json`;
    const launchAgain = async () => {
      await account.type(forget).succeeded();
      await launch(account);
      return account.list();
    };
    await account.setRules({ bootsHosts: false, listMs: 6_000 });
    assert.doesNotMatch(await launch(account), /Waiting for EC2 to end/);
    await account.setRules({ bootsHosts: false });
    const [ada, ...others] = await account.list();

    await account.aws(`ec2 terminate-instances --instance-ids ${ada?.id}`);
    const relaunched = await launchAgain();
    assert.deepEqual(relaunched.slice(0, -1), others);
    assert.equal(relaunched.at(-1)?.name, 'ada');
    assert.deepEqual(await launchAgain(), relaunched);

    await account.succeeds('down --yes');
    await account.setRules({});
    return this.shows;
  },
};

const otherRegion: Step<Account> = {
  name: 'other-region',
  shows: 'the region is remembered, and the printed down removes the cluster',
  async run(account) {
    await account.setRules({ bootsHosts: false });
    const text = await launch(account, '--region us-west-2 --name trial');
    const [, down = ''] = /until `(.* down)`/.exec(text) ?? assert.fail(text);
    await account.fails('down --yes', /nothing was removed[^]*--region us-west-2 --name trial/);
    await account.fails('status --name trial', /ada +running +us-west-2/);
    await account.type(`${down} --yes`).succeeded();
    await expectEmpty(account, 'us-west-2');
    await account.setRules({});
    return down;
  },
};

const stack: Step<Account> = {
  name: 'stack',
  shows:
    'five nodes and two proxies get their zones, ports and encrypted disks; down asks, and removes them',
  async run(account) {
    await account.setRules({ bootsHosts: false });
    const shop = await account.aws(
      'ec2 create-security-group --group-name shop --description shop --query GroupId',
    );
    await launch(account, '--nodes 5 --proxies 2 --app-group shop --from 192.0.2.0/24');
    const countZones = async (names: string) => {
      const filters = `Name=tag:Name,Values=${names} Name=instance-state-name,Values=running`;
      const query = 'Reservations[].Instances[].Placement.AvailabilityZone';
      return new Set(
        (await account.aws(`ec2 describe-instances --filters ${filters} --query ${query}`)).split(
          '\t',
        ),
      ).size;
    };
    assert.deepEqual([await countZones('ada,bob,cy'), await countZones('proxy,proxy2')], [3, 2]);
    const query =
      'SecurityGroupRules[?!IsEgress].[GroupId, FromPort, CidrIpv4 || ReferencedGroupInfo.GroupId]';
    const rules = (await account.aws(`ec2 describe-security-group-rules --query '${query}'`))
      .split('\n')
      .map((line) => {
        const [group, port, source] = line.split('\t');
        return `${port} from ${source === group ? 'itself' : source}`;
      });
    assert.deepEqual(rules.sort(), [
      '16787 from itself',
      '22 from 192.0.2.0/24',
      '2379 from itself',
      `2379 from ${shop}`,
      '6787 from itself',
      `6787 from ${shop}`,
    ]);
    // moto also gives each instance an unencrypted disk, under the same device name.
    const countDisks = () =>
      account.aws(`ec2 describe-volumes --query 'length(Volumes[?Encrypted])'`);
    assert.equal(await countDisks(), '8');

    await account.fails('up --nodes 3', /has 5 nodes .* first run: npm run aws -- down/);
    await account.fails('replace', /is not finished. Run: npm run aws -- up/);
    const down = account.start('down');
    await down.shows(/its instances \(8\) and their data\?/);
    down.answer('n');
    await down.shows(/Nothing was changed/);
    await account.succeeds('down --yes');
    await expectEmpty(account);
    assert.equal(await countDisks(), '0');
    await account.setRules({});
    return rules.join(', ');
  },
};

export const ACCOUNT_STEPS = [
  template,
  mistakes,
  foreignStack,
  freePlan,
  fullZone,
  ended,
  lostAnswer,
  otherRegion,
  stack,
  blockedPort,
];
