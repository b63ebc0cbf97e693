/**
 * An edit on the files of a running node loses no acknowledged write. The node is alone, so it can get
 * nothing from others.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { COMMITTED, IDENTITY, KEYS, segmentPath } from '#core/storage/paths.js';
import { DESTROYING, SPARING } from '#services/node/process/testing/edits.js';
import { readReplica } from '../../load/verdict.js';
import { posixTest } from '../../jest/needs.js';
import { ONE_NODE, ownCluster, until } from '../fixture.js';
import { logOf } from '../processes.js';

const textOf = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');

describe('edited files', () => {
  posixTest('each edit of the log is repaired, also one just before the node stops', async () => {
    const { cluster, connect } = await ownCluster(ONE_NODE);
    const client = await connect();
    const log = join(cluster.node('ada').dataDirectory, segmentPath(1));
    const edits = Object.entries({ ...SPARING, ...DESTROYING });
    for (const [how, edit] of edits) {
      await client.put(`key/${how}`, '');
      await until('the log is complete', () => {
        const text = textOf(log);
        return text.startsWith('{"log"') && text.includes(`key/${how}`);
      });
      edit(log);
    }

    await cluster.stop('ada');
    await cluster.start('ada');
    await cluster.waitUntilReady();

    const { pairs } = await readReplica(await connect(), 'ada', 'key/');
    expect([...pairs.keys()].sort()).toEqual(edits.map(([how]) => `key/${how}`).sort());
    expect(logOf(cluster.node('ada'))).toContain('file-repaired');
  });

  posixTest(
    'a quiet node restores its files, stops without its directory, and refuses an older log',
    async () => {
      const { cluster, connect, relevo } = await ownCluster(ONE_NODE);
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
      SPARING.moved(at('snapshots'));
      const { status, out } = await relevo('inspect', dataDirectory);
      expect(out).toContain('log/ ends at entry 0, but committed.json shows');
      expect(status).toBe(1);
    },
  );
});
