import { explain, explainFullZone } from './aws.js';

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
    'an exceeded quota',
    refusal(
      'VcpuLimitExceeded',
      'RunInstances',
      'You have requested more vCPU capacity than your current vCPU limit of 5 allows',
    ),
    'up --type t2.micro',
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
