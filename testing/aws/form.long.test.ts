/** Static checks of the scripts and the units. Each checker must also find the mistake in a mutant. */
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasProgram, needs } from '../jest/needs.js';
import { exposure, files, shellcheck, verifyUnits } from './checkers.js';
import { INSTANCE } from './host.js';

const UNITS = join(INSTANCE, 'systemd');

const withProgram = (name: string) => needs(name, hasProgram(name));

let mutants: string;
beforeEach(() => {
  mutants = mkdtempSync(join(tmpdir(), 'relevo-mutants-'));
});
afterEach(() => {
  rmSync(mutants, { recursive: true, force: true });
});

withProgram('shellcheck')('shell', () => {
  const isScript = (file: string) =>
    statSync(file).isFile() && readFileSync(file, 'utf8').startsWith('#!/usr/bin/env bash');
  const scripts = files(INSTANCE).filter(isScript);

  test('shellcheck finds nothing in any script, and follows what they source', () => {
    assert.ok(scripts.length >= 7);
    for (const script of scripts) assert.equal(shellcheck(script), '');
  });

  test('every script can be executed', () => {
    for (const script of scripts) assert.notEqual(statSync(script).mode & 0o111, 0, script);
  });

  test('an unquoted variable is found', () => {
    const script = join(mutants, 'wrong.sh');
    writeFileSync(script, '#!/usr/bin/env bash\nrm -rf $1/data\n');
    assert.match(shellcheck(script), /SC2086/);
  });
});

withProgram('systemd-analyze')('units', () => {
  test('systemd knows every key of every unit', () => {
    assert.equal(verifyUnits(UNITS), '');
  });

  test('a wrong key is found, although the checker exits with 0', () => {
    cpSync(UNITS, mutants, { recursive: true });
    const unit = join(mutants, 'relevo-node.service');
    const text = readFileSync(unit, 'utf8');
    writeFileSync(unit, text.replace('RestartSec=', 'RestartSeconds='));
    assert.match(verifyUnits(mutants), /RestartSeconds/);
  });

  const services = files(UNITS).filter((file) => file.endsWith('.service'));

  test('no service is more exposed than 2.0', () => {
    assert.ok(services.length >= 4);
    for (const service of services) assert.equal(exposure(service), '', service);
  });

  test('a more exposed service is found', () => {
    const unit = join(mutants, 'relevo-node.service');
    const [node = ''] = services.filter((file) => file.endsWith('relevo-node.service'));
    const text = readFileSync(node, 'utf8').replaceAll(/^(?:Protect|Restrict|System).*\n/gm, '');
    writeFileSync(unit, text);
    assert.match(exposure(unit), /exposure level/);
  });

  test('node and proxy are always restarted, and have a watchdog', () => {
    for (const name of ['relevo-node', 'relevo-proxy']) {
      const text = readFileSync(join(UNITS, `${name}.service`), 'utf8');
      for (const line of ['Restart=always', 'Type=notify', 'WatchdogSec=20', 'NotifyAccess=all']) {
        assert.ok(text.split('\n').includes(line), `${name}: ${line}`);
      }
      // The first stops the compiler of Node.js. The second hides the id of the boot, so a restart
      // would wait for the lock.
      assert.doesNotMatch(text, /^(?:MemoryDenyWriteExecute|ProcSubset)/m);
    }
  });
});
