import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { IS_POSIX } from '#testing/jest/needs.js';
import { callAws, explain, explainFullZone, findRegion } from './aws.js';
import { Ec2 } from './ec2.js';

const refusal = (code: string, operation: string, text: string): string =>
  `\nAn error occurred (${code}) when calling the ${operation} operation: ${text}\n`;

test.each([
  [
    'no credentials',
    'Unable to locate credentials. You can configure credentials by running "aws configure".',
    'aws sso login',
  ],
  [
    'expired credentials',
    refusal(
      'ExpiredToken',
      'GetCallerIdentity',
      'The security token included in the request is expired',
    ),
    'Renew them',
  ],
  [
    'a missing right',
    refusal(
      'AccessDenied',
      'CreateStack',
      'User: arn:aws:iam::1:user/eva is not authorized to perform: cloudformation:CreateStack',
    ),
    'lacks a right',
  ],
  [
    'a missing right of a user of SSO',
    refusal(
      'UnauthorizedOperation',
      'RunInstances',
      'User: arn:aws:sts::1:assumed-role/AWSReservedSSO_Student/eva is not authorized to perform: ec2:RunInstances',
    ),
    'lacks a right',
  ],
  [
    'a region that the account does not allow',
    refusal(
      'AccessDenied',
      'DescribeStacks',
      'User: eva is not authorized to perform: cloudformation:DescribeStacks with an explicit deny in a service control policy',
    ),
    'probably in this region',
  ],
  [
    'a login for another region',
    refusal(
      'ValidationException',
      'CreateOAuth2Token',
      'The provided authorization grant is invalid, expired, revoked, or malformed',
    ),
    'Run `aws login` with the --region',
  ],
  [
    'a login that has ended',
    refusal('AccessDeniedException', 'CreateOAuth2Token', 'The refresh token has expired.'),
    'Run `aws login`',
  ],
  [
    'an old tab of CloudShell',
    'Error when retrieving credentials from container-role: Error retrieving metadata: Received non 200 response 500',
    'Restart',
  ],
  [
    'an exceeded quota',
    refusal(
      'VcpuLimitExceeded',
      'RunInstances',
      'You have requested more vCPU capacity than your current vCPU limit of 5 allows',
    ),
    'up --type t2.micro',
  ],
  [
    'an account that is not activated',
    refusal(
      'OptInRequired',
      'DescribeVpcs',
      'You are not authorized to use the requested service.',
    ),
    'Finish the sign-up',
  ],
  [
    'a stack of such an account',
    'Group: You are not subscribed to this service. (Service: Ec2, Status Code: 401)',
    'Finish the sign-up',
  ],
  [
    'an account that is not verified',
    refusal(
      'Blocked',
      'RunInstances',
      'This account is currently blocked and not recognized as a valid account.',
    ),
    'Support Center',
  ],
  [
    'too many calls',
    refusal('RequestLimitExceeded', 'RunInstances', 'Request limit exceeded.'),
    'again later',
  ],
  [
    'a wrong region',
    'Could not connect to the endpoint URL: "https://sts.eu-wset-1.amazonaws.com/"',
    'name of the region',
  ],
])('the error for %s is followed by its remedy', (_, error, remedy) => {
  const [first, second] = explain(error).message.split('\n');
  expect(first).toBe(error.trim());
  expect(second).toContain(remedy);
});

test('an unknown error is shown as it is, but without its encoded part', () => {
  const error = 'It went wrong. Encoded authorization failure message: a1B2-c3_D4';
  expect(explain(error).message).toBe('It went wrong.');
});

test('the error for a full zone names it, and is followed by its remedy', () => {
  expect(explainFullZone('us-east-1b').message).toMatch(/^The zone us-east-1b .*\n.*again later/);
});

// `npm run aws` refuses to run on Windows.
(IS_POSIX ? describe : describe.skip)('with a script in the place of aws', () => {
  const { env } = process;
  let folder: string;
  const install = (script: string): void =>
    writeFileSync(join(folder, 'aws'), `#!/bin/sh\n${script}`, { mode: 0o755 });

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'relevo-aws-'));
    process.env = { PATH: folder, AWS_CLI_AUTO_PROMPT: 'on', AWS_PAGER: 'less' };
  });
  afterEach(() => {
    process.env = env;
    rmSync(folder, { recursive: true });
  });

  test("no call gets the user's prompt or pager", async () => {
    install('echo "\\"$AWS_CLI_AUTO_PROMPT, ${AWS_PAGER-unset}\\""');
    expect(await callAws('us-east-2', 'sts get-caller-identity')).toBe('off, ');
    expect(await findRegion({})).toBe('"off, "');
  });

  test('only a profile without a region gets the advice to set one', async () => {
    install('exit 1');
    await expect(findRegion({})).rejects.toThrow('No AWS region is set');
    install('echo "The config profile (shop) could not be found" >&2; exit 255');
    await expect(findRegion({})).rejects.toThrow(/shop[^]*AWS_PROFILE/);
  });

  /** Makes each call of EC2 fail with this text. Returns the account. */
  function openRefusing(text: string): Promise<Ec2> {
    install(
      `[ "$1" = sts ] && echo '{"Account":"1"}' && exit\necho "$*" >>"$0.calls"; echo '${text}' >&2; exit 254`,
    );
    return Ec2.open({ name: 'trial', region: 'us-east-2' });
  }

  test.each([
    [
      'IdempotentInstanceTerminated',
      /last 10 instances for ada/,
      't t-2 t-3 t-4 t-5 t-6 t-7 t-8 t-9 t-10',
    ],
    ['RequestLimitExceeded', /again later/, 't'],
  ])(
    'after %s, a launch fails with %s, and has sent the tokens %s',
    async (code, message, tokens) => {
      const ec2 = await openRefusing(code);
      const launch = { name: 'ada', type: 't3.micro', subnet: 'a', token: 't' };
      await expect(ec2.launch(launch)).rejects.toThrow(message);
      const calls = readFileSync(join(folder, 'aws.calls'), 'utf8');
      expect(calls.match(/(?<=--client-token )\S+/g)?.join(' ')).toBe(tokens);
    },
  );

  test('only a refusal of the power cut itself allows an orderly end', async () => {
    const xen = await openRefusing(
      '(OperationNotPermitted): SkipOsShutdown is not supported on Xen instance types',
    );
    expect(await xen.cutPower('i-1')).toBe('unsupported-type');
    const old = await openRefusing('Unknown options: --skip-os-shutdown');
    expect(await old.cutPower('i-1')).toBe('old-command');
    const guarded = await openRefusing(
      '(OperationNotPermitted): Modify its disableApiTermination instance attribute',
    );
    await expect(guarded.cutPower('i-1')).rejects.toThrow('disableApiTermination');
  });
});
