/** upgrade.sh, backup.sh and restore.sh on a host in a folder. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { Host } from './host.js';

const NODES = '1=ada.relevo.internal:6787';
const ADA = { ROLE: 'follower', NAME: 'ada', NODE_ID: '1', NODES, TLS: 'off' };

let host: Host;
beforeEach(() => {
  host = new Host();
  host.configure(ADA);
  const { status, output } = host.run('bootstrap.sh');
  assert.equal(status, 0, output);
});
afterEach(() => {
  host.close();
});

const upgrade = (file: string, sum: string) =>
  host.install('upgrade', '--artefact', file, '--sha256', sum);
const current = () => basename(readlinkSync(host.path('opt/current')));
const restarts = () => host.calls().filter((call) => call.startsWith('systemctl restart')).length;

describe('upgrade', () => {
  test('switches to the given release, restarts once, and keeps the old release', () => {
    const { file, sum } = host.artefact('second');
    const { status, output } = upgrade(file, sum);
    assert.equal(status, 0, output);
    assert.equal(current(), sum.slice(0, 12));
    assert.equal(basename(readlinkSync(host.path('opt/previous'))), 'first');
    assert.equal(restarts(), 1);
  });

  test('a second run changes nothing', () => {
    const { file, sum } = host.artefact('second');
    assert.equal(upgrade(file, sum).status, 0);
    const again = upgrade(file, sum);
    assert.equal(again.status, 0);
    assert.match(again.output, /is already running/);
    assert.equal(restarts(), 1);
  });

  test('roll-back goes to the previous release, and forward again', () => {
    const { file, sum } = host.artefact('second');
    assert.equal(upgrade(file, sum).status, 0);
    assert.equal(host.install('roll-back').status, 0);
    assert.equal(current(), 'first');
    assert.equal(host.install('roll-back').status, 0);
    assert.equal(current(), sum.slice(0, 12));
  });

  test('only two releases are kept', () => {
    for (const mark of ['second', 'third', 'fourth']) {
      const { file, sum } = host.artefact(mark);
      assert.equal(upgrade(file, sum).status, 0);
    }
    assert.equal(readdirSync(host.path('opt/releases')).length, 2);
  });

  test('with a wrong checksum nothing changes, and nothing is left over', () => {
    const { file } = host.artefact('second');
    const { status, output } = upgrade(file, 'a'.repeat(64));
    assert.equal(status, 1);
    assert.match(output, /wrong SHA-256 checksum/);
    assert.equal(current(), 'first');
    expect(readdirSync(host.path('opt/releases'))).toEqual(['first']);
    assert.equal(restarts(), 0);
  });

  test('a release that does not become ready is rolled back', () => {
    const { file, sum } = host.artefact('second');
    // The service is ready only while the link `current` points to the first release.
    host.command(
      'curl',
      '#!/usr/bin/env bash\n[[ $(readlink "$RELEVO_HOME/current") == */first ]]\n',
    );
    const { status, output } = upgrade(file, sum);
    assert.equal(status, 1);
    assert.match(output, /was rolled back; first is ready/);
    assert.equal(current(), 'first');
    assert.equal(restarts(), 2);
  });

  /** Ends upgrade.sh during its restart, as a lost SSH connection does. */
  function interrupted(file: string, sum: string): void {
    const recorder = host.read('commands/systemctl');
    host.command('systemctl', '#!/bin/sh\n[ "$1" != restart ] || kill -HUP $PPID\n');
    assert.equal(upgrade(file, sum).status, null);
    host.command('systemctl', recorder);
  }

  test('that was interrupted is finished by the next run', () => {
    const { file, sum } = host.artefact('second');
    interrupted(file, sum);
    assert.match(upgrade(file, sum).output, /is ready; to return to first/);
    assert.equal(restarts(), 1);
  });

  test('that was interrupted can be rolled back', () => {
    const { file, sum } = host.artefact('second');
    interrupted(file, sum);
    assert.equal(host.install('roll-back').status, 0);
    assert.equal(current(), 'first');
  });

  test('a node without a majority can be upgraded and rolled back', () => {
    const { file, sum } = host.artefact('second');
    host.replies.push({ when: /^curl .*readyz/, status: 22 });
    assert.match(upgrade(file, sum).output, /is running, but not ready, as before/);
    assert.equal(host.install('roll-back').status, 0);
    assert.equal(current(), 'first');
  });

  test('a release whose command does not run is refused before anything changes', () => {
    writeFileSync(`${host.release('broken')}/lib/bin/client.mjs`, 'not JavaScript');
    const { status, output } = host.functions('"$RELEVO_HOME/releases/broken/instance/upgrade.sh"');
    assert.equal(status, 1);
    assert.match(output, /broken does not run on this host/);
    expect([current(), restarts()]).toEqual(['first', 0]);
  });

  test('reports a missing previous release, and wrong arguments', () => {
    assert.equal(host.install('roll-back').status, 1);
    assert.equal(host.install('upgrade', 'somewhere').status, 2);
  });
});

describe('backup', () => {
  test('is uploaded completely, and is counted', () => {
    host.configure({ ...ADA, ROLE: 'proxy', NAME: 'proxy-1', BACKUP_URL: 's3://b/backups/relevo' });
    host.command('relevo', '#!/usr/bin/env bash\n[[ $1 == backup ]] && echo data >"$2"\n');
    const { status, output } = host.run('backup.sh');
    assert.equal(status, 0, output);
    const [copy = '', count = ''] = host.calls().filter((call) => /^aws (s3|cloud)/.test(call));
    assert.match(
      copy,
      /^aws s3 cp --only-show-errors \S+\.jsonl\.gz s3:\/\/b\/backups\/relevo\/relevo-\d{8}T\d{6}Z\.jsonl\.gz$/,
    );
    assert.match(count, /--metric-name BackupsMade .*--dimensions Cluster=relevo$/);
  });

  test('one that fails is not counted', () => {
    host.configure({ ...ADA, ROLE: 'proxy', NAME: 'proxy-1', BACKUP_URL: 's3://b/x' });
    host.command('relevo', '#!/usr/bin/env bash\nexit 3\n');
    assert.notEqual(host.run('backup.sh').status, 0);
    assert.ok(!host.calls().some((call) => /^aws (s3|cloudwatch)/.test(call)));
  });
});

describe('restore', () => {
  const restore = () => host.run('restore.sh', 's3://b/backup.jsonl.gz');

  beforeEach(() => {
    host.command('aws', '#!/usr/bin/env bash\necho backup\n');
    // restore - DATA_DIR
    host.command(
      'relevo',
      '#!/usr/bin/env bash\n[[ $1$2 == restore- ]] && mkdir "$3" && cat >"$3/identity.json"\n',
    );
    mkdirSync(host.path('data/data'));
    writeFileSync(host.path('data/data/identity.json'), 'old\n');
  });

  test('puts the new data in place, and keeps the old', () => {
    host.replies.push({ when: /^systemctl is-active/, status: 3 });
    const { status, output } = restore();
    assert.equal(status, 0, output);
    assert.equal(host.read('data/data/identity.json'), 'backup\n');
    const kept = readdirSync(host.path('data')).find((name) => name.startsWith('before-restore-'));
    assert.equal(host.read('data', kept ?? 'none', 'identity.json'), 'old\n');
    assert.ok(!existsSync(host.path('data/restoring')));
  });

  test('--join keeps the old data aside, and the node can form no cluster', () => {
    host.replies.push({ when: /^systemctl is-active/, status: 3 });
    assert.equal(host.run('restore.sh', '--join').status, 0);
    assert.match(readdirSync(host.path('data')).join(), /^VOLUME,before-restore-\w+$/);
    assert.equal(host.dotEnv('relevo-node')['CLUSTER_STATE'], 'existing');
  });

  test('is refused while the node runs, and without a backup', () => {
    assert.equal(restore().status, 1);
    assert.equal(host.run('restore.sh', '').status, 2);
    assert.equal(host.read('data/data/identity.json'), 'old\n');
  });
});
