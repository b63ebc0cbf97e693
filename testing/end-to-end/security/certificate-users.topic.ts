/** A client whose certificate has the name of a user needs no password, and can't be anybody else. */
import { identityIn } from '#runtime/tls/testing/certificates.js';
import { KVClient, RangeRequest } from '../../generated/etcd/rpc.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { clientTlsOptions } from '#runtime/rpc/transport/client-tls.js';
import { openClient } from '#runtime/rpc/transport/open-client.js';
import { afterTest, sharedCluster } from '../fixture.js';
import { certificateOf, READER, WITH_TLS_AND_USERS } from './clusters.js';
import { all, MAY_NOT, MAY_READ, OTHER, tried, type Caller } from './ways-in.js';

async function callerFor(name: string, login?: { name: string; password: string }) {
  const { cluster, connect } = await sharedCluster(WITH_TLS_AND_USERS);
  const directory = await certificateOf(cluster, name);
  const options = { tls: { directory }, ...(login && { user: login }) };
  const [proxy, node] = [
    await connect(undefined, options),
    await connect(cluster.nodes[1]?.name, options),
  ];
  const identity = identityIn(directory, 'client');
  afterTest(() => identity.close());
  const addresses = {
    proxy: cluster.endpoints[0] ?? '',
    node: cluster.nodes[0]?.address ?? '',
    dashboard: 0,
  };
  const caller: Caller = {
    name,
    password: '',
    token: proxy.token,
    identity,
    proxy,
    node,
    addresses,
  };
  return caller;
}

/** Reads a key that only root may read, and claims in the metadata to be root. */
async function askAsRoot({ identity, addresses: { proxy } }: Caller): Promise<string> {
  const client = openClient(KVClient, proxy, clientTlsOptions(identity, proxy));
  const request = { ...RangeRequest.decode(new Uint8Array()), key: Buffer.from(OTHER) };
  const details = await new Promise<string>((resolve) => {
    client.range(request, metadataOf({ certificate: 'root', address: '10.0.0.1' }), (error) =>
      resolve(error?.details ?? 'done'),
    );
  });
  client.close();
  return details;
}

describe('certificates of users', () => {
  test('the name in a certificate identifies a user, on every access path', async () => {
    // There is no user of this name.
    const stranger = await callerFor('prompt');
    expect(await tried({ ...MAY_READ, ...MAY_NOT }, stranger)).toEqual(
      all({ ...MAY_READ, ...MAY_NOT }, 'refused'),
    );
    expect(await askAsRoot(stranger)).toBe('etcdserver: user name is empty');
    const reader = await callerFor(READER.name);
    expect(await tried(MAY_READ, reader)).toEqual(all(MAY_READ, 'done'));
    expect(await tried(MAY_NOT, reader)).toEqual(all(MAY_NOT, 'refused'));
    expect(await askAsRoot(reader)).toBe('etcdserver: permission denied');
    const root = await callerFor('root');
    expect(await tried(MAY_NOT, root)).toEqual(all(MAY_NOT, 'done'));

    // A client that logs in has only the rights of that login.
    const both = await callerFor('root', READER);
    expect(await tried(MAY_NOT, both)).toEqual(all(MAY_NOT, 'refused'));
  });
});
