/** A bucket on a real S3 server, behind a relay that injects errors and delay. */
import { randomBytes, randomUUID } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { types } from 'node:util';
import { ArchiveBench } from '#testing/end-to-end/commands/archive-bench.js';
import { readModel } from '#testing/end-to-end/commands/random-history.js';
import { afterTest, ownCluster, until } from '#testing/end-to-end/fixture.js';
import { portsOfCluster } from '#testing/end-to-end/temporary.js';
import { needs } from '#testing/jest/needs.js';
import { createStorePort } from '../store-port.js';
import { openTarget } from './index.js';
import type { Target } from './target.js';
import { sha256Of, testContract, uploadOf } from './testing/contract.js';
import { ForwardProxy } from './testing/forward-proxy.js';
import { Relay, s3Error, TEMPORARY_FAULTS, type Fault } from './testing/relay.js';
import { HAS_SEAWEED, KEYS, startSeaweed, type Seaweed } from './testing/seaweed.js';

// In Jest, an error of a socket is no instance of `Error`. The SDK would replace it, and drop its code.
Object.defineProperty(Error, Symbol.hasInstance, {
  value(this: ErrorConstructor, error: unknown): boolean {
    return (
      (this === Error && types.isNativeError(error)) ||
      Function.prototype[Symbol.hasInstance].call(this, error)
    );
  },
});

const SMALL = uploadOf(randomBytes(1_000));
const LARGE = uploadOf(randomBytes(9 * 1024 * 1024));
const UPLOADS = [
  ['a small file', SMALL],
  ['a file in parts', LARGE],
] as const;

/** Whether this request makes the object appear. */
const isCommit = ({ method, url = '' }: IncomingMessage) =>
  method === (url.includes('uploadId=') ? 'POST' : 'PUT');

needs('weed, from the conda-forge package seaweedfs', HAS_SEAWEED)('a bucket', () => {
  let server: Seaweed;
  let relay: Relay;
  let prefix: string;
  let target: Target;
  let interruption: AbortController;
  const open = (bucket: string) => openTarget(`s3://${bucket}/${prefix}`, interruption.signal);
  const hashOf = async (name: string) => sha256Of(await buffer(target.read(name)));
  const putDirectly = (name: string, Body: string) =>
    server.admin.putObject({ Bucket: 'plain', Key: prefix + name, Body });
  const unfinishedUploads = async () =>
    (await server.admin.listMultipartUploads({ Bucket: 'plain', Prefix: prefix })).Uploads ?? [];
  const failNext = (faults: Fault[], matches: typeof isCommit = () => true) => {
    relay.chooseFault = (request) => (matches(request) ? (faults.shift() ?? null) : null);
  };

  beforeAll(async () => {
    server = await startSeaweed(portsOfCluster());
  });
  afterAll(() => server.stop());
  beforeEach(async () => {
    relay = new Relay();
    const endpoint = await relay.listen(server.port);
    Object.assign(process.env, KEYS, {
      AWS_ENDPOINT_URL_S3: endpoint,
      AWS_REGION: 'us-east-1',
      AWS_PROFILE: '',
      AWS_SESSION_TOKEN: '',
    });
    prefix = `${randomUUID()}/`;
    interruption = new AbortController();
    target = open('plain');
  });
  afterEach(() => relay.close());

  testContract(() => target);

  test('an object in Glacier is one unreadable file, and no failure of the store', async () => {
    await putDirectly('a', 'old');
    relay.chooseFault = ({ method }) =>
      method === 'GET' ? s3Error(403, 'InvalidObjectState') : null;
    expect(await createStorePort(target).read('a', [], () => true)).toContain('Glacier');
    expect(await target.create('a', SMALL)).toBe(false);
  });

  test.each(TEMPORARY_FAULTS)('each kind of request is retried after %j', async (fault) => {
    const seen = new Set<string>();
    relay.delayMs = 5;
    relay.chooseFault = ({ method = '', url = '' }) => {
      if (seen.has(method + url)) return null;
      seen.add(method + url);
      return fault;
    };
    for (const [, upload] of typeof fault === 'string' ? UPLOADS : UPLOADS.slice(0, 1)) {
      seen.clear();
      expect(await target.create('a', upload)).toBe(true);
      expect(await target.list()).toEqual([{ name: 'a', bytes: upload.bytes }]);
      expect(await hashOf('a')).toBe(upload.sha256);
      await target.remove('a');
      expect(await target.list()).toEqual([]);
    }
  });

  describe('with a cluster', () => {
    const bench = new ArchiveBench();

    test('HTTP_PROXY carries the requests to S3, and none to the cluster', async () => {
      const { cluster, connect } = await ownCluster({ nodes: 1 });
      const proxy = new ForwardProxy();
      const [url, before] = [await proxy.listen(), { ...process.env }];
      const endpoint = `http://s3.invalid:${server.port}`;
      // grpc-js reads only the names in lower case.
      const variables = { http_proxy: url, https_proxy: url, no_proxy: '', NO_PROXY: '' };
      Object.assign(process.env, variables, { AWS_ENDPOINT_URL_S3: endpoint });
      afterTest(() => {
        for (const name of Object.keys(variables)) Reflect.deleteProperty(process.env, name);
        Object.assign(process.env, before);
        proxy.close();
      });
      bench.endpoints = cluster.endpoints.join();
      bench.folder = `s3://plain/${prefix}`;
      await bench.start('wrote the base');
      const client = await connect();
      await client.put('a', 'saved');
      await bench.stop();
      expect(await bench.restoreModel()).toEqual(await readModel(client));
      expect(await target.create('large', LARGE)).toBe(true);
      expect(await hashOf('large')).toBe(LARGE.sha256);
      expect(proxy.requests.filter((line) => !line.includes(` ${endpoint}/`))).toEqual([]);
    });

    test('archive and restore work while every third request fails, and files are read concurrently', async () => {
      const { cluster, connect } = await ownCluster({ nodes: 1 });
      const client = await connect();
      bench.endpoints = cluster.endpoints.join();
      bench.folder = `s3://plain/${prefix}`;
      let count = 0;
      relay.chooseFault = () => TEMPORARY_FAULTS[(++count / 3) % TEMPORARY_FAULTS.length] ?? null;
      await bench.start('wrote the base');
      await until('there are ten files', async () => {
        await client.put(randomUUID(), 'value');
        const { Contents = [] } = await server.admin.listObjectsV2({
          Bucket: 'plain',
          Prefix: prefix,
        });
        return Contents.length >= 10;
      });
      await bench.stop();
      const { chooseFault } = relay;
      const first = relay.requests.length;
      const isFor =
        (file: number) =>
        ({ url = '' }: IncomingMessage) =>
          url.includes(`-0000000${file}.jsonl`);
      relay.chooseFault = async (request) => {
        if (isFor(2)(request))
          await until('it reads ahead', () => relay.requests.slice(first).some(isFor(8)));
        return chooseFault(request);
      };
      expect(await bench.restoreModel()).toEqual(await readModel(client));
    });
  });

  test('concurrent reads survive a short outage', async () => {
    await target.create('a', SMALL);
    relay.delayMs = 30;
    failNext(Array<Fault>(100).fill(s3Error(500, 'InternalError')));
    const hashes = await Promise.all(Array.from({ length: 32 }, () => hashOf('a')));
    expect(new Set(hashes)).toEqual(new Set([SMALL.sha256]));
  });

  test('a download continues as long as it makes progress', async () => {
    await target.create('a', LARGE);
    failNext(Array<Fault>(14).fill('half-answer'));
    expect(await hashOf('a')).toBe(LARGE.sha256);
    expect(relay.requests.at(-1)?.headers.range).toMatch(/^bytes=9\d{6}-$/);
  });

  test('a download does not mix two objects', async () => {
    await putDirectly('a', 'x'.repeat(1_000_000));
    relay.chooseFault = async ({ headers }) => {
      if (headers.range === undefined) return 'half-answer';
      await putDirectly('a', 'y'.repeat(1_000_000));
      return null;
    };
    await expect(hashOf('a')).rejects.toThrow('a has changed during the download');
  });

  describe.each(UPLOADS)('%s', (_, upload) => {
    test.each([null, 'lost-answer'] as const)(
      'does not replace one that appears at the last moment (fault: %s)',
      async (fault) => {
        relay.chooseFault = async (request) => {
          if (!isCommit(request)) return null;
          await putDirectly('a', 'foreign');
          return fault;
        };
        expect(await target.create('a', upload)).toBe(false);
        expect(await hashOf('a')).toBe(uploadOf('foreign').sha256);
        expect(await unfinishedUploads()).toEqual([]);
      },
    );

    test('is written to a server that refuses If-None-Match, and still replaces nothing', async () => {
      const hasCondition = ({ headers }: IncomingMessage) => 'if-none-match' in headers;
      relay.chooseFault = (request) =>
        hasCondition(request) ? s3Error(501, 'NotImplemented') : null;
      await putDirectly('b', 'foreign');
      expect([await target.create('a', upload), await target.create('b', upload)]).toEqual([
        true,
        false,
      ]);
      expect(await target.create('c', SMALL)).toBe(true);
      expect([await hashOf('a'), await hashOf('b')]).toEqual([
        upload.sha256,
        uploadOf('foreign').sha256,
      ]);
      expect(relay.requests.filter(hasCondition)).toHaveLength(1);
    });

    test('is written once into a bucket with Object Lock, although the answer is lost', async () => {
      const Bucket = `locked-${upload.bytes}`;
      await server.admin.createBucket({ Bucket, ObjectLockEnabledForBucket: true });
      await server.admin.putObjectLockConfiguration({
        Bucket,
        ObjectLockConfiguration: {
          ObjectLockEnabled: 'Enabled',
          Rule: { DefaultRetention: { Mode: 'COMPLIANCE', Days: 1 } },
        },
      });
      target = open(Bucket);
      failNext(['lost-answer'], isCommit);
      expect(await target.create('life/a', upload)).toBe(true);
      expect(await target.list()).toEqual([{ name: 'life/a', bytes: upload.bytes }]);
      // Amazon requires this header. SeaweedFS only checks its value.
      const puts = relay.requests.filter(({ method }) => method === 'PUT');
      expect(puts.map(({ headers }) => headers['content-md5'])).not.toContain(undefined);
      await target.remove('life/a');
      expect(await target.list()).toEqual([]);
      expect((await server.admin.listObjectVersions({ Bucket })).Versions).toHaveLength(1);
    });
  });

  test('a 501 for another reason fails, and the next write has its condition', async () => {
    failNext([s3Error(501, 'NotImplemented'), s3Error(501, 'NotImplemented')], isCommit);
    await expect(target.create('a', SMALL)).rejects.toThrow('501');
    expect(await target.create('a', SMALL)).toBe(true);
    expect(relay.requests.at(-1)?.headers['if-none-match']).toBe('*');
  });

  test('a conflict at the end of an upload in parts begins a new upload', async () => {
    failNext([s3Error(409, 'ConditionalRequestConflict')], isCommit);
    expect(await target.create('a', LARGE)).toBe(true);
    expect(new Set(relay.requests.filter(isCommit).map(({ url }) => url)).size).toBe(2);
    expect([await hashOf('a'), await unfinishedUploads()]).toEqual([LARGE.sha256, []]);
  });

  test.each([301, 400])(
    'a %d leads concurrent requests to the region of the bucket, for good',
    async (status) => {
      const isMisdirected = ({ headers }: IncomingMessage) =>
        !headers.authorization?.includes('/eu-south-2/');
      const fault = { status, body: '', headers: { 'x-amz-bucket-region': 'eu-south-2' } };
      relay.chooseFault = (request) => (isMisdirected(request) ? fault : null);
      expect(await Promise.all(['a', 'b'].map((name) => target.create(name, SMALL)))).toEqual([
        true,
        true,
      ]);
      relay.requests.length = 0;
      expect(await target.list()).toHaveLength(2);
      expect(relay.requests.filter(isMisdirected)).toEqual([]);
      relay.chooseFault = () => fault;
      await expect(target.list()).rejects.toThrow(`S3 answered with ${status}`);
    },
  );

  test('a listing does not enter the other folders of a shared bucket', async () => {
    for (const name of ['a', 'life-1/b', 'life-1/deep/c', 'photos/d']) await putDirectly(name, 'x');
    expect((await target.list()).map(({ name }) => name)).toEqual(['a', 'life-1/b']);
    expect(relay.requests.map(({ url }) => url?.includes('delimiter=%2F'))).toEqual([true, true]);
  });

  test('an interruption ends the retries, and leaves no parts', async () => {
    let before = 0;
    relay.chooseFault = async (request) => {
      if (!isCommit(request)) return null;
      before = (await unfinishedUploads()).length;
      interruption.abort();
      return 'reset';
    };
    await expect(target.create('a', LARGE)).rejects.toMatchObject({ name: 'AbortError' });
    expect([before, await unfinishedUploads()]).toEqual([1, []]);
  });

  test('a listing has all pages, and no deeper objects or folder markers', async () => {
    const page = (name: string, end: string): Fault => ({
      status: 200,
      body: `<ListBucketResult><Contents><Key>${prefix}${name}</Key><Size>1</Size></Contents>${end}</ListBucketResult>`,
    });
    const more =
      '<IsTruncated>true</IsTruncated><NextContinuationToken>1+2=</NextContinuationToken>';
    failNext([
      ...['a&amp;b', 'life/', 'x/y/z'].map((name) => page(name, more)),
      page('life/c', '<IsTruncated>false</IsTruncated>'),
    ]);
    expect((await target.list()).map(({ name }) => name)).toEqual(['a&b', 'life/c']);
    expect(relay.requests[1]?.url).toContain('continuation-token=1%2B2%3D');
  });

  test('a permanent failure names its reason, and does not look like an empty archive', async () => {
    await expect(open('absent').list()).rejects.toThrow(/404: .*bucket does not exist/);
    failNext([{ status: 200, body: '<html></html>' }]);
    await expect(target.list()).rejects.toThrow('does not answer with a list');
    process.env['AWS_SECRET_ACCESS_KEY'] = 'wrong';
    await expect(open('plain').list()).rejects.toThrow(/403: .*signature/);
    await expect(open('plain').create('a', SMALL)).rejects.toThrow('403: Forbidden');
    process.env['AWS_ENDPOINT_URL_S3'] = 'localhost:9000';
    await expect(open('plain').list()).rejects.toThrow('must be a URL');
    expect(relay.requests).toHaveLength(4);
  });
});
