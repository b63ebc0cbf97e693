/** A client of plain HTTP for tests. Unlike `fetch`, it sends each path and header as it is given. */
import { once } from 'node:events';
import type { IncomingHttpHeaders } from 'node:http';
import { connect } from 'node:net';
import { CALL_BYTES } from '#runtime/rpc/limits/port-memory.js';
import { openRequest, type HttpVersion } from '#runtime/rpc/server/testing/http-client.js';
import type { Cluster } from '#tools/cluster/index.js';
import { afterTest, until } from '../fixture.js';
import { pageOf } from '../processes.js';

export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
  readonly text: string;
  /** The ETag with its quotes, and as a number. */
  readonly tag: string;
  readonly revision: number;
  /** The code of an error. */
  readonly code: string | undefined;
}

interface Options {
  readonly body?: string | Buffer;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
  readonly localAddress?: string;
}

/** `line` is the method and the path below /v1/, such as `GET kv/a`. */
export type Http = (line: string, options?: Options) => Promise<Reply>;

export function httpClient(
  endpoint: string,
  usualHeaders: Options['headers'] = {},
  version: HttpVersion = 'HTTP/1.1',
): Http {
  return async (line, { body, headers: given, ...others } = {}) => {
    const [method = '', path] = line.split(' ');
    const length =
      body === undefined || given?.['transfer-encoding']
        ? {}
        : { 'content-length': String(Buffer.byteLength(body)) };
    const headers = { ...length, ...usualHeaders, ...given };
    const head = { method, path: `/v1/${path}`, headers, ...others };
    const request = openRequest(version, `http://${endpoint}`, head);
    request.sent.end(body);
    const response = await request.response;
    const parts: Buffer[] = [];
    await once(
      response.body.on('data', (part: Buffer) => parts.push(part)),
      'end',
    );
    request.sent.destroy();
    const bytes = Buffer.concat(parts);
    const { etag: tag = '', 'relevo-code': code } = response.headers;
    return {
      status: response.status,
      headers: response.headers,
      bytes,
      text: bytes.toString(),
      tag,
      revision: Number(tag.slice(1, -1)),
      code: code?.toString(),
    };
  };
}

export const basic = ({ name, password }: { name: string; password: string }) => ({
  authorization: `Basic ${btoa(`${name}:${password}`)}`,
});

/** Opens a connection for this test. `received` resolves with all text so far, when that matches the pattern. */
export function rawConnection(endpoint: string) {
  const { hostname, port } = new URL(`http://${endpoint}`);
  const socket = connect(Number(port), hostname).on('error', () => undefined);
  afterTest(() => socket.destroy());
  let text = '';
  socket.on('data', (bytes) => (text += bytes.toString('latin1')));
  const received = async (pattern: RegExp): Promise<string> => {
    await until(`the answer matches ${pattern}`, () => pattern.test(text));
    return text;
  };
  return { socket, received };
}

/** Sums the matching lines in the metrics of the first proxy. */
export async function metric({ proxies: [proxy] }: Cluster, line: RegExp): Promise<number> {
  const lines = proxy === undefined ? [] : (await pageOf(proxy, '/metrics')).split('\n');
  return lines.reduce(
    (sum, each) => sum + (line.test(each) ? Number(each.split(' ').at(-1)) : 0),
    0,
  );
}

export const WATCHES = /^etcd_debugging_mvcc_watcher_total/;

/** Resolves when so many requests are open at the proxy, by their memory. Each must have a short head. */
export function untilRequests(cluster: Cluster, count: number, timeoutMs?: number): Promise<void> {
  // The request for the metrics counts too.
  const isReached = async (): Promise<boolean> =>
    (await metric(cluster, /^relevo_client_memory_bytes.*"calls"/)) >= (count + 1) * CALL_BYTES;
  return until(`the proxy has ${count} requests`, isReached, timeoutMs);
}

export function untilWatches(cluster: Cluster, count: number): Promise<void> {
  const isReached = async (): Promise<boolean> => (await metric(cluster, WATCHES)) === count;
  return until(`the proxy has ${count} watches`, isReached);
}
