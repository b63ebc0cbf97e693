import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadNodeConfig } from '#runtime/config/index.js';
import { lockDirectory } from '#runtime/lifecycle/index.js';
import { PRODUCTION } from './environment.js';
import { recoverDirectory } from './open-directory.js';

test('a new directory has its address at once, so that a second cluster beside it can start', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-open-'));
  const config = loadNodeConfig(['--nodes=127.0.0.1:7001', '--data-dir', folder], {}, folder);
  const ignore = (): void => undefined;
  const lock = await lockDirectory(folder);
  const disk = PRODUCTION.disk(folder, ignore, lock, ignore);

  const { identity } = await recoverDirectory(config, disk, null, ignore);

  await disk.close();
  await lock.release();
  rmSync(folder, { recursive: true });
  expect(identity.address).toBe('127.0.0.1:7001');
});
