/** The port for clients takes the files that etcd takes, and has its rules. */
import { execFileSync } from 'node:child_process';
import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { mkdirSync, renameSync, symlinkSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import { translateCipherSuites, proxyProfiles, TlsIdentity, type TlsSettings } from './index.js';
import { DAY_MS, NO_TLS } from './testing/certificates.js';
import { fixedIdentity, gateOf, handshake } from './testing/handshake.js';
import { hasOpenssl, LOOPBACK, OpensslFolder } from './testing/openssl.js';
import { needs } from '#testing/jest/needs.js';

const files = new OpensslFolder();
afterAll(() => files.remove());

beforeAll(() => {
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;
  files.issue('root', { isAuthority: true, key: rsa });
  files.issue('middle', { by: 'root', isAuthority: true });
  files.issue('server', { by: 'middle', names: LOOPBACK });
  files.issue('rsa', { by: 'root', names: LOOPBACK, key: rsa });
  files.issue('ed', {
    by: 'root',
    names: LOOPBACK,
    key: generateKeyPairSync('ed25519').privateKey,
  });
  files.issue('self', { names: LOOPBACK });
  files.issue('ada', { by: 'middle', usage: 'clientAuth', names: 'DNS:*.apps.example.org' });
  files.issue('bob', { by: 'root' });
  files.issue('nameless', { by: 'root', subject: '/', names: 'critical,DNS:app' });
  files.issue('twice', { by: 'root', subject: '/CN=bob/CN=root' });
});

const profileOf = (settings: Partial<TlsSettings>) => {
  const own = { certFile: files.path('server.crt'), keyFile: files.path('server.key') };
  return proxyProfiles({ ...NO_TLS, ...own, ...settings }, false).server;
};
const mutual = (): Partial<TlsSettings> => ({
  trustedCaFile: files.path('root.crt'),
  clientCertAuth: true,
});
const trusting = (): ConnectionOptions => ({
  ca: [files.read('root.crt'), files.read('self.crt')],
});
const showing = (name: string): ConnectionOptions => ({
  cert: files.read(`${name}.crt`),
  key: files.read(`${name}.key`),
});

/** `user NAME`, or the reason for the refusal. */
async function call(
  settings: Partial<TlsSettings>,
  options: ConnectionOptions = {},
): Promise<string> {
  const { port } = await handshake(gateOf(profileOf(settings)), { ...trusting(), ...options });
  return typeof port === 'string' ? port : `user ${port.name}`.trim();
}

function keyAs(name: string, type: 'pkcs1' | 'sec1' | 'pkcs8', passphrase?: string): string {
  const encryption = passphrase === undefined ? {} : { cipher: 'aes-256-cbc', passphrase };
  const key = createPrivateKey(files.read(`${name}.key`));
  return key.export({ type, format: 'pem', ...encryption }).toString();
}

/** Reads a profile and a caller's files, and prints the MiB that 40 handshakes keep after a warm-up. */
const MEASURE_HANDSHAKES = `
  import { json } from 'node:stream/consumers';
  import { createSecureContext } from 'node:tls';
  import { gateOf, handshake } from '${new URL('../../dist/runtime/tls/testing/handshake.js', import.meta.url).href}';
  const { profile, caller } = await json(process.stdin);
  const [gate, secureContext] = [gateOf(profile), createSecureContext(caller)];
  let before, port;
  for (let count = -10; count < 40; count++) {
    if (count === 0) before = process.memoryUsage.rss();
    ({ port } = await handshake(gate, { secureContext }));
    gc();
  }
  console.log((process.memoryUsage.rss() - before) / 2 ** 20, port.name ?? port);`;

const EC_PARAMETERS =
  '-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n';
const fromWindows = (text: string): string =>
  `Bag Attributes\n  # é\n${text}`.replaceAll('\n', '\r\n');

needs('OpenSSL 3', hasOpenssl())("an operator's certificates", () => {
  test.each<[string, () => [certificate: string, key: string | null]]>([
    [
      'a chain and SEC1 with parameters',
      () => [files.read('server.crt'), EC_PARAMETERS + keyAs('server', 'sec1')],
    ],
    ['RSA in PKCS#1', () => [files.read('rsa.crt'), keyAs('rsa', 'pkcs1')]],
    ['RSA in PKCS#8', () => [files.read('rsa.crt'), keyAs('rsa', 'pkcs8')]],
    ['Ed25519', () => [files.read('ed.crt'), files.read('ed.key')]],
    ['a self-signed certificate', () => [files.read('self.crt'), files.read('self.key')]],
    [
      'the key before the chain in one file',
      () => [files.read('server.key') + files.read('server.crt'), null],
    ],
    [
      'CRLF and comments',
      () => [fromWindows(files.read('server.crt')), fromWindows(files.read('server.key'))],
    ],
  ])('a server works with %s, in TLS 1.2 and 1.3', async (_what, make) => {
    const [certificate, key] = make();
    const own = {
      certFile: files.write('a.pem', certificate),
      keyFile: key && files.write('b.pem', key),
    };
    expect(await call(own)).toBe('user');
    expect(await call(own, { maxVersion: 'TLSv1.2' })).toBe('user');
  });

  test.each<[() => Partial<TlsSettings>, RegExp]>([
    [
      () => ({ keyFile: files.write('b.pem', keyAs('server', 'pkcs8', 'secret')) }),
      /is encrypted; .*openssl pkey/,
    ],
    [() => ({ keyFile: files.write('b.pem', keyAs('server', 'sec1', 'secret')) }), /is encrypted/],
    [() => ({ keyFile: files.path('rsa.key') }), /rsa\.key does not belong to .*server\.crt/],
    [() => ({ keyFile: null }), /server\.crt contains no PEM private key/],
    [() => ({ certFile: files.bundle('middle', 'server') }), /wrong order/],
    [
      () => ({ ...mutual(), clientCrlFile: files.path('root.crt') }),
      /not a certificate revocation list/,
    ],
  ])('wrong files stop the start, %#', (settings, why) => {
    expect(() => fixedIdentity(profileOf(settings()))).toThrow(why);
  });

  describe('the certificate of a client', () => {
    test.each([
      ['ada', 'user ada'],
      ['bob', 'user bob'],
      ['nameless', 'user'],
      ['twice', 'user'],
      ['self', expect.stringMatching(/does not trust the authority/)],
    ])('%s is %j', async (name, expected) => {
      expect(await call(mutual(), showing(name))).toEqual(expected);
    });

    test('an intermediate as the only authority admits its own clients, and no others', async () => {
      const settings = { ...mutual(), trustedCaFile: files.bundle('middle', 'self') };
      expect(await call(settings, showing('ada'))).toBe('user ada');
      expect(await call(settings, showing('self'))).toBe('user self');
      expect(await call(settings, showing('bob'))).toMatch(/does not trust the authority/);
    });

    test('as in etcd, an authority alone requires it, and takes no user from it', async () => {
      const settings = { ...mutual(), clientCertAuth: null };
      expect(await call(settings)).toMatch(/has no certificate/);
      expect(await call(settings, showing('ada'))).toBe('user');
      expect(await call({}, showing('ada'))).toBe('user');
    });

    test('may be optional, but not invalid', async () => {
      const settings = { ...mutual(), clientCertAuth: 'optional' } as const;
      expect(await call(settings)).toBe('user');
      expect(await call(settings, showing('ada'))).toBe('user ada');
      expect(await call(settings, showing('self'))).toMatch(/does not trust the authority/);
    });

    test('must be valid for an allowed host name, which is never the common name', async () => {
      const settings = { ...mutual(), clientHostnames: ['bob', 'web.apps.example.org'] };
      expect(await call(settings, showing('ada'))).toBe('user ada');
      expect(await call(settings, showing('bob'))).toMatch(/CLIENT_CERT_ALLOWED_HOSTNAME/);
    });

    test('is refused if it or its intermediate is revoked, by a list in PEM or DER', async () => {
      const pem = files.revoke('root', ['bob', 'middle']);
      const der = Buffer.from(files.read('bob-middle.crl').replace(/-----.*-----/g, ''), 'base64');
      for (const clientCrlFile of [pem, files.write('list.der', der)]) {
        const settings = { ...mutual(), clientCrlFile };
        expect(await call(settings, showing('bob'))).toMatch(/"CN=bob" is revoked/);
        expect(await call(settings, showing('ada'))).toMatch(/"CN=middle" is revoked/);
        expect(await call(settings, showing('nameless'))).toBe('user');
      }
    });

    test('cannot hide a revoked intermediate behind a forged one', async () => {
      const clientCrlFile = files.revoke('root', ['middle']);
      // OpenSSL skips this copy, because it has expired. Its serial number is not in the list.
      const { raw, serialNumber } = new X509Certificate(files.read('middle.crt'));
      const serial = Buffer.from(serialNumber, 'hex');
      const serialEnd = raw.indexOf(serial) + serial.length;
      const forged = Buffer.from(raw)
        .fill(0, serialEnd - 8, serialEnd)
        .toString('latin1');
      const expired = Buffer.from(forged.replace(/\d{12}Z/g, '200101000000Z'), 'latin1');
      const chain = [files.read('ada.crt'), expired, raw].map((each) => new X509Certificate(each));
      const caller = { ...showing('ada'), cert: chain.join('') };
      expect(await call(mutual(), caller)).toBe('user ada');
      expect(await call({ ...mutual(), clientCrlFile }, caller)).toMatch(/only its own chain/);
    });

    test('passes with its intermediate if only others are revoked', async () => {
      const clientCrlFile = files.revoke('root', ['bob']);
      expect(await call({ ...mutual(), clientCrlFile }, showing('ada'))).toBe('user ada');
    });

    test.each([
      ['self', /does not trust/],
      ['bob', /bob/],
    ])('of %s leaves no memory behind, although a huge one follows it', (name, verdict) => {
      files.issue('huge', { subject: '/OU=a'.repeat(3_700) });
      const cert = files.read(`${name}.crt`) + files.read('huge.crt');
      const caller = { ...trusting(), ...showing(name), cert };
      const profile = profileOf({ ...mutual(), clientCrlFile: files.revoke('root', ['twice']) });
      const out = execFileSync(
        process.execPath,
        ['--expose-gc', '--input-type=module', '--eval', MEASURE_HANDSHAKES],
        { input: JSON.stringify({ profile, caller }), encoding: 'utf8' },
      );
      expect(out).toMatch(verdict);
      // A leak keeps more than 1 MiB for each handshake.
      expect(parseFloat(out)).toBeLessThan(20);
    });

    test.each(['TLSv1.2', 'TLSv1.3'] as const)(
      'is checked for each connection: %s resumes no session',
      async (maxVersion) => {
        const gate = gateOf(profileOf(mutual()));
        const { session } = await handshake(gate, { ...trusting(), ...showing('ada'), maxVersion });
        const second = await handshake(gate, { ...trusting(), maxVersion, session });
        expect(second).toMatchObject({
          isResumed: false,
          port: expect.stringMatching(/no certificate/) as string,
        });
      },
    );
  });

  test("the oldest version and the cipher suites can be set, with etcd's names", async () => {
    const old = { maxVersion: 'TLSv1.2' } as const;
    expect(await call({ tlsMinVersion: 'TLS1.3' }, old)).toMatch(/handshake failed/);
    const cipherSuites = translateCipherSuites([
      'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305',
      'TLS_RSA_WITH_AES_128_CBC_SHA',
    ]);
    expect(cipherSuites).toEqual(['ECDHE-ECDSA-CHACHA20-POLY1305', 'AES128-SHA']);
    expect(await call({ cipherSuites })).toBe('user');
    expect(await call({ cipherSuites }, old)).toBe('user');
    expect(await call({ cipherSuites }, { ...old, ciphers: 'ECDHE+AESGCM' })).toMatch(
      /handshake failed/,
    );
    expect(translateCipherSuites(['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA257'])).toBeNull();
  });

  test('a Kubernetes secret is a TLS_DIR, and is loaded again when its link is swapped', async () => {
    mkdirSync(files.path('secret'));
    for (const name of ['server', 'rsa']) {
      mkdirSync(files.path(`secret/${name}`));
      files.write(`secret/${name}/ca.crt`, files.read('root.crt'));
      for (const end of ['crt', 'key'])
        files.write(`secret/${name}/tls.${end}`, files.read(`${name}.${end}`));
    }
    symlinkSync('server', files.path('secret/..data'));
    for (const file of ['ca.crt', 'tls.crt', 'tls.key'])
      symlinkSync(`..data/${file}`, files.path(`secret/${file}`));
    const settings = { certFile: null, keyFile: null, tlsDirectory: files.path('secret') };
    expect(await call(settings, showing('ada'))).toBe('user ada');
    expect(await call(settings)).toMatch(/has no certificate/);
    expect(await call({ ...settings, clientCertAuth: false })).toBe('user');

    const { profile } = fixedIdentity(profileOf(settings));
    const renewed = await new Promise<TlsIdentity>((resolve, failed) => {
      const identity = new TlsIdentity(profile, { renewed: () => resolve(identity), failed }, 5);
      symlinkSync('rsa', files.path('secret/..new'));
      renameSync(files.path('secret/..new'), files.path('secret/..data'));
    });
    renewed.close();
    expect(renewed.material.options.cert).toBe(files.read('rsa.crt'));
  });
});

needs('OpenSSL 3', hasOpenssl())('a certificate ends with its chain', () => {
  test.each([
    ['the certificate', [90], 80, 20, 'other'],
    ['the intermediate', [90], 20, 80, 'chain'],
    ['the root', [20], 90, 80, 'chain'],
    ['the old certificate of a renewed root', [5, 90], 80, 20, 'other'],
  ])('if %s ends first', (_, rootDays, middleDays, ownDays, maker) => {
    const key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
    for (const days of rootDays)
      files.issue(`top${days}`, { subject: '/CN=top', isAuthority: true, key, days });
    files.issue('unrelated', { isAuthority: true, days: 1 });
    files.issue('issuer', { by: `top${rootDays[0]}`, isAuthority: true, days: middleDays });
    files.issue('own', { by: 'issuer', days: ownDays });

    const profile = profileOf({
      certFile: files.path('own.crt'),
      keyFile: files.path('own.key'),
      trustedCaFile: files.bundle('unrelated', ...rootDays.map((days) => `top${days}`)),
    });
    const { validity } = fixedIdentity(profile).material;
    expect(validity?.maker).toBe(maker);
    expect(validity && (validity.expiresAt - validity.startsAt) / DAY_MS).toBeCloseTo(20);
  });
});
