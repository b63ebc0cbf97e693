/** Raw HTTP/1.1: the JSON gateway, the dashboard, health and metrics, and ports that expect another protocol. */
import { ALL_METHODS } from '#core/api/methods.js';
import type { Attacker } from '../checks/inspector.js';
import { openSocket } from '../grpc.js';
import { httpBytes, jsonOf, mutateHttp, type HttpRequest } from '../inputs/http.js';
import { quote } from '../inputs/message.js';
import { firstOf, type Arsenal, type Attack, type Round } from './round.js';

const CONNECTIONS = 8;
const RESPONSE_MS_MAX = 500;
const SHOWN_BYTES_MAX = 400;
/** A secret may begin in one piece of a response and end in the next. */
const OVERLAP_BYTES = 256;

const POST_PAGES = ['/api/action', '/api/traffic/0'];
const PAGES = [
  '/',
  '/livez',
  '/readyz',
  '/healthz',
  '/health',
  '/version',
  '/metrics',
  '/api/about',
  '/api/state?after=0.0.0',
  '/api/state',
  '/api/past',
  ...POST_PAGES,
  '/api/keys?prefix=secret/',
  '/api/keys?prefix=secret/&node=6787',
  '/api/v3/kv/range',
  '/api/v3/kv/txn',
  '/api/v3/watch',
  '/api/files/6787',
  '/api/files/6787/vote.json',
  '/../tls/proxies/proxy/server.key',
];
const ACT = '{"type":"set","key":"secret/a","value":"1"}';

export const attackHttp: Attack = async (round, attacker, arsenal) => {
  await Promise.all(Array.from({ length: CONNECTIONS }, () => converse(round, attacker, arsenal)));
};

/** Sends some requests on one connection, without waiting for the responses. */
async function converse(round: Round, attacker: Attacker, arsenal: Arsenal): Promise<void> {
  const { random } = arsenal;
  const { kind, number } = round.port;
  const hasTls = random.chance(kind.endsWith('http') ? 0.02 : 0.95);
  const origin = { address: attacker.origin.address, tls: hasTls ? attacker.origin.tls : null };
  const inputs = Array.from({ length: random.pick([1, 2, 4, 6]) }, () => {
    const isCall = random.chance(kind === 'proxy' ? 0.9 : 0.1);
    let request = isCall ? gatewayCall(round, attacker, arsenal) : visit(attacker, arsenal);
    while (random.chance(0.5)) request = mutateHttp(random, request);
    const bytes = httpBytes(random, request);
    return round.sent(attacker, 'HTTP', bytes, () => quote(bytes, SHOWN_BYTES_MAX));
  });
  const leaves = random.chance(0.1);
  const socket = round.keep(openSocket(number, origin, 'http/1.1'));
  let tail: Buffer = Buffer.alloc(0);
  let responses = 0;
  socket.on('data', (data: Buffer) => {
    responses += data.toString('latin1').match(/HTTP\/1\.1 [2-5]/g)?.length ?? 0;
    const answered = inputs.slice(0, Math.max(1, responses));
    for (const input of answered) input.isAnswered = true;
    const bytes = Buffer.concat([tail, data]);
    const last = answered.at(-1);
    if (last !== undefined) round.received(last, bytes);
    tail = bytes.subarray(-OVERLAP_BYTES);
  });
  await firstOf(socket, hasTls ? 'secureConnect' : 'connect');
  socket.write(Buffer.concat(inputs.map(({ bytes }) => bytes)), () => {
    if (leaves) socket.destroy();
  });
  // Some requests rightly get no response.
  for (let seen = -1; seen < responses && responses < inputs.length && !socket.destroyed;) {
    seen = responses;
    await firstOf(socket, 'data', RESPONSE_MS_MAX);
  }
}

function gatewayCall(
  round: Round,
  attacker: Attacker,
  { random, schema, corpus }: Arsenal,
): HttpRequest {
  const all = ALL_METHODS.filter(({ http }) => http !== undefined);
  const streams = all.filter(({ requestStream }) => requestStream);
  const keys = all.filter(({ path }) => path.includes('.KV/'));
  const method = random.pick(random.pick([streams, keys, keys, all, all]));
  const path = random.pick(method.http ?? []);
  const { request, requestStream } = schema.method(method.path.replace(/.*\./, ''));
  const objects = Array.from({ length: requestStream ? random.integer(1, 4) : 1 }, () =>
    jsonOf(random, corpus.next(round.senderOf(attacker), request), attacker.token),
  );
  const body = objects.join('\n');
  return { method: 'POST', target: `/v3/${path}`, headers: headersOf(attacker), body };
}

function visit(attacker: Attacker, { random }: Arsenal): HttpRequest {
  const target = random.pick(PAGES);
  const [method, body] = POST_PAGES.includes(target) ? ['POST', ACT] : ['GET', ''];
  return { method, target, headers: headersOf(attacker), body };
}

function headersOf({ token }: Attacker): string[] {
  const login = token === '' ? [] : [`Authorization: ${token}`];
  return ['Host: localhost', 'Content-Type: application/json', ...login];
}
