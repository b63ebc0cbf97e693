/** The sources of credentials and the HTTP proxy, with the command of the package, which loads them on demand. */
import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasOpenssl, OpensslFolder } from '#runtime/tls/testing/openssl.js';
import { packageFile } from '#testing/end-to-end/releases/package.js';
import { INSTALL_MS_MAX } from '#testing/end-to-end/releases/project.js';
import { needs } from '#testing/jest/needs.js';
import { ForwardProxy } from './testing/forward-proxy.js';

const Expiration = '2200-01-01T00:00:00Z';
const roleOf = (AccessKeyId: string) =>
  JSON.stringify({ AccessKeyId, SecretAccessKey: 's', Token: 't', Expiration });
const ANSWERS: Record<string, string> = {
  '/latest/api/token': 'ticket',
  '/latest/meta-data/placement/region': 'eu-south-1',
  '/latest/meta-data/iam/security-credentials/': 'role',
  '/latest/meta-data/iam/security-credentials/role': roleOf('ec2'),
  '/federation/credentials': JSON.stringify({
    roleCredentials: {
      accessKeyId: 'sso',
      secretAccessKey: 's',
      sessionToken: 't',
      expiration: Date.parse(Expiration),
    },
  }),
  '/container': roleOf('ecs'),
  '/': `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>eks</AccessKeyId>
    <SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>${Expiration}</Expiration>
    </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`,
};

let listing: IncomingMessage | null = null;
const answer: RequestListener = (request, response) => {
  if (request.url?.startsWith('/bucket/')) listing = request;
  response.end(
    ANSWERS[request.url?.split('?')[0] ?? ''] ??
      '<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>',
  );
};
const server = createServer(answer);
await once(server.listen(0, 'localhost').unref(), 'listening');
// With an IP address, the SDK would put the bucket into the path by itself.
const url = `http://localhost:${(server.address() as AddressInfo).port}`;
const proxy = new ForwardProxy();
const proxyUrl = await proxy.listen();
let home: string;

beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), 'relevo-home-'));
  execFileSync('tar', ['-xzf', await packageFile()], { cwd: home });
  mkdirSync(join(home, '.aws'));
  writeFileSync(join(home, 'token'), 'token');
  writeFileSync(
    join(home, '.aws/config'),
    `[profile work]\nregion=eu-west-1\nendpoint_url=${url}\n` +
      '[profile sso]\nsso_start_url=start\nsso_region=us-east-1\nsso_account_id=1\nsso_role_name=r\n',
  );
  mkdirSync(join(home, '.aws/sso/cache'), { recursive: true });
  writeFileSync(
    join(home, `.aws/sso/cache/${createHash('sha1').update('start').digest('hex')}.json`),
    JSON.stringify({ accessToken: 't', expiresAt: Expiration }),
  );
  writeFileSync(
    join(home, '.aws/credentials'),
    '[work]\naws_access_key_id=profile\naws_secret_access_key=s\n',
  );
}, INSTALL_MS_MAX);
afterAll(() => {
  server.close();
  proxy.close();
  rmSync(home, { recursive: true });
});

/** Returns the standard error. */
function verify(variables: NodeJS.ProcessEnv): Promise<string> {
  listing = null;
  proxy.requests.length = 0;
  const env = {
    HOME: home,
    AWS_ENDPOINT_URL: url,
    AWS_EC2_METADATA_DISABLED: 'true',
    ...variables,
  };
  const words = ['package/lib/bin/client.mjs', 'archive', 'verify', 's3://bucket'];
  return new Promise((resolve) => {
    execFile(process.execPath, words, { cwd: home, env }, (_error, _out, errors) =>
      resolve(errors),
    );
  });
}

const KEYS = { AWS_ACCESS_KEY_ID: 'variables', AWS_SECRET_ACCESS_KEY: 's' };
const SOURCES: [string, string, NodeJS.ProcessEnv][] = [
  ['variables', 'us-east-1', KEYS],
  ['sso', 'us-east-1', { AWS_PROFILE: 'sso' }],
  ['profile', 'eu-west-1', { AWS_PROFILE: 'work', AWS_ENDPOINT_URL: undefined }],
  [
    'ec2',
    'eu-south-1',
    { AWS_EC2_METADATA_DISABLED: undefined, AWS_EC2_METADATA_SERVICE_ENDPOINT: url },
  ],
  [
    'ecs',
    'us-west-2',
    { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${url}/container`, AWS_DEFAULT_REGION: 'us-west-2' },
  ],
  [
    'eks',
    'us-west-1',
    {
      AWS_WEB_IDENTITY_TOKEN_FILE: 'token',
      AWS_ROLE_ARN: 'arn:aws:iam::1:role/r',
      AWS_REGION: 'us-west-1',
    },
  ],
];

test.each(SOURCES)(
  'it finds the credentials of %s, and the region %s',
  async (id, region, variables) => {
    expect(await verify(variables)).not.toMatch(/cannot read|Warning/);
    expect(listing?.headers.authorization).toMatch(
      new RegExp(`Credential=${id}/\\d+/${region}/s3/`),
    );
  },
);

test('without credentials, it says how to give them', async () => {
  expect(await verify({})).toMatch(/no credentials for S3 .* AWS_PROFILE/);
});

describe('an HTTP proxy', () => {
  test.each(SOURCES)(
    'gets S3, STS and SSO, but no request for the role of a host: %s',
    async (id, _, variables) => {
      await verify({ ...variables, HTTP_PROXY: proxyUrl });
      expect(listing?.headers.authorization).toContain(`Credential=${id}/`);
      const login = { eks: [`POST ${url}/`], sso: [`GET ${url}/federation/credentials`] }[id] ?? [];
      expect(proxy.requests.map((line) => line.split('?')[0])).toEqual([
        ...login,
        `GET ${url}/bucket/`,
      ]);
    },
  );

  test.each([
    [1, { http_proxy: proxyUrl.replace('http://', '') }],
    [1, { HTTP_PROXY: proxyUrl, NO_PROXY: 'host,localhost:1' }],
    [0, { HTTP_PROXY: proxyUrl, no_proxy: 'other, localhost' }],
    [0, { HTTPS_PROXY: proxyUrl, ALL_PROXY: proxyUrl }],
  ])('gets %d requests in case %#', async (count, variables) => {
    expect(await verify({ ...KEYS, ...variables })).toBe('');
    expect(proxy.requests).toHaveLength(count);
  });

  test('is not used for a subdomain of a name in NO_PROXY', async () => {
    const variables = { ...KEYS, HTTP_PROXY: 'socks5://unused', NO_PROXY: 'localhost' };
    // Not every system resolves the subdomains of localhost.
    const preload =
      "data:text/javascript,import dns from 'node:dns';const{lookup}=dns;dns.lookup=(_,...rest)=>lookup('localhost',...rest)";
    const AWS_ENDPOINT_URL = url.replace('localhost', 's3.localhost');
    expect(
      await verify({ ...variables, AWS_ENDPOINT_URL, NODE_OPTIONS: `--import="${preload}"` }),
    ).toBe('');
  });

  test.each([
    ['socks5://user:secret@proxy', 'must be a URL'],
    ['http://user:1/secret@proxy', 'must be a URL'],
    ['http://user:%secret@proxy', 'must be a URL'],
    ['http://user:secret@proxy:port', 'must be a URL'],
    [proxyUrl.replace('se%2Fcret', 'secret'), 'answered with 407'],
  ])('names its variable in error %#, and never its password', async (value, reason) => {
    for (const scheme of ['http', 'https']) {
      const name = `${scheme.toUpperCase()}_PROXY`;
      const AWS_ENDPOINT_URL = url.replace('http', scheme);
      const errors = await verify({ ...KEYS, AWS_ENDPOINT_URL, [name]: value, DEBUG: '*' });
      expect(errors).toContain(`${name} ${reason}`);
      expect(errors).not.toContain('secret');
    }
  });

  needs('OpenSSL 3', hasOpenssl())('with TLS', () => {
    test('gets a tunnel, in which the certificate of S3 is checked', async () => {
      const folder = new OpensslFolder();
      folder.issue('s3', { names: 'DNS:s3.invalid' });
      const s3 = createTlsServer(
        { key: folder.read('s3.key'), cert: folder.read('s3.crt') },
        answer,
      );
      try {
        await once(s3.listen(0, 'localhost'), 'listening');
        const target = `s3.invalid:${(s3.address() as AddressInfo).port}`;
        const variables = { ...KEYS, AWS_ENDPOINT_URL: `https://${target}`, HTTPS_PROXY: proxyUrl };
        expect(await verify(variables)).toMatch(/self.signed/);
        expect(await verify({ ...variables, NODE_EXTRA_CA_CERTS: folder.path('s3.crt') })).toBe('');
        expect(proxy.requests).toEqual([`CONNECT ${target}`]);
      } finally {
        s3.close();
        rmSync(folder.directory, { recursive: true });
      }
    });
  });
});
