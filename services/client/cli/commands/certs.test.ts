import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestWorld } from '../testing/test-world.js';

test('certs takes hosts as NODES does: with brackets around IPv6, and with ports', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-certs-'));
  const hosts = '[fd00::1]+[fd00::2]:7000+fd00::3+10.0.0.1:7000/7001+ada.example';
  const { exit } = await new TestWorld().run('certs', folder, '--nodes', `1=ada@${hosts}`);
  expect(exit).toBe(0);
  const certificate = new X509Certificate(readFileSync(join(folder, 'nodes/ada/server.pem')));
  rmSync(folder, { recursive: true });
  for (const address of ['fd00::1', 'fd00::2', 'fd00::3', '10.0.0.1'])
    expect(certificate.checkIP(address)).toBe(address);
  expect(certificate.checkHost('ada.example')).toBe('ada.example');
});
