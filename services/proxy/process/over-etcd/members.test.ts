import { EventEmitter, once } from 'node:events';
import { promisify } from 'node:util';
import { Server, ServerCredentials, type handleUnaryCall } from '@grpc/grpc-js';
import { METHODS, type Method } from '#core/api/methods.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { encode } from '#core/protobuf/index.js';
import { asBuffer } from '#runtime/rpc/transport/encoded-message.js';
import { EtcdMembers } from './members.js';

/** Makes the server answer a method. `respond` runs when a call arrives. */
function serve(server: Server, { path, response }: Method, respond: () => object): void {
  const handler: handleUnaryCall<Buffer, Uint8Array> = (_call, done) =>
    done(null, encode(response, respond()));
  server.register(path, handler, asBuffer, asBuffer, 'unary');
}

test('a list of members that arrives after the close adds no connection', async () => {
  const etcd = new Server();
  const bind = promisify(etcd.bindAsync.bind(etcd));
  const address = `127.0.0.1:${await bind('127.0.0.1:0', ServerCredentials.createInsecure())}`;
  const logged = new EventEmitter();
  const members = new EtcdMembers(
    { addresses: [address], tls: null, user: null },
    () => undefined,
    (_level, event) => logged.emit(event),
    new ClientMemory(1024 * 1024),
  );

  serve(etcd, METHODS.Status, () => ({ header: { clusterId: 1, memberId: 1 } }));
  serve(etcd, METHODS.MemberList, () => {
    members.close();
    const ada = { ID: 1, name: 'ada', clientURLs: [`http://${address}`] };
    const bob = { ID: 2, name: 'bob', clientURLs: ['http://127.0.0.1:1'] };
    return { members: [ada, bob] };
  });

  try {
    members.connect();
    await once(logged, 'member-named');
    expect(members.list.map((member) => member.address)).toEqual([address]);
  } finally {
    members.close();
    etcd.forceShutdown();
  }
});
