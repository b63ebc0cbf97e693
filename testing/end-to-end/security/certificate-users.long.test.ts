/** A client whose certificate has the name of a user needs no password, and can't be anybody else. */
import { join } from 'node:path';
import { CertificateDirectory } from '../../../runtime/tls/authority/index.js';
import { identityIn, TERMS } from '../../../runtime/tls/testing/certificates.js';
import { KVClient, RangeRequest } from '../../generated/etcd/rpc.js';
import { metadataOf } from '../../../runtime/rpc/caller.js';
import { clientTlsOptions } from '../../../runtime/rpc/transport/client-tls.js';
import { openClient } from '../../../runtime/rpc/transport/open-client.js';
import type { TlsIdentity } from '../../../runtime/tls/index.js';
import { sharedCluster } from '../temporary.js';
import { all, MAY_NOT, MAY_READ, OTHER, OWN, tried, type Caller } from './ways-in.js';

const shared = sharedCluster({ nodes: 3, tls: true });

const identities: TlsIdentity[] = [];
afterAll(() => {
  for (const identity of identities) identity.close();
});

async function callerFor(name: string, login?: { name: string; password: string }) {
  const { cluster, connect } = shared();
  const folder = join(cluster.dataDirectory, 'tls');
  const certificates = new CertificateDirectory(folder, TERMS);
  await certificates.ensure([{ kind: 'client', name, hosts: [] }]);
  const directory = join(folder, 'clients', name);
  const options = { tls: { directory }, ...(login && { user: login }) };
  const [proxy, node] = [
    await connect(undefined, options),
    await connect(cluster.nodes[1]?.name, options),
  ];
  const identity = identityIn(directory, 'client');
  identities.push(identity);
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

test('the name in a certificate identifies a user, on every access path', async () => {
  const before = await callerFor('prompt');
  for (const key of [OWN, OTHER]) await before.proxy.put(key, '1');
  const { auth } = before.proxy;
  await auth.addRole('reader');
  await auth.permit('reader', 'read', { prefix: 'app/' });
  await auth.addUser('ada', 'pw');
  await auth.grantRole('ada', 'reader');
  await auth.enable('secret');

  // There is no user of this name.
  expect(await tried({ ...MAY_READ, ...MAY_NOT }, before)).toEqual(
    all({ ...MAY_READ, ...MAY_NOT }, 'refused'),
  );
  expect(await askAsRoot(before)).toBe('etcdserver: user name is empty');
  const ada = await callerFor('ada');
  expect(await tried(MAY_READ, ada)).toEqual(all(MAY_READ, 'done'));
  expect(await tried(MAY_NOT, ada)).toEqual(all(MAY_NOT, 'refused'));
  expect(await askAsRoot(ada)).toBe('etcdserver: permission denied');
  const root = await callerFor('root');
  expect(await tried(MAY_NOT, root)).toEqual(all(MAY_NOT, 'done'));

  // A client that logs in has only the rights of that login.
  const both = await callerFor('root', { name: 'ada', password: 'pw' });
  expect(await tried(MAY_NOT, both)).toEqual(all(MAY_NOT, 'refused'));
});
