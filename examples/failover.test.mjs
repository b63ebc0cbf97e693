import { test } from 'node:test';
import assert from 'node:assert/strict';
import { Relevo } from 'relevo';
import { startCluster } from 'relevo/testing';

test('no write is lost or repeated when the leader dies', async () => {
  const cluster = await startCluster({ nodes: 3 });
  const relevo = new Relevo(cluster.endpoint);
  try {
    await relevo.put('order', 'placed');
    const killed = await cluster.kill(); // the leader
    await relevo.put('order', 'paid'); // waits for the next leader

    const order = await relevo.get('order');
    assert.equal(order.text, 'paid');
    assert.equal(order.version, 2);
    assert.notEqual(await cluster.leader(), killed);
  } finally {
    await relevo.close();
    await cluster.stop();
  }
});
