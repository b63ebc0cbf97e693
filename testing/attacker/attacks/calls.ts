/** Calls of any gRPC method, unary or streaming, with hostile messages, metadata and framing. */
import { constants, type ClientHttp2Session, type OutgoingHttpHeaders } from 'node:http2';
import { deflateSync, gzipSync } from 'node:zlib';
import type { Random } from '#simulator/cluster/random.js';
import type { Attacker } from '../checks/inspector.js';
import { Violation } from '../checks/violation.js';
import { frame, openCall, statusIn } from '../grpc.js';
import { decode, describe, encode, type Message } from '../inputs/message.js';
import type { Method } from '../inputs/schema.js';
import type { Arsenal, Attack, Round } from './round.js';

const BURSTS = 5;
const CALLS_PER_BURST = 20;

/** An attacker must never get the status OK from these. Not all of them change something that the inspector sees. */
const ONLY_ROOT = new RegExp(
  '/(?:Member(?:Add|Remove|Update|Promote)|ChangeMember|ChangeAlarm|MoveLeader|TransferLeadership|Compact|Snapshot|' +
    'SetReadOnly|' +
    'HashKeys|Auth(?:Enable|Disable)|(?:User|Role)(?:Add|Delete|List|Change|Grant|Revoke)\\w*)$|Observer/|Peer/',
);

/** Methods that are chosen more often, because most callers may use them. */
const USUAL = /\.(?:KV|Watch|Lease|Extensions)\//;

const METADATA: Readonly<Record<string, readonly string[]>> = {
  'grpc-timeout': ['1n', '0S', '5m', '99999999H', '-1S', '1', 'S', '1e9S'],
  'grpc-encoding': ['gzip', 'identity', 'snappy', '__proto__'],
  'content-type': ['application/grpc+proto', 'application/grpc-web', 'application/json'],
  ':method': ['GET', 'PUT'],
  ':path': ['/', '//', '/__proto__/constructor', '/v3/kv/range', '/metrics'],
  token: ['', 'root', 'a.99999999999', '0'.repeat(64), 'a'.repeat(9_000), '\xff'],
  authorization: ['root', 'Bearer root', 'Basic cm9vdDpyb290'],
  'relevo-request-id': ['1:1', '0:0', '7:9007199254740993', '1:', 'a'.repeat(9_000)],
  hasleader: ['true', ''],
  'relevo-origin': ['127.0.0.1', '"\\', 'a'.repeat(9_000)],
  'relevo-certificate-bin': ['cm9vdA==', 'cm9vdA', '!', 'cm9vdA==,cm9vdA=='],
};

export const attackCalls: Attack = async (round, attacker, arsenal) => {
  const { random, schema } = arsenal;
  const usual = schema.methods.filter(({ path }) => USUAL.test(path));
  const own = schema.methods.filter(({ path }) => !/^\/(?:etcd|v3)/.test(path));
  const likely = round.port.kind === 'proxy' ? usual : own;
  const connection = await round.connect(attacker);
  for (let burst = 0; burst < BURSTS; burst += 1) {
    for (let left = CALLS_PER_BURST; left > 0; left -= 1) {
      const method = random.pick(random.chance(0.5) ? likely : schema.methods);
      call(round, attacker, arsenal, connection, method);
    }
    await round.settle();
    if (connection.closed || connection.destroyed) return;
  }
};

function call(
  round: Round,
  attacker: Attacker,
  arsenal: Arsenal,
  connection: ClientHttp2Session,
  method: Method,
): void {
  const { random, corpus } = arsenal;
  const sender = round.senderOf(attacker);
  const count = method.requestStream || random.chance(0.03) ? random.below(8) : 1;
  const requests = Array.from({ length: count }, () => corpus.next(sender, method.request));
  const encoding = random.chance(0.15) ? random.pick(['gzip', 'deflate'] as const) : null;
  const body = Buffer.concat(
    requests.map((request) => hostileFrame(random, encode(request, attacker.token), encoding)),
  );
  const metadata = hostileMetadata(random, encoding);
  const ending = random.chance(method.requestStream ? 0.6 : 0.06)
    ? random.pick(['left open', 'left open', 'cancelled', 'cancelled at once'] as const)
    : 'ended';
  const text = (): string =>
    `${requests.map(describe).join(' ')} ${JSON.stringify(metadata).slice(0, 200)} ${ending}`;
  const input = round.sent(attacker, method.path, body, text);
  const login = attacker.token === '' ? {} : { token: attacker.token };
  const request: Message | undefined = requests[0];
  const stream = openCall(
    connection,
    { ':path': method.path, ...login, ...metadata },
    {
      message: (bytes) => {
        round.received(input, bytes);
        const response = decode(method.response, bytes);
        if (response === null) return;
        round.learn(arsenal, response);
        if (request !== undefined) corpus.accepted(sender, request, response);
      },
      headers: (headers) => {
        round.received(input, Buffer.from(JSON.stringify(headers)));
        const status = statusIn(headers);
        if (status === null || request === undefined) return;
        if (status.code !== 0) corpus.refused(sender, request, status.text);
        else if (ONLY_ROOT.test(method.path)) {
          const violation = new Violation('rights', `${method.path} needs no root`);
          round.violations.push({ violation, input });
        }
      },
      closed: () => undefined,
    },
  );
  if (ending === 'ended') stream?.end(body);
  else if (ending === 'left open') stream?.write(body);
  else if (ending === 'cancelled at once') stream?.close(constants.NGHTTP2_CANCEL);
  else stream?.write(body, () => setImmediate(() => stream.close(constants.NGHTTP2_CANCEL)));
}

function hostileMetadata(random: Random, encoding: string | null): OutgoingHttpHeaders {
  const metadata: OutgoingHttpHeaders = encoding === null ? {} : { 'grpc-encoding': encoding };
  while (random.chance(0.2)) {
    const [name, values] = random.pick(Object.entries(METADATA));
    metadata[name] = random.pick(values);
  }
  return metadata;
}

/** A few frames have a wrong flag or length, or half a message. */
export function hostileFrame(
  random: Random,
  message: Buffer,
  encoding: 'gzip' | 'deflate' | null,
): Buffer {
  const compress = encoding === 'gzip' ? gzipSync : deflateSync;
  const [bytes, flag] = encoding === null ? [message, 0] : [compress(message, { level: 1 }), 1];
  if (random.chance(0.98)) return frame(bytes, flag);
  return random.pick([
    frame(bytes, random.pick([0, 1, 2, 255])),
    frame(bytes, flag, random.pick([0, bytes.length + 1, 2 ** 22, 2 ** 32 - 1])),
    frame(bytes.subarray(0, random.below(bytes.length)), flag),
  ]);
}
