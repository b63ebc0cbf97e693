/**
 * Many connections from one address. This is a program, so that its work does not delay the timers of a test.
 * It gets a `CrowdPlan` as its argument, and prints one `CrowdResult` at its end.
 */
import { Agent, request, type IncomingMessage } from 'node:http';
import { once } from 'node:events';
import process from 'node:process';

export interface CrowdPlan {
  readonly endpoint: string;
  readonly connections: number;
  /** Methods and paths below /v1/, which the connections use in turn. `{n}` is the number of the connection. */
  readonly lines: readonly string[];
  /** The value of If-None-Match. */
  readonly tag?: string;
  /** A flood repeats its requests until its standard input ends. Otherwise each connection sends one. */
  readonly isFlood?: boolean;
}

/** How often each result has occurred. A result is a status with the length of its body, or an error. */
export type CrowdResult = Record<string, number>;

const CROWD_ADDRESS = '127.0.0.2';
/** The kernel drops new connections while 511 wait for the proxy. */
const CONNECTING_MAX = 100;

const plan = JSON.parse(process.argv[2] ?? '') as CrowdPlan;
const agent = new Agent({ keepAlive: true, maxFreeSockets: Infinity, localAddress: CROWD_ADDRESS });
const counts: CrowdResult = {};
process.stdin.resume();

const numbers = [...Array(plan.connections).keys()];
// An answer shows that the proxy has accepted a connection. Each stays busy until all exist, so that none is reused.
const responses: IncomingMessage[] = [];
for (let at = 0; at < plan.connections; at += CONNECTING_MAX) {
  const batch = numbers.slice(at, at + CONNECTING_MAX);
  responses.push(...(await Promise.all(batch.map(() => open('GET', '')))));
}
await Promise.all(responses.map((response) => response.toArray()));
console.error('connected');
await Promise.all(numbers.map(call));
console.log(JSON.stringify(counts));
process.exit(0);

async function call(number: number): Promise<void> {
  let turn = number;
  do {
    const line = plan.lines[turn++ % plan.lines.length] ?? '';
    const result = await send(line.replace('{n}', String(number))).catch(String);
    counts[result] = (counts[result] ?? 0) + 1;
  } while (plan.isFlood === true && !process.stdin.readableEnded);
}

async function open(method: string, path: string): Promise<IncomingMessage> {
  const headers = plan.tag === undefined ? {} : { 'if-none-match': plan.tag };
  const sent = request(`http://${plan.endpoint}/v1/${path}`, { method, headers, agent });
  sent.on('error', () => undefined).end();
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return response;
}

async function send(line: string): Promise<string> {
  const [method = '', path = ''] = line.split(' ');
  const response = await open(method, path);
  let bytes = 0;
  for await (const chunk of response) bytes += (chunk as Buffer).length;
  return response.statusCode === 200 && method === 'GET'
    ? `200 ${bytes}`
    : String(response.statusCode);
}
