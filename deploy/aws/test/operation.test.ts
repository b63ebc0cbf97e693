/** What an operator relies on. Each question is shown to find a planted mistake. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { describe, test } from 'node:test';
import { costOf } from '../lib/cost.js';
import { hostsOf } from '../lib/facts.js';
import { placeOf, planOf } from '../lib/plan.js';
import type { Place } from '../lib/plan.js';
import { profileOf, PROFILES } from '../lib/profile.js';
import { ofType } from '../lib/resources.js';
import type { Templates } from '../lib/resources.js';
import { templatesOf } from '../lib/synthesis.js';
import { files } from './checkers.js';
import { INSTANCE, PACKAGE } from './host.js';
import { deafAlarms, fixedByUse, policiesWithoutGrant } from './operation.js';

const AGENT = readFileSync(join(INSTANCE, 'amazon-cloudwatch-agent.json'), 'utf8');
const BACKUP = readFileSync(join(INSTANCE, 'backup.sh'), 'utf8');
const RUNBOOKS = files(join(PACKAGE, '../../docs/runbooks'))
  .map((file) => readFileSync(file, 'utf8'))
  .join('\n');
const made = (profile: string, place: Place | null = null): Templates =>
  templatesOf(planOf('relevo', profileOf(profile), 3, place));
const minimal = made('minimal');

describe('alarms', () => {
  test('watch what is published, by the same dimensions', () => {
    for (const profile of ['minimal', 'production']) {
      assert.deepEqual(deafAlarms(made(profile), AGENT, BACKUP), []);
    }
  });

  test('there is one for each node that is not healthy or silent, since one more failure may stop writes', () => {
    for (const profile of ['minimal', 'production']) {
      const watched = ofType(made(profile).hosts, 'AWS::CloudWatch::Alarm')
        .map(([, { Properties = {} }]) => Properties)
        .filter(({ MetricName: name }) => name === 'relevo_node_healthy');
      assert.deepEqual(
        watched.map(({ TreatMissingData: missing }) => missing),
        ['breaching', 'breaching', 'breaching'],
      );
    }
  });

  test('planted: disks that are published by host alone leave their alarms deaf', () => {
    const wrong = AGENT.replace(/("aggregation_dimensions": ).*/, '$1[["host"]],');
    assert.notEqual(wrong, AGENT);
    assert.deepEqual(
      new Set(deafAlarms(minimal, wrong, BACKUP)),
      new Set(['disk_used_percent by cluster, host']),
    );
  });
});

describe('runbooks', () => {
  test('change nothing that another stack uses as an export', () => {
    assert.match(RUNBOOKS, /relevo-aws new-volume/);
    assert.deepEqual(fixedByUse(minimal, RUNBOOKS), []);
  });

  test('planted: a volume that the hosts import can not be replaced', () => {
    const [[id] = ['']] = ofType(minimal.data, 'AWS::EC2::Volume');
    const output = { Value: { 'Fn::GetAtt': [id, 'VolumeId'] }, Export: { Name: 'the-volume' } };
    const wrong: Templates = {
      data: { ...minimal.data, Outputs: { ...minimal.data.Outputs, Volume: output } },
      hosts: {
        ...minimal.hosts,
        Outputs: { Volume: { Value: { 'Fn::ImportValue': 'the-volume' } } },
      },
    };
    assert.deepEqual(fixedByUse(wrong, RUNBOOKS), ['the-volume']);
  });
});

describe('a volume that is encrypted with a key of the customer', () => {
  test('can be attached by its host', () => {
    for (const templates of [minimal, made('production')]) {
      assert.deepEqual(policiesWithoutGrant(templates), []);
    }
  });

  test('planted: without kms:CreateGrant, no host can attach it', () => {
    const text = JSON.stringify(minimal).replaceAll('kms:CreateGrant', 'kms:DescribeKey');
    assert.equal(policiesWithoutGrant(JSON.parse(text) as Templates).length, 3);
  });
});

describe('a host whose set-up fails', () => {
  /** Whether it switches itself off, upon which its group starts another. */
  const endsItself = (bootstrapStatus: number | null, change = (text: string): string => text) => {
    const root = mkdtempSync(join(tmpdir(), 'relevo-first-boot-'));
    try {
      const command = (name: string, script: string): void => {
        const path = join(root, 'commands', name);
        mkdirSync(join(root, 'commands'), { recursive: true });
        writeFileSync(path, `#!/bin/sh\n${script}\n`);
        chmodSync(path, 0o755);
      };
      command('shutdown', `echo "$@" >>${join(root, 'shutdown')}`);
      command('sleep', ':');
      // The artefact: a bootstrap.sh that ends as it is told; null: it can't be fetched.
      command('aws', bootstrapStatus === null ? 'exit 1' : 'touch "$5"');
      command('sha256sum', `cat >/dev/null; test -e ${join(root, 'opt/relevo.tgz')}`);
      const script = `#!/bin/sh\nexit ${String(bootstrapStatus)}\n`;
      command('tar', `mkdir -p "$4/instance"; cp ${root}/script "$4/instance/bootstrap.sh"`);
      writeFileSync(join(root, 'script'), script, { mode: 0o755 });
      const [host] = hostsOf(minimal);
      const text = change(host?.userData ?? '')
        .replaceAll(/<[\w:-]+>/g, 'filled-in')
        .replaceAll('/etc/relevo', join(root, 'etc'))
        .replaceAll('/opt/relevo', join(root, 'opt'));
      const env = {
        ...process.env,
        PATH: `${join(root, 'commands')}:/usr/bin:/bin`,
      };
      // Bash takes a socket as its input for a remote login, and would read this user's .bashrc, which may change PATH.
      const { status } = spawnSync('bash', ['--norc', '-c', text], { env });
      assert.equal(status, bootstrapStatus ?? 1);
      return (
        spawnSync('cat', [join(root, 'shutdown')])
          .stdout.toString()
          .trim() === '-h +5'
      );
    } finally {
      rmSync(root, { recursive: true, force: true });
    }
  };

  test('is replaced: its volume is not free, a package is missing, the artefact can not be had', () => {
    assert.equal(endsItself(1), true);
    assert.equal(endsItself(127), true);
    assert.equal(endsItself(null), true);
    // Of tar, this status says nothing of a volume.
    const broken = (text: string): string => text.replace('tar -xzf', 'exit 2; tar -xzf');
    assert.equal(endsItself(2, broken), true);
  });

  test('stays if all is well, if it only waits for others, and where a person has to look', () => {
    for (const status of [0, 2, 3, 4, 5, 6]) assert.equal(endsItself(status), false, `${status}`);
  });

  test('planted: without its trap it stays, dead, and looks healthy', () => {
    assert.equal(
      endsItself(1, (text) => text.replace('trap give_up EXIT', '')),
      false,
    );
  });
});

describe('a network that is there already', () => {
  const SUBNETS = ['subnet-0a', 'subnet-0b', 'subnet-0c'];
  const place = placeOf('vpc-0abc', SUBNETS.join(','));
  /** What the stack would add to somebody's network, and where its hosts stand. */
  const network = ({ hosts }: Templates) => ({
    made: ['VPC', 'Subnet', 'NatGateway', 'InternetGateway', 'RouteTable', 'VPCEndpoint'].filter(
      (type) => ofType(hosts, `AWS::EC2::${type}`).length > 0,
    ),
    used: new Set(
      ofType(hosts, 'AWS::AutoScaling::AutoScalingGroup').flatMap(
        ([, { Properties = {} }]) => Properties['VPCZoneIdentifier'] as string[],
      ),
    ),
  });

  test('is used as it is, by both profiles', () => {
    for (const profile of ['minimal', 'production']) {
      assert.deepEqual(network(made(profile, place)), { made: [], used: new Set(SUBNETS) });
    }
  });

  test('planted: without it there is one of its own', () => {
    assert.ok(network(minimal).made.includes('VPC'));
  });

  test('has a subnet in each zone, or is refused', () => {
    assert.equal(placeOf('', ''), null);
    for (const wrong of ['', 'subnet-0a', 'subnet-0a,subnet-0a,subnet-0b', 'a,b,c']) {
      assert.throws(() => placeOf('vpc-0abc', wrong), /3 of its subnets/);
    }
    assert.throws(() => placeOf('', SUBNETS.join(',')), /a vpc-…/);
  });
});

describe('the estimate of costs', () => {
  const between = (templates: Templates): number =>
    costOf(templates, PROFILES.production.writesASecond)
      .filter(({ what }) => what.startsWith('traffic between zones'))
      .reduce((sum, { dollarsAnHour }) => sum + dollarsAnHour, 0);

  test('counts what goes from zone to zone', () => {
    // 100 writes a second of 1.4 kB to two followers, and half of them from a proxy elsewhere: 0.9 TB a month.
    assert.ok(between(made('production')) * 730 > 15);
    assert.ok(between(made('production')) * 730 < 25);
  });

  test('planted: with all volumes in one zone there is next to none', () => {
    const text = JSON.stringify(minimal.data).replaceAll(
      /"Fn::Select":\[[12],/g,
      '"Fn::Select":[0,',
    );
    const wrong = { ...minimal, data: JSON.parse(text) as Templates['data'] };
    assert.equal(between(wrong), 0);
  });
});
