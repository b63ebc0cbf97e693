/** Tests the answers that the lab's S3 server does not give: those of EC2's metadata service, and failures. */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Bucket } from './s3.js';

const METADATA: Record<string, string> = {
  'PUT /latest/api/token undefined': 'ticket',
  'GET /latest/meta-data/iam/security-credentials/ ticket': 'role',
  'GET /latest/meta-data/iam/security-credentials/role ticket':
    '{"AccessKeyId":"id","SecretAccessKey":"secret","Token":"session"}',
};
const UPLOAD = { bytes: 1, sha256: 'ab', open: () => [Buffer.from('x')] };

let answers: [status: number, body?: string][] = [];
let requests: IncomingMessage[] = [];
let bucket: Bucket;
const server = createServer((request, response) => {
  const { method, url, headers } = request;
  const metadata = METADATA[[method, url, String(headers['x-aws-ec2-metadata-token'])].join(' ')];
  if (metadata === undefined) requests.push(request);
  const [status, body] = metadata === undefined ? (answers.shift() ?? [500]) : [200, metadata];
  response.writeHead(status, { connection: 'close' }).end(body);
});

beforeEach(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const variables = { AWS_ENDPOINT_URL: url, AWS_EC2_METADATA_SERVICE_ENDPOINT: url };
  bucket = new Bucket('s3://bucket/path/', variables, new AbortController().signal);
  requests = [];
});
afterEach(() => once(server.close(), 'close'));

test('it lists all pages, with the role of the instance', async () => {
  answers = [
    [200, '<Key>path/a</Key><NextContinuationToken>1+2=</NextContinuationToken>'],
    [200, '<IsTruncated>false</IsTruncated><Key>path/b</Key>'],
  ];
  expect(await bucket.list()).toMatchObject([{ name: 'a' }, { name: 'b' }]);
  expect(requests[1]?.url).toContain('prefix=path%2F&continuation-token=1%2B2%3D');
  expect(requests[1]?.headers.authorization).toContain('Credential=id/');
  expect(requests[1]?.headers['x-amz-security-token']).toBe('session');
});

test('it replaces no object, even one that appears during the upload', async () => {
  answers = [[200], [404], [412]];
  expect(await bucket.create('a', UPLOAD)).toBe(false);
  expect(await bucket.create('a', UPLOAD)).toBe(false);
  expect(requests[2]?.headers['if-none-match']).toBe('*');
});

test('a failure looks neither like an upload nor like an empty archive', async () => {
  answers = [[404], [507, '<Message>It is full.</Message>'], [200, '<html>']];
  await expect(bucket.create('a', UPLOAD)).rejects.toThrow('PUT with 507: It is full.');
  await expect(bucket.list()).rejects.toThrow('does not answer with a list');
});
