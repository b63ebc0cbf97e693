/** Runs nginx with the configuration that docs/operate.md prints. Only its ports and its folder are replaced. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { LOOPBACK, OpensslFolder } from '#runtime/tls/testing/openssl.js';
import { choosePort } from '#tools/cluster/ports.js';
import { afterTest, until, type Fixture } from '../end-to-end/fixture.js';
import { textOf } from '../repository/tree.js';

export const HAS_NGINX = spawnSync('nginx', ['-v']).status === 0;

/** Chromium finds this name without DNS. For the dashboard, it is not a local name. */
export const PUBLIC_NAME = 'relevo.localhost';

const TEMPORARY_FOLDERS = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];

export interface Nginx {
  /** The origin of the block for the dashboard. */
  readonly origin: string;
  /** The address of the block for gRPC. */
  readonly endpoint: string;
  /** The file of the CA that has signed the certificate of nginx. */
  readonly authority: string;
}

/** Starts nginx for this test. `moreLocations` are added to the block for the dashboard. */
export async function startNginx(
  { cluster, endpoint }: Fixture,
  moreLocations = '',
): Promise<Nginx> {
  const folder = new OpensslFolder();
  afterTest(() => folder.remove());
  folder.issue('ca', { isAuthority: true });
  folder.issue('relevo', { by: 'ca', names: LOOPBACK });

  const httpsPort = await choosePort(0, 'random', new Set());
  const grpcPort = await choosePort(0, 'random', new Set([httpsPort]));
  const blocks = textOf('docs/operate.md').match(/(?<=```nginx\n)[^`]+/g) ?? [];
  const servers = blocks
    .join('')
    .replace('location ', () => `${moreLocations}\nlocation `)
    .replace('127.0.0.1:2379', endpoint)
    .replaceAll('127.0.0.1:8080', `127.0.0.1:${cluster.proxies[0]?.httpPort}`)
    .replace('listen 443', `listen 127.0.0.1:${httpsPort}`)
    .replace('listen 2443', `listen 127.0.0.1:${grpcPort}`)
    .replaceAll('/etc/nginx', folder.directory);
  const file = folder.write(
    'nginx.conf',
    `daemon off; master_process off; pid nginx.pid; error_log stderr emerg;
    events {}
    http {
      access_log off;
      ${TEMPORARY_FOLDERS.map((name) => `${name}_temp_path ${name};`).join(' ')}
      ${servers}
    }`,
  );

  const nginx = spawn('nginx', ['-p', folder.directory, '-c', file], { stdio: 'inherit' });
  const exit = once(nginx, 'exit');
  afterTest(async () => {
    nginx.kill('SIGKILL');
    await exit;
  });
  // It writes this file after it has opened its ports.
  await until('nginx listens', () => existsSync(folder.path('nginx.pid')));

  return {
    origin: `https://${PUBLIC_NAME}:${httpsPort}`,
    endpoint: `localhost:${grpcPort}`,
    authority: folder.path('ca.crt'),
  };
}
