/** A folder in which a test starts the services one by one, as a person does. */
import assert from 'node:assert';
import { mkdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { chooseNodePorts } from '#tools/cluster/ports.js';
import { temporaryDirectory } from './fixture.js';
import { writeDotEnv, type Environment } from './service.js';
import { portsOfCluster } from './temporary.js';

/** By default, the id of a node is its port, and this is the first default port. */
export const FIRST_NODE_ID = 6787;

/** Its `.env` has these settings, and other ports than the defaults, because `npm start` may be running. */
export async function folderWithDotEnv(nodeCount: number, settings: Environment) {
  // The services must cope with a space in the path.
  const folder = join(realpathSync(temporaryDirectory()), 'by hand');
  mkdirSync(folder);
  const [proxy, ...nodes] = await chooseNodePorts(1 + nodeCount, portsOfCluster());
  assert(proxy && nodes[0]);
  writeDotEnv(folder, {
    NODES: nodes.map(({ port }, at) => `${FIRST_NODE_ID + at}=127.0.0.1:${port}`).join(),
    PROXY_PORT: String(proxy.port),
    PROXY_HTTP_PORT: String(proxy.httpPort),
    ...settings,
  });
  return { folder, proxyPort: proxy.port, firstNodePort: nodes[0].port };
}
