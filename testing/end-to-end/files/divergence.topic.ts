/** Real nodes whose files were changed and still have valid checksums, as after a bug. */
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { logIndex, term } from '#core/raft/index.js';
import { encodeEntries } from '#core/storage/index.js';
import { lineFile } from '#core/storage/snapshot/line-file.js';
import { waitForEqualFiles, type Cluster, type ClusterNode } from '#tools/cluster/index.js';
import { ONE_NODE, ownCluster, until } from '../fixture.js';
import { logOf, pageOf, wipe } from '../processes.js';

const PATIENT = { electionTimeout: '1500-3000ms', environment: { QUIET_SNAPSHOT: '300ms' } };

function newestFile({ dataDirectory }: ClusterNode, folder: 'snapshots' | 'log'): string {
  const names = readdirSync(join(dataDirectory, folder)).filter((name) =>
    /^\d+\.jsonl$/.test(name),
  );
  return join(dataDirectory, folder, names.sort().at(-1) ?? '');
}

function changeSnapshot(node: ClusterNode, from: string, to: string): void {
  const path = newestFile(node, 'snapshots');
  const [header, ...lines] = readFileSync(path, 'utf8').replace(from, to).split('\n').slice(0, -2);
  writeFileSync(path, Buffer.concat([...lineFile(Buffer.from(`${header}\n`), lines)]));
}

/** Returns the index of the new entry. */
function appendEntry(node: ClusterNode, text: string): number {
  const path = newestFile(node, 'log');
  const lines = readFileSync(path, 'utf8').split('\n');
  const line = lines.findLast((each) => each.startsWith('{"index"')) ?? '';
  const last = JSON.parse(line) as { index: number; term: number; crc: string };
  const position = { index: logIndex(last.index + 1), term: term(last.term) };
  const entry = { ...position, body: { kind: 'command', text } } as const;
  appendFileSync(path, encodeEntries(last.crc, [entry]).bytes);
  return entry.index;
}

async function etcdAlarms(cluster: Cluster): Promise<unknown> {
  const url = `http://${cluster.endpoints[0]}/v3/maintenance/alarm`;
  const response = await fetch(url, { method: 'POST', body: '{}' });
  return ((await response.json()) as { alarms?: unknown }).alarms ?? [];
}

describe('after a bug', () => {
  test('a node with other data raises an alarm everywhere and serves no clients, until it is replaced', async () => {
    const { cluster, connect, relevo } = await ownCluster(PATIENT);
    const client = await connect();
    await client.put('key', 'right');
    await waitForEqualFiles(cluster.nodes, ['key'], 45_000);
    const cy = cluster.node('cy');
    await cluster.stop('cy');
    changeSnapshot(cy, '"right"', '"wrong"');
    await cluster.start('cy');
    const problemOfCy = async () => (await cluster.status()).nodes.at(-1)?.problem;
    await until('cy has diverged', async () => (await problemOfCy()) === 'diverged');

    const shown = await relevo('cluster');
    expect(shown).toMatchObject({
      status: 6,
      out: expect.stringContaining('(diverged)') as string,
    });
    const doctor = await relevo('doctor');
    expect(doctor).toMatchObject({
      status: 6,
      out: expect.stringContaining('runbooks.md#state-differs') as string,
    });
    const metrics = await Promise.all(cluster.nodes.map((node) => pageOf(node, '/metrics')));
    const alarms = metrics.map((text) => /^relevo_state_differs\S* (\d)/m.exec(text)?.[1]);
    expect(alarms).toEqual(['0', '0', '1']);
    expect(await pageOf(cy, '/readyz')).toContain('diverged');
    expect(await etcdAlarms(cluster)).toEqual([{ memberID: String(cy.id), alarm: 'CORRUPT' }]);
    for (let n = 0; n < 10; n++) expect((await client.get('key'))?.text).toBe('right');
    const stale = (await connect('cy')).get('key', { consistency: 'stale', timeoutMs: 500 });
    await expect(stale).rejects.toMatchObject({ outcome: 'not-done' });

    await cluster.stop('cy');
    wipe(cy);
    await cluster.start('cy');
    expect(await relevo('member', 'replace', String(cy.id))).toMatchObject({ status: 0 });
    await cluster.waitUntilReady();
    const agrees = async () =>
      /^relevo_state_agreed_index\S* [1-9]/m.test(await pageOf(cy, '/metrics'));
    await until('the majority agrees with cy', agrees);
    expect(await relevo('cluster')).toMatchObject({ status: 0 });
    expect(await etcdAlarms(cluster)).toEqual([]);
  });

  test('a node ends with status 2 at a committed entry that it cannot read, and recover skips nothing', async () => {
    const { cluster, connect, relevo } = await ownCluster(ONE_NODE);
    await (await connect()).put('key', 'value');
    const ada = cluster.node('ada');
    await cluster.stop('ada');
    const index = appendEntry(ada, '"erase":{"key":"key"}');
    await cluster.start('ada');
    await until('ada has ended', () => ada.process.exit !== null);
    expect(ada.process.exit?.code).toBe(2);
    expect(logOf(ada)).toContain(`ada cannot read the committed entry ${index}`);
    expect(await relevo('recover', ada.dataDirectory)).toMatchObject({
      status: 2,
      err: expect.stringContaining(`cannot read entry ${index}`) as string,
    });
  });
});
