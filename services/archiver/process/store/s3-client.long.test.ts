/** The sources of credentials, with the command of the package: the SDK loads each source only when it needs it. */
import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packageFile } from '#testing/end-to-end/releases/package.js';

const Expiration = '2200-01-01T00:00:00Z';
const roleOf = (AccessKeyId: string) =>
  JSON.stringify({ AccessKeyId, SecretAccessKey: 's', Token: 't', Expiration });
const ANSWERS: Record<string, string> = {
  '/latest/api/token': 'ticket',
  '/latest/meta-data/placement/region': 'eu-south-1',
  '/latest/meta-data/iam/security-credentials/': 'role',
  '/latest/meta-data/iam/security-credentials/role': roleOf('ec2'),
  '/container': roleOf('ecs'),
  '/': `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>eks</AccessKeyId>
    <SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>${Expiration}</Expiration>
    </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`,
};

let listing: IncomingMessage | null = null;
const server = createServer((request, response) => {
  if (request.url?.startsWith('/bucket/')) listing = request;
  response.end(
    ANSWERS[request.url ?? ''] ??
      '<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>',
  );
});
await once(server.listen(0, 'localhost').unref(), 'listening');
// With an IP address, the SDK would put the bucket into the path by itself.
const url = `http://localhost:${(server.address() as AddressInfo).port}`;
let home: string;

beforeAll(() => {
  home = mkdtempSync(join(tmpdir(), 'relevo-home-'));
  execFileSync('tar', ['-xzf', packageFile()], { cwd: home });
  mkdirSync(join(home, '.aws'));
  writeFileSync(join(home, 'token'), 'token');
  writeFileSync(
    join(home, '.aws/config'),
    `[profile work]\nregion=eu-west-1\nendpoint_url=${url}\n`,
  );
  writeFileSync(
    join(home, '.aws/credentials'),
    '[work]\naws_access_key_id=profile\naws_secret_access_key=s\n',
  );
});
afterAll(() => {
  server.close();
  rmSync(home, { recursive: true });
});

/** Returns the standard error. */
function verify(variables: NodeJS.ProcessEnv): Promise<string> {
  listing = null;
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

test.each([
  ['variables', 'us-east-1', { AWS_ACCESS_KEY_ID: 'variables', AWS_SECRET_ACCESS_KEY: 's' }],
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
])('it finds the credentials of %s, and the region %s', async (id, region, variables) => {
  expect(await verify(variables)).not.toMatch(/cannot read|Warning/);
  expect(listing?.headers.authorization).toMatch(new RegExp(`Credential=${id}/\\d+/${region}/s3/`));
});

test('without credentials, it says how to give them', async () => {
  expect(await verify({})).toMatch(/no credentials for S3 .* AWS_PROFILE/);
});
