/**
 * Configures the AWS SDK. Only the first request to S3 loads this file.
 *
 * The SDK is large, but it knows all of AWS's sources of credentials. Its version is held, because later ones need
 * Node.js 22. It cannot continue a download, and ignores `HTTPS_PROXY`, so we add retries and proxy agents.
 */
import type { Agent } from 'node:http';
import process from 'node:process';
import { S3 } from '@aws-sdk/client-s3';

const DEFAULT_REGION = 'us-east-1';
const CONNECT_TIMEOUT_MS = 5_000;
const IDLE_TIMEOUT_MS = 30_000;

/**
 * The SDK finds the credentials, the region and the endpoint in the environment, in `~/.aws`, or in the host's role.
 */
export async function createClient(): Promise<S3> {
  // The warning is about later releases of the SDK, which our users do not choose.
  process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] = 'true';
  const { config } = new S3({});
  const endpoint = await config.serviceConfiguredEndpoint?.();
  if (endpoint !== undefined && !(/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)))
    throw new Error('AWS_ENDPOINT_URL must be a URL, such as https://s3.example.com');
  const agents = await proxyAgents();
  const requestHandler = {
    connectionTimeout: CONNECT_TIMEOUT_MS,
    socketTimeout: IDLE_TIMEOUT_MS,
    ...agents,
  };
  // The SDK passes its configuration on to the sources of credentials, and those for STS and SSO read this property.
  // It asks for the role of an instance or a container without the proxy.
  const forCredentials = { clientConfig: { requestHandler } };
  let region =
    process.env['AWS_REGION'] ||
    process.env['AWS_DEFAULT_REGION'] ||
    (await config.region().catch(() => DEFAULT_REGION));
  const s3 = new S3({
    region: () => Promise.resolve(region),
    // Other servers rarely have a DNS name for each bucket.
    forcePathStyle: endpoint !== undefined,
    // Uploads have a Content-MD5 instead, which all servers know. The archive checks what it reads.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    // See s3-retries.ts.
    maxAttempts: 1,
    requestHandler,
    // With the header Expect, HttpProxyAgent garbles a large upload.
    ...(agents.httpAgent !== undefined && { expectContinueHeader: false }),
    ...forCredentials,
  });
  // The SDK's `followRegionRedirects` misses a 400 without a body, as for HEAD, and forgets the region each time.
  s3.middlewareStack.add((next) => (request) => {
    const asked = region;
    return next(request).catch((error: unknown) => {
      const named = regionNamedBy(error as RegionFailure);
      if (named === undefined || named === asked) throw error;
      region = named;
      return next(request);
    });
  });
  return s3;
}

interface RegionFailure {
  readonly $response?: { readonly statusCode: number; readonly headers: Record<string, string> };
}

/** Returns the bucket's region, if the request may have failed because it went to another one. */
function regionNamedBy({ $response }: RegionFailure): string | undefined {
  const isMisdirected = $response !== undefined && [301, 307, 400].includes($response.statusCode);
  return isMisdirected ? $response.headers['x-amz-bucket-region'] || undefined : undefined;
}

/** Without a proxy, the SDK keeps its own agents. */
async function proxyAgents(): Promise<{ httpAgent?: Agent; httpsAgent?: Agent }> {
  if (!Object.keys(process.env).some((name) => /^https?_proxy$/i.test(name))) return {};
  // If this is set when they load, the libraries print the proxy's password.
  delete process.env['DEBUG'];
  const { ProxyAgent } = await import('./proxy-agent.js');
  const agent = new ProxyAgent({ keepAlive: true });
  return { httpAgent: agent, httpsAgent: agent };
}
