/** The same edit on the files of all running nodes loses no acknowledged write. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { COMMITTED, IDENTITY, KEYS, segmentPath } from '../../../core/storage/paths.js';
import { DESTROYING, SPARING } from '../../../services/node/process/testing/edits.js';
import { readReplica } from '../../../tools/cluster/index.js';
import { posixTest } from '../../jest/needs.js';
import { runRelevo } from '../service.js';
import { until, withCluster } from '../temporary.js';

const textOf = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');

for (const nodes of [1, 3]) {
  posixTest(
    `each edit of the log, on ${nodes} of ${nodes} nodes, and the last one just before they stop`,
    async () => {
      await withCluster({ nodes }, async ({ cluster, connect }) => {
        const client = await connect();
        const logs = cluster.nodes.map(({ dataDirectory }) => join(dataDirectory, segmentPath(1)));
        const edits = Object.entries({ ...SPARING, ...DESTROYING });
        for (const [how, edit] of edits) {
          await client.put(`key/${how}`, '');
          await until('each log is complete', () =>
            logs.map(textOf).every((log) => log.startsWith('{"log"') && log.includes(`key/${how}`)),
          );
          for (const log of logs) edit(log);
        }

        await Promise.all(cluster.nodes.map(({ process }) => process.stop()));
        await Promise.all(cluster.nodes.map(({ name }) => cluster.start(name)));
        await cluster.waitUntilReady();

        const { pairs } = await readReplica(await connect('ada'), 'ada', 'key/');
        expect([...pairs.keys()].sort()).toEqual(edits.map(([how]) => `key/${how}`).sort());
        for (const { process } of cluster.nodes)
          expect(textOf(process.settings.logFile)).toContain('file-repaired');
      });
    },
  );
}

posixTest(
  'a quiet node restores its files, stops without its directory, and refuses an older log',
  async () => {
    await withCluster({ nodes: 1 }, async ({ cluster, connect }) => {
      const { dataDirectory, process: ada } = cluster.node('ada');
      const at = (name: string): string => join(dataDirectory, name);
      await (await connect()).put('greeting', 'hello');
      await until('keys.txt has the key', () => textOf(at(KEYS)).includes('hello'));
      for (const path of [IDENTITY, KEYS].map(at)) {
        const right = textOf(path);
        writeFileSync(path, 'wrong\n');
        await until(`${path} is restored`, () => textOf(path) === right);
      }
      await until('a commit is recorded', () => textOf(at(COMMITTED)) !== '');

      renameSync(dataDirectory, `${dataDirectory}.moved`);
      await until('the node has ended', () => ada.exit !== null);
      expect(existsSync(dataDirectory)).toBe(false);
      renameSync(`${dataDirectory}.moved`, dataDirectory);

      // The directory as it was before the first entry.
      const log = at(segmentPath(1));
      writeFileSync(log, textOf(log).replace(/\n.*/s, '\n'));
      SPARING.moved(at('data'));
      const { status, out } = await runRelevo(['inspect', dataDirectory], cluster.dataDirectory)
        .answered;
      expect(out).toContain('log/ ends at entry 0, but committed.json shows');
      expect(status).toBe(1);
    });
  },
);
