/** An S3 bucket as a target. aws4fetch signs the requests. Node's HTTP client sends them, so that a base is streamed. */
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { AwsV4Signer } from 'aws4fetch';
import { InvalidLocation, type StoredFile, type Target, type Upload } from './target.js';

interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string;
}

const IDLE_TIMEOUT_MS = 30_000;
const METADATA_TIMEOUT_MS = 3_000;
/** EC2 offers new credentials at least five minutes before the old ones expire. */
const CREDENTIALS_CACHE_MS = 120_000;
const NOT_FOUND = 404;
const PRECONDITION_FAILED = 412;

export class Bucket implements Target {
  readonly #url: string;
  /** It is empty, or ends with a slash. Its characters need no escapes in URLs or XML. */
  readonly #prefix: string;
  readonly #region: string;
  readonly #variables: NodeJS.ProcessEnv;
  readonly #signal: AbortSignal;
  #cached: { readonly credentials: Credentials; readonly until: number } | null = null;

  /** Throws a InvalidLocation unless `location` is `s3://BUCKET` or `s3://BUCKET/PATH`. */
  constructor(location: string, variables: NodeJS.ProcessEnv, signal: AbortSignal) {
    const [, bucket, path = ''] = /^s3:\/\/(\w[\w.-]*)((?:\/\w[\w.=-]*)*)\/?$/.exec(location) ?? [];
    if (bucket === undefined) {
      throw new InvalidLocation(
        `${location}: expected a folder, or s3://BUCKET/PATH with letters, digits and . _ - =`,
      );
    }
    this.#region = variables['AWS_REGION'] || variables['AWS_DEFAULT_REGION'] || 'us-east-1';
    const endpoint = variables['AWS_ENDPOINT_URL'] || `https://s3.${this.#region}.amazonaws.com`;
    if (!/^https?:\/\//.test(endpoint) || !URL.canParse(endpoint))
      throw new InvalidLocation('AWS_ENDPOINT_URL must be a URL, such as https://s3.example.com');
    this.#url = `${endpoint.replace(/\/$/, '')}/${bucket}`;
    this.#prefix = `${path}/`.slice(1);
    this.#variables = variables;
    this.#signal = signal;
  }

  async list(): Promise<StoredFile[]> {
    const query = new URLSearchParams({ 'list-type': '2', prefix: this.#prefix });
    const names = [];
    for (;;) {
      const page = await text(await this.#send('GET', `?${query.toString()}`));
      const sizes = readElements(page, 'Size');
      names.push(
        ...readElements(page, 'Key').map((key, i) => ({
          name: key.slice(this.#prefix.length),
          bytes: Number(sizes[i]),
        })),
      );
      if (readElements(page, 'IsTruncated')[0] === 'false') return names;
      const [token] = readElements(page, 'NextContinuationToken');
      if (!token) throw new Error(`${this.#url} does not answer with a list of S3 objects`);
      query.set('continuation-token', token);
    }
  }

  async sizeOf(name: string): Promise<number | null> {
    const response = await this.#send('HEAD', this.#pathOf(name), NOT_FOUND);
    await text(response);
    return response.statusCode === NOT_FOUND ? null : Number(response.headers['content-length']);
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    yield* await this.#send('GET', this.#pathOf(name));
  }

  async create(name: string, upload: Upload): Promise<boolean> {
    // Some servers ignore If-None-Match. Others refuse a large upload by closing the connection, without a reason.
    if ((await this.sizeOf(name)) !== null) return false;
    const response = await this.#send('PUT', this.#pathOf(name), PRECONDITION_FAILED, upload);
    await text(response);
    return response.statusCode !== PRECONDITION_FAILED;
  }

  async remove(name: string): Promise<void> {
    await text(await this.#send('DELETE', this.#pathOf(name), NOT_FOUND));
  }

  #pathOf(name: string): string {
    return `/${this.#prefix}${name}`;
  }

  /** Rejects unless the status is a success or `tolerated`. */
  async #send(
    method: string,
    path: string,
    tolerated?: number,
    upload?: Upload,
  ): Promise<IncomingMessage> {
    const { url, headers } = await new AwsV4Signer({
      ...(await this.#getCredentials()),
      service: 's3',
      region: this.#region,
      method,
      url: this.#url + path,
      headers: upload ? { 'if-none-match': '*', 'x-amz-content-sha256': upload.sha256 } : {},
    }).sign();
    if (upload) headers.set('content-length', String(upload.bytes));
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const request = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, {
        method,
        headers: Object.fromEntries(headers),
        signal: this.#signal,
        timeout: IDLE_TIMEOUT_MS,
      });
      request.on('response', resolve).on('error', reject);
      request.on('timeout', () => request.destroy(new Error(`${url.host} does not answer`)));
      pipeline(upload?.open() ?? [], request).catch(reject);
    });
    const { statusCode = 0, statusMessage = '' } = response;
    if (statusCode < 300 || statusCode === tolerated) return response;
    const [message = statusMessage] = readElements(await text(response), 'Message');
    const region = String(response.headers['x-amz-bucket-region'] ?? this.#region);
    const advice = region === this.#region ? '' : `; set AWS_REGION=${region}`;
    throw new Error(`S3 answered ${method} with ${statusCode}: ${message}${advice}`);
  }

  async #getCredentials(): Promise<Credentials> {
    const {
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
      AWS_SESSION_TOKEN: sessionToken = '',
      AWS_EC2_METADATA_SERVICE_ENDPOINT: metadata = 'http://169.254.169.254',
    } = this.#variables;
    if (accessKeyId && secretAccessKey) return { accessKeyId, secretAccessKey, sessionToken };
    if (this.#cached === null || this.#cached.until < performance.now()) {
      const credentials = await readInstanceRole(metadata).catch((cause: unknown) => {
        const advice = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
        throw new Error(`this host got no credentials from an IAM role; ${advice}`, { cause });
      });
      this.#cached = { credentials, until: performance.now() + CREDENTIALS_CACHE_MS };
    }
    return this.#cached.credentials;
  }
}

const readElements = (xml: string, name: string): string[] =>
  xml.match(new RegExp(`(?<=<${name}>)[^<]*`, 'g')) ?? [];

/** Asks EC2's instance metadata service, version 2. */
async function readInstanceRole(endpoint: string): Promise<Credentials> {
  const ask = async (method: string, path: string, headers: Record<string, string>) => {
    const signal = AbortSignal.timeout(METADATA_TIMEOUT_MS);
    const response = await fetch(new URL(`/latest/${path}`, endpoint), { method, headers, signal });
    if (!response.ok) throw new Error(`status ${response.status}`);
    return response.text();
  };
  const token = await ask('PUT', 'api/token', { 'x-aws-ec2-metadata-token-ttl-seconds': '60' });
  const read = (role: string): Promise<string> =>
    ask('GET', `meta-data/iam/security-credentials/${role}`, { 'x-aws-ec2-metadata-token': token });
  const { AccessKeyId, SecretAccessKey, Token } = JSON.parse(await read(await read(''))) as Record<
    'AccessKeyId' | 'SecretAccessKey' | 'Token',
    string
  >;
  return { accessKeyId: AccessKeyId, secretAccessKey: SecretAccessKey, sessionToken: Token };
}
