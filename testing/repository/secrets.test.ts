/** Private keys get into neither a commit nor an image. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import ignore from 'ignore';
import { parse } from 'yaml';
import { CertificateDirectory } from '#runtime/tls/authority/index.js';
import { ROOT, textOf } from './tree.js';

/** Whether a `.gitignore` in one of the folders above the file excludes it. */
function isIgnored(repository: string, path: string): boolean {
  return path.split('/').some((_, depth, names) => {
    const rules = join(repository, ...names.slice(0, depth), '.gitignore');
    return (
      existsSync(rules) &&
      ignore().add(readFileSync(rules, 'utf8')).ignores(names.slice(depth).join('/'))
    );
  });
}

test.each(['certs', 'certificates', 'data/tls'])(
  'git ignores %s, where commands of the documents put keys',
  (folder) => {
    expect(isIgnored(ROOT, `${folder}/authorities/peer-ca.key`)).toBe(true);
    expect(isIgnored(ROOT, `${folder}/clients/me/client.key`)).toBe(true);
  },
);

test('git ignores the keys of authorities in any folder of any repository', async () => {
  const repository = mkdtempSync(join(tmpdir(), 'relevo-repository-'));
  try {
    const terms = { days: 1, renewDays: 0, authorityDays: 1, now: Date.now() };
    const folder = new CertificateDirectory(join(repository, 'mine'), terms);
    await folder.ensure([{ kind: 'client', name: 'me', hosts: [] }]);
    expect(isIgnored(repository, 'mine/authorities/client-ca.key')).toBe(true);
    expect(isIgnored(repository, 'mine/notes.txt')).toBe(false);
  } finally {
    rmSync(repository, { recursive: true });
  }
});

test.each([
  '.env',
  'tools/.env',
  'data/ada/keys.txt',
  'mine/client.pem',
  'deploy/aws/certificates/ca.pem',
  'services/certs/client.key',
])('docker does not get %s', (path) => {
  expect(ignore().add(textOf('.dockerignore')).ignores(path)).toBe(true);
});

test('Compose publishes its ports only on 127.0.0.1, and the proxy advertises that address', () => {
  const { services } = parse(textOf('compose.yaml'), { merge: true }) as {
    services: Record<string, { ports?: string[] }>;
  };
  expect(Object.values(services).flatMap(({ ports = [] }) => ports)).toEqual([
    '127.0.0.1:2379:2379',
    '127.0.0.1:8080:8080',
  ]);
  expect(services).toHaveProperty('proxy.environment.PROXY_ENDPOINTS', '127.0.0.1:2379');
});
