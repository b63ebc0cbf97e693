/** upgrade.sh on a host in a folder. */
import assert from 'node:assert/strict';
import { readdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { Host } from './host.js';

let host: Host;
beforeEach(() => {
  host = new Host();
  const { status, output } = host.run('bootstrap.sh', 'follower', '172.31.0.12', '--plaintext');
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

  test('a lower version needs --allow-downgrade or roll-back', () => {
    const [lower, higher] = [host.artefact('1.9.0'), host.artefact('1.10.0')];
    for (const { file, sum } of [lower, higher]) assert.equal(upgrade(file, sum).status, 0);
    const { status, output } = upgrade(lower.file, lower.sum);
    assert.match(output, /1\.9\.0, which is lower than this host's 1\.10\.0.*--allow-downgrade/);
    expect([status, current(), restarts()]).toEqual([1, higher.sum.slice(0, 12), 2]);
    for (const words of [
      ['roll-back'],
      ['upgrade', '--allow-downgrade', '--artefact', lower.file],
    ]) {
      assert.equal(upgrade(higher.file, higher.sum).status, 0);
      assert.equal(host.install(...words).status, 0);
      assert.equal(current(), lower.sum.slice(0, 12));
    }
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

  test('a release that does not become ready is rolled back, and its log is shown', () => {
    host.replies.push({ when: /^journalctl .*relevo-node/, out: 'unknown setting COLOUR' });
    const { file, sum } = host.artefact('second');
    // The service is ready only while the link `current` points to the first release.
    host.command(
      'curl',
      '#!/usr/bin/env bash\n[[ $(readlink "$RELEVO_HOME/current") == */first ]]\n',
    );
    const { status, output } = upgrade(file, sum);
    assert.equal(status, 1);
    assert.match(output, /unknown setting COLOUR[^]*was rolled back; first is ready/);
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
