/** What holds for the library and the command only in front of etcd. */
import { RECORDS_PREFIX } from '../../../core/api/reserved.js';
import { Relay } from '../../etcd/relay.js';
import { until } from '../temporary.js';
import { needsEtcd, sharedEtcd } from './backends.js';
import { takeChanges } from './library-cases.js';

needsEtcd('one member', () => {
  const { etcd, addProxy, clients } = sharedEtcd(1, ['--quota-backend-bytes=2000000']);
  const { connect, relevo, endpoint } = clients;
  const bare = (): string => etcd().addresses.join();

  test('the records of the proxy are hidden and protected', async () => {
    const client = await connect();
    await client.put('a', 'v');
    expect(await client.range({ all: true })).toMatchObject({ count: 1 });
    expect(await client.delete({ all: true })).toMatchObject({ deleted: 1 });
    const changes = await takeChanges(client.watch({ all: true }, { from: 1 }), 2);
    expect(changes.map(({ kind }) => kind)).toEqual(['put', 'delete']);
    const record = Buffer.from(`${RECORDS_PREFIX}x`, 'latin1');
    await expect(client.put(record, 'v')).rejects.toThrow('reserved');
    await expect(client.watch(record).next()).rejects.toThrow('reserved');
  });

  test('without a proxy, the error has the command that starts one', async () => {
    const advice = `--backend etcd://${bare()}`;
    await expect(connect({}, bare())).rejects.toThrow(advice);
    for (const line of ['get a', 'cluster']) {
      const { exit, stderr } = await relevo(line, { RELEVO_ENDPOINTS: `${bare()},${bare()}` });
      expect([exit, stderr]).toEqual([2, expect.stringContaining(advice)]);
    }
  });

  test.each(['member replace m0', 'inspect --cluster'])(
    '%s says once that it cannot work',
    async (line) => {
      const { exit, stderr } = await relevo(line);
      expect([exit, stderr]).toEqual([2, expect.stringMatching(/^relevo: .*etcd.*\n$/)]);
    },
  );

  test('doctor checks the members in BACKEND', async () => {
    const doctor = (members: string) =>
      relevo('doctor --as proxy', { BACKEND: `etcd://${members}` });
    const { exit, stdout } = await doctor(bare());
    expect([exit, stdout]).toEqual([0, expect.stringContaining(`etcd ${etcd().version}`)]);
    expect(await doctor(`${bare()},127.0.0.1:1`)).toMatchObject({ exit: 1 });
    expect(await doctor('127.0.0.1:1')).toMatchObject({ exit: 3 });
  });

  test('a client keeps its lease and its lock when its proxy is cut off', async () => {
    const relay = await Relay.open(bare());
    const lonely = await addProxy({ BACKEND: `etcd://${relay.address}` });
    const both = `${lonely.address},${endpoint()}`;
    const [holder, renewer] = [await connect({}, both), await connect({}, both)];
    const lock = await holder.lock('lock', { ttl: 60 });
    relay.close();
    expect(await renewer.lease.keepAliveOnce(lock.lease)).toBe(60);
    expect(renewer.peer?.endpoint).toBe(endpoint());
    await until('the holder has moved', () => holder.peer?.endpoint === endpoint());
    expect(lock.signal.aborted).toBe(false);
  });

  test('a proxy and doctor reach a member that needs 3.3 s for each new connection', async () => {
    const relay = await Relay.open(bare());
    relay.silenceMs = 3_300;
    const settings = { BACKEND: `etcd://${relay.address}`, FAST_HTTP2: 'false' };
    const [proxy, doctor] = await Promise.all([
      addProxy(settings),
      relevo('doctor --as proxy', settings),
    ]);
    const client = await connect({}, proxy.address);
    expect(await client.get('missing').finally(() => relay.close())).toBeNull();
    expect(doctor.stdout).toContain(`etcd ${etcd().version}`);
  });

  test('after a reset, a client with two proxies gets its answer from the one that has it', async () => {
    const relay = await Relay.open(endpoint());
    const [client, witness] = [
      await connect({}, `${relay.address},${(await addProxy()).address}`),
      await connect(),
    ];
    await client.put('reset', 'first');
    relay.dropResponses();
    const write = client.put('reset', 'second');
    await until('it is applied', async () => (await witness.get('reset'))?.text === 'second');
    relay.reset();
    const { revision } = await write.finally(() => relay.close());
    expect(await witness.get('reset')).toMatchObject({ version: 2, modRevision: revision });
  });

  test('a write in flight at a proxy that dies is unknown, and is not sent again', async () => {
    const doomed = await addProxy();
    const relay = await Relay.open(doomed.address);
    const [client, witness] = [
      await connect({}, `${relay.address},${endpoint()}`),
      await connect(),
    ];
    await client.put('doomed', 'first');
    relay.dropResponses();
    relay.refuseNew();
    const write = client.put('doomed', 'second').catch((error: unknown) => error);
    await until('it is applied', async () => (await witness.get('doomed'))?.text === 'second');
    relay.close();
    await doomed.process.kill();
    expect(await write).toMatchObject({ outcome: 'unknown', code: 'session-expired' });
    await client.put('doomed', 'third');
    expect(await witness.get('doomed')).toMatchObject({ version: 3 });
  });

  // It fills the member, so it is the last one.
  test('a write over the quota is unknown, because etcd may have applied it', async () => {
    const client = await connect();
    const fill = async (): Promise<never> => {
      for (;;) await client.put('full', 'x'.repeat(500_000));
    };
    await expect(fill()).rejects.toMatchObject({ code: 'no-space', outcome: 'unknown' });
    expect(await client.delete('full')).toMatchObject({ deleted: 1 });
  });
});

needsEtcd('three members', () => {
  const { etcd, addProxy, clients } = sharedEtcd(3, ['--strict-reconfig-check=false']);
  const { connect, relevo, endpoint } = clients;

  test('the command adds, moves and removes a member', async () => {
    const added = await relevo('member add dee http://127.0.0.1:1');
    expect(added.stderr).toContain('dee=http://127.0.0.1:1');
    const [, id = ''] = /member promote (\S+)/.exec(added.stderr) ?? [];
    expect((await relevo(`member promote ${id} --wait 1ms`)).stderr).toContain('still a learner');
    expect((await relevo(`member update ${id} http://127.0.0.1:2`)).stdout).toMatch(
      /127.0.0.1:2$/m,
    );
    expect((await relevo(`member remove ${id}`)).stdout.match(/voter|learner/g)).toHaveLength(3);
  });

  test('no write fails when its proxy is stopped', async () => {
    const stopping = await addProxy();
    const client = await connect({}, `${stopping.address},${endpoint()}`);
    await client.put('stop', 'v');
    // Writers that await their answers move in step, so that no write would be in flight when another is refused.
    const errors: Promise<unknown>[] = [];
    const timer = setInterval(
      () => errors.push(client.put('stop', 'v').then(() => null, String)),
      1,
    );
    await until('it writes', () => errors.length > 50)
      .then(() => stopping.process.stop())
      .finally(() => clearInterval(timer));
    expect((await Promise.all(errors)).filter(Boolean)).toEqual([]);
    expect(await client.get('stop')).toMatchObject({ version: 1 + errors.length });
  });

  test('rolling visits each member, and does not claim to know about restarts', async () => {
    const { exit, stdout } = await relevo('rolling --run true');
    expect([exit, stdout.match(/healthy after [\d.]+ s$/gm)?.length]).toEqual([0, 3]);
  });

  test('the death of the leader is invisible, also with two proxies', async () => {
    expect(await relevo('transfer m1')).toMatchObject({ exit: 0, stderr: '' });
    expect((await relevo('leader')).stdout).toContain('m1');
    const client = await connect({}, `${endpoint()},${(await addProxy()).address}`);
    let count = 0;
    const write = async (): Promise<void> => {
      for (let round = 0; round < 10; round++) {
        await client.put('count', 'v');
        if (++count === 50) await etcd().member(1).kill();
      }
    };
    await Promise.all(Array.from({ length: 20 }, write));
    expect(await client.get('count')).toMatchObject({ version: 200 });
  });

  test('the command removes the dead member, and then the leader', async () => {
    for (const line of ['member remove m1', 'transfer m0', 'member remove m0']) {
      expect(await relevo(line)).toMatchObject({ exit: 0, stderr: '' });
    }
    expect((await relevo('member list')).stdout.match(/\bm\d/g)).toEqual(['m2']);
  });
});
