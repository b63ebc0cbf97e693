/** Processes that must refuse to start, and nodes that the others must refuse. Each must say why, and what to do. */
import { describeRejoin, rejoin } from '#tools/cluster/rejoin.js';
import { ONE_NODE, ownCluster, until, untilLive, type Fixture } from '../fixture.js';
import { logOf, wipe } from '../processes.js';
import { runService, type Environment } from '../service.js';

/**
 * The exit status of `relevo cluster` and `relevo doctor`. It is copied here, because users' scripts depend on it too.
 */
const NONE_TO_SPARE = 6;
const SERVICES = ['leader', 'follower', 'proxy'] as const;

describe('refusals', () => {
  test.each(SERVICES)(
    'R11 %s: all wrong settings are named at once, exit status 2',
    async (service) => {
      const wrong: Environment =
        service === 'proxy'
          ? { PROXY_PORT: 'many', NODE_SILENCE: 'soon', NODES: 'ada bob' }
          : { NODE_ID: 'ada', ELECTION_TIMEOUT: 'soon', HEARTBEAT: '-5ms', QUORUM: 'most' };
      const { status, output } = await runService(service, wrong);
      expect(status).toBe(2);
      for (const [name, value] of Object.entries(wrong)) {
        expect(output).toContain(name);
        expect(output).toContain(value);
      }
    },
  );

  test('a node refuses the data of another cluster, and that of a cluster of one as one of three', async () => {
    const { cluster, connect } = await ownCluster(ONE_NODE);
    await (await connect()).put('key', 'value');
    await cluster.stop('ada');
    const { id, address, process } = cluster.node('ada');
    const startWith = (changes: Environment) =>
      runService('follower', { ...process.settings.environment, ...changes });
    const refusal = (text: string) => ({
      status: 2,
      output: expect.stringContaining(text) as string,
    });

    expect(await startWith({ CLUSTER_NAME: 'other' })).toEqual(refusal('Correct CLUSTER_NAME'));
    const NODES = `${id}=${address},1=127.0.0.1:1,2=127.0.0.1:2`;
    expect(await startWith({ NODES })).toEqual(refusal('a cluster of one node, but NODES lists 3'));
  });
});

/** A cluster with the key `kept`. The node cy is stopped, and has lost its data. */
async function clusterWithWipedDisk(): Promise<Fixture> {
  const fixture = await ownCluster({});
  const { cluster, connect } = fixture;
  await (await connect()).put('kept', 'yes');
  await cluster.stop('cy');
  wipe(cluster.node('cy'));
  return fixture;
}

describe('a node whose disk was wiped may have promised votes, so', () => {
  test('its peers refuse it, it answers no read, and its log and the commands say why', async () => {
    const { cluster, connect, relevo } = await clusterWithWipedDisk();
    const cy = cluster.node('cy');
    const comeback = await rejoin(
      cluster,
      'cy',
      () => cluster.start('cy'),
      new AbortController().signal,
    );
    const report = describeRejoin('cy', cluster, comeback);
    expect(report).toMatch(/the other nodes reject it: .*disk was wiped/);
    expect(report).toContain(`Its data directory is ${cy.dataDirectory}`);
    expect(logOf(cy)).toMatch(
      /refused-by-peer.*6789.*disk was wiped.*directory back.*relevo member replace 6789/,
    );
    expect((await fetch(`http://127.0.0.1:${cy.httpPort}/readyz`)).status).toBe(503);

    // The proxy must not mistake it for a follower, neither before nor after it has heard of the refusal.
    const client = await connect();
    const expectReadsElsewhere = async (): Promise<void> => {
      for (const consistency of ['stale', 'stale', 'linearizable', 'linearizable'] as const) {
        const { pair, servedBy } = await client.getWithMeta('kept', { consistency });
        expect({ consistency, text: pair?.text }).toEqual({ consistency, text: 'yes' });
        expect(servedBy).not.toBe(cy.id);
      }
    };
    await until('relevo cluster shows the refusal', async () => {
      await expectReadsElsewhere();
      const { status, out } = await relevo('cluster');
      return status === NONE_TO_SPARE && out.includes('refused');
    });
    const { status, out } = await relevo('doctor');
    expect(out).toMatch(/cy.*disk was wiped or swapped/);
    expect(status).toBe(NONE_TO_SPARE);
    await client.put('still', 'works');
    await expectReadsElsewhere();
  });

  test('its vote elects no leader', async () => {
    const { cluster, connect } = await clusterWithWipedDisk();
    const client = await connect();
    await cluster.start('cy');
    // With the other follower gone as well, a vote of the wiped one would make a majority.
    await cluster.kill('bob');
    await cluster.kill('ada');
    await cluster.start('ada');
    for (const name of ['ada', 'cy']) await untilLive(cluster, name);
    const refused = client.put('by a false majority', 'x', { timeoutMs: 2_000 });
    await expect(refused).rejects.toMatchObject({ outcome: 'not-done' });
    await cluster.kill('cy');
    await cluster.start('bob');
    expect((await client.get('kept'))?.text).toBe('yes');
  });
});
