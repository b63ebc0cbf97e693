// Uses the package etcd3: tries each operation once, then works until its input is closed.
import { deepStrictEqual as expect } from 'node:assert';
import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { Etcd3 } from 'etcd3';
import { Tally } from './tally.js';

const [endpoints, prefix] = process.argv.slice(2);
const client = new Etcd3({ hosts: endpoints.split(',') });
await tryAll(client.namespace(`${prefix}try/`));
await work(client.namespace(prefix));
client.close();
// If a keep-alive is answered after its lock was released, the package starts a timer of 30 s.
process.exit();

/** Throws if an answer is wrong. */
async function tryAll(store) {
  await store.put('a').value('1');
  await store.put('b').value('2');
  expect(await store.get('a').string(), '1');
  expect(await store.getAll().strings(), { a: '1', b: '2' });
  expect((await store.delete().key('b')).deleted, '1');

  const watcher = await store.watch().key('a').create();
  const seen = once(watcher, 'put');
  const changed = await store
    .if('a', 'Value', '==', '1')
    .then(store.put('a').value('2'))
    .else(store.get('a'))
    .commit();
  expect(changed.succeeded, true);
  const [{ value }] = await seen;
  expect(value.toString(), '2');
  await watcher.cancel();

  const lease = store.lease(60);
  await lease.put('leased').value('x');
  expect((await lease.keepaliveOnce()).TTL, '60');
  await lease.revoke();
  expect(await store.get('leased').exists(), false);

  const election = store.election('election');
  const campaign = election.campaign('me');
  await campaign.wait();
  expect(await election.leader(), 'me');
  await campaign.resign();
}

/** Counts errors. It repeats nothing by itself. */
async function work(store) {
  const tally = new Tally();
  const lease = store.lease(5);
  lease.on('lost', (error) => tally.failed('lease', error));
  await lease.put('alive').value('x');
  const watcher = await store.watch().key('watched').create();
  watcher.on('put', ({ value }) => tally.events.push(Number(value)));
  watcher.on('error', (error) => tally.failed('watch', error));

  while (tally.isRunning) {
    tally.puts += 1;
    await tally.answer('put', store.put('watched').value(tally.puts));
    if (!(await tally.answer('get', store.get('alive').exists()))) {
      tally.failed('get', 'the lease has ended');
    }

    const lock = store.lock('lock');
    await tally.answer('lock', lock.acquire());
    const increment = store.stm().transact(async (transaction) => {
      const count = await transaction.get('counter').number();
      await transaction.put('counter').value((count ?? 0) + 1);
      return true;
    });
    if (await tally.answer('transaction', increment)) tally.increments += 1;
    await tally.answer('unlock', lock.release());
    await pause(10);
  }
  await tally.print();
  await watcher.cancel();
  await lease.revoke();
}
