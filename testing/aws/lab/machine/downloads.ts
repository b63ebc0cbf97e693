/**
 * The web that the hosts see: stand-ins for the downloads of Node.js and for checkip, and a bucket with the artefact.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import process from 'node:process';
import { REPOSITORY } from '#testing/fault-injection/repository.js';
import { must, run } from './commands.js';
import type { LabNames } from './names.js';

export const BUCKET = 'https://bucket.example';
export const SITES = ['nodejs.org', 'checkip.amazonaws.com', new URL(BUCKET).hostname];

export const downloadsOf = ({ folder }: LabNames): string => join(folder, 'downloads');

const ON_NODE = join(REPOSITORY, 'tools/build/on-node.sh');

/**
 * Packs Node.js into `folder`, with the same file names and list of checksums as the real site. Uses Node.js 24 if this
 * machine can download it, and otherwise the one that runs the lab. Needs the machine's own network.
 */
export async function packNode(folder: string): Promise<void> {
  const { status, output } = await run('bash', [
    ON_NODE,
    '24',
    '11',
    'node',
    '--print',
    'process.execPath',
  ]);
  const node = status === 0 ? (output.trim().split('\n').at(-1) ?? '') : process.execPath;
  const name = `node-${await must(node, ['--version'])}-linux-${process.arch}`;
  const releases = join(folder, 'dist/latest-v24.x');
  const file = join(releases, `${name}.tar.gz`);
  mkdirSync(releases, { recursive: true });
  await must('tar', [
    '-cPh',
    '-I',
    'gzip -1',
    '-f',
    file,
    `--transform=s|.*|${name}/bin/node|`,
    node,
  ]);
  const sum = createHash('sha256').update(readFileSync(file)).digest('hex');
  const lines = [`${'0'.repeat(64)}  ${name}.tar.xz`, `${sum}  ${name}.tar.gz`];
  writeFileSync(join(releases, 'SHASUMS256.txt'), `${lines.join('\n')}\n`);
}

/**
 * Serves the files of `folder` over HTTPS, under all `SITES`. Returns the certificate that hosts must trust, as PEM.
 */
export async function serveDownloads(folder: string, address: string): Promise<string> {
  const [key, certificate] = [`${folder}.key`, `${folder}.pem`];
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=lab';
  const names = `subjectAltName=${SITES.map((site) => `DNS:${site}`).join(',')}`;
  await must('openssl', [
    ...request.split(' '),
    '-addext',
    names,
    '-keyout',
    key,
    '-out',
    certificate,
  ]);
  const cert = readFileSync(certificate, 'utf8');
  const server = createServer({ key: readFileSync(key), cert }, ({ url = '' }, response) => {
    const file = join(folder, url === '/' ? 'index' : new URL(url, BUCKET).pathname);
    if (existsSync(file)) createReadStream(file).pipe(response);
    else response.writeHead(404).end();
  });
  await once(server.listen(443, address), 'listening');
  return cert;
}
