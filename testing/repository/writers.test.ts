/** Commands write only through the modules that handle a full disk, a short write and a second run. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { ROOT } from './tree.js';

const WRITE =
  /\b(writeSync|(write|append|copy)File(Sync)?|createWriteStream|console\.\w+|process\.std(out|err)\.write)\(/;

test('no command writes a file or a stream by itself', () => {
  const writers = ['services/client/cli', 'runtime/tls/authority']
    .flatMap((folder) =>
      readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) =>
        posix.join(folder, name.replaceAll('\\', '/')),
      ),
    )
    .filter(
      (path) => /(?<!\.test)\.ts$/.test(path) && WRITE.test(readFileSync(join(ROOT, path), 'utf8')),
    );
  expect(writers.sort()).toEqual([
    // It makes a temporary copy, which it removes.
    'services/client/cli/backup/plain-file.ts',
    // It measures the disk with a file that it removes.
    'services/client/cli/doctor/disk.ts',
    // It carries out the operations of the storage, which has its own rules.
    'services/client/cli/files/disk-operations.ts',
    'services/client/cli/output/standard-stream.ts',
    // It appends to a list of progress, whose reader accepts missing and cut lines.
    'services/client/cli/undo/saved-plan.ts',
  ]);
});
