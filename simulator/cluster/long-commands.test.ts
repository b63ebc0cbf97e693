import { asAdmitted } from '#core/admission/admission.js';
import { emptyRequest, Outcome } from '#core/envelope/frames.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { LONG_COMMAND_BYTES } from '#services/leader/long-command.js';
import { OTHER_PROXY, PROXY, ScriptedCluster } from './testing/scripted-cluster.js';

test('the leader appends a very long command after further ticks, and later writes wait for it', () => {
  const limits = { requestBytesMax: 2 * LONG_COMMAND_BYTES, txnOperationsMax: 128 };
  const cluster = new ScriptedCluster({}, { limits });
  const short = encodeRequest('Put', { key: 'short', value: 'v' });
  cluster.send(PROXY, short);
  const leader = cluster.node(1);
  const [lastIndex, revision] = [leader.raft.lastIndex, leader.store.revision];

  // The proxies of this cluster have the default limit, so the request goes to the leader itself.
  const long = encodeRequest('Put', { key: 'long', value: 'v'.repeat(LONG_COMMAND_BYTES) });
  const requests = asAdmitted([{ ...emptyRequest(1_000, long.kind), ...long }]);
  leader.handle({ type: 'requests', connection: OTHER_PROXY, isProxy: true, requests }, 0);

  // `send` lets three heartbeats pass, and each of the two steps needs two ticks.
  const reply = cluster.send(PROXY, short);
  expect([leader.raft.lastIndex, leader.counters.writesThrottled]).toEqual([lastIndex, 1]);

  cluster.settle();
  expect(reply()?.outcome).toBe(Outcome.ok);
  expect([1, 2, 3].map((id) => cluster.node(id).store.revision - revision)).toEqual([2, 2, 2]);
});
