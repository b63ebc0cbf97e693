/**
 * Tests the examples of deploy/monitoring/prometheus on live services that listen on external addresses, with and
 * without TLS.
 */
import { readFileSync } from 'node:fs';
import { request as plainRequest } from 'node:http';
import { request as tlsRequest, type RequestOptions } from 'node:https';
import { basename, join } from 'node:path';
import { cluster as certificates } from '#runtime/tls/testing/certificates.js';
import { afterTest, temporaryDirectory, until } from '../fixture.js';
import { startService } from '../service.js';
import { portsOfCluster } from '../temporary.js';

const EXAMPLES = join(import.meta.dirname, '../../../deploy/monitoring/prometheus');
const HTTP_PORT_OFFSET = 20_000;

/** Scrapes as Prometheus would with this example. `folder` has the files that it names. */
function scrape(example: string, folder: string, port: number, path: string): Promise<string> {
  const text = readFileSync(join(EXAMPLES, example), 'utf8');
  const setting = (name: string): string | undefined =>
    new RegExp(`^ *${name}: (.+)$`, 'm').exec(text)?.[1];
  const file = (name: string): Pick<RequestOptions, 'ca'> | undefined => {
    const value = setting(name);
    return value === undefined ? undefined : { ca: readFileSync(join(folder, basename(value))) };
  };
  const tls = {
    ca: file('ca_file')?.ca,
    cert: file('cert_file')?.ca as Buffer | undefined,
    key: file('key_file')?.ca as Buffer | undefined,
  };
  const request = setting('scheme') === 'https' ? tlsRequest : plainRequest;
  return new Promise((resolve, reject) => {
    const asked = request({ host: '127.0.0.1', port, path, agent: false, ...tls }, (response) => {
      let answer = `${response.statusCode} `;
      response.on('data', (piece: Buffer) => (answer += piece.toString()));
      response.on('end', () => {
        resolve(answer);
      });
    });
    asked.on('error', reject);
    asked.end();
  });
}

describe('the example', () => {
  test.each([
    ['scrape.yml', 'plain'],
    ['scrape-tls.yml', 'with certificates'],
  ])('%s reads the metrics of a cluster that is %s', async (example) => {
    const isSecure = example === 'scrape-tls.yml';
    const folder = temporaryDirectory();
    if (isSecure) await certificates(folder);
    const { first: port } = portsOfCluster();
    const place = temporaryDirectory();
    const service = startService('leader', place, {
      NODE_ID: '1',
      NODES: `1=127.0.0.1:${port}`,
      HOST: '0.0.0.0',
      DATA_DIR: join(place, 'data'),
      ...(isSecure ? { TLS_DIR: join(folder, 'nodes/ada') } : { PLAINTEXT: 'all' }),
    });
    afterTest(service.kill);
    const ask = (path: string): Promise<string> =>
      scrape(example, join(folder, 'clients/me'), port + HTTP_PORT_OFFSET, path);
    await until('it is ready', async () => (await ask('/readyz').catch(String)).startsWith('200'));
    expect(await ask('/metrics')).toMatch(/^200 [^]*\netcd_server_is_leader 1\n/);
  });
});
