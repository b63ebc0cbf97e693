/** Attacks with too many or endless streams: stalled bodies, unread answers, and abandoned sessions. */
import { status } from '@grpc/grpc-js';
import { setTimeout as pause } from 'node:timers/promises';
import { METHODS } from '../../../core/api/methods.js';
import { emptyRequest, RequestKind, type Request } from '../../../core/session/frames.js';
import { encodeRequest, type EncodedRequest } from '../../../services/client/index.js';
import { toKeyRange } from '../../../services/client/library/requests.js';
import { encodeRequests } from '../../../runtime/rpc/session/codec.js';
import { headers, message } from '../wire/frames.js';
import { endsOf, GREETING, GrpcConnection, type GrpcCall } from '../wire/grpc-connection.js';
import { RawConnection } from '../wire/raw-connection.js';
import { finding, GRPC_FACES, streamPath, type Attack } from './attack.js';
import { ReplyCount } from './reply-count.js';

// As numbers, because that is what arrives.
const OK: number = status.OK;
const DEADLINE_EXCEEDED: number = status.DEADLINE_EXCEEDED;
const RESOURCE_EXHAUSTED: number = status.RESOURCE_EXHAUSTED;

/** The prefix of a large range. Its keys are written before the attacks begin. */
export const LARGE_PREFIX = 'large/';
/** The prefix of a range that fits into no message. */
export const HUGE_PREFIX = 'huge/';
export const HUGE_MIB = 40;
/** The server's limit of 5 s for a greeting. */
const STALLED_MS_MAX = 9_000;
/** The server closes a reader that reads nothing for 15 s after its last answer is ready. */
const UNREAD_MS_MAX = 35_000;
/** Unread bytes that almost fill the flow-control window. The rest waits in the server. */
const FILLED_BYTES = 60_000;
const STREAMS = 1_000;
/** More calls than the memory of the proxy's port has room for. */
const OPEN_CALLS = 30_000;
const PEER_STREAMS_MAX = 4;
const REFUSED_STREAM = 7;
const BODIES = 300;
const BODY_BYTES = 1024 * 1024;
/** One connection gets less than a tenth of the memory for clients, which is 120 MiB at the proxy. */
const BODIES_READ_MAX = 12;
/** What stalled readers may leave unread at a proxy. Each of these streams holds at least 1 MiB. */
const STALLED_MIB_MAX = 64;
const READERS = 4;
const RANGES = 8;
/** For each reader. Together they are more than stalled readers may leave unread. */
const UNARY_RANGES = 20;
/** For each reader. */
const FLOOD_RANGES = 8;
const SESSIONS = 3_000;
const SESSIONS_AT_A_TIME = 10;

const endless: Attack = {
  name: 'endless-streams',
  against: GRPC_FACES,
  async play(target, face) {
    const path = streamPath(face);
    // Raw frames, because a library would respect the server's limit.
    const raw = new RawConnection(target).greet();
    for (let at = 0; at < STREAMS; at += 1) raw.send(headers(1 + 2 * at, path));
    const polite = new GrpcConnection(target);
    const [end] = await endsOf([polite.call(path)], STALLED_MS_MAX);
    // The server closes an answered stream within a second.
    await pause(2_000);
    const { frames } = raw;
    const refused = frames.filter(
      ({ payload }) => payload.readUInt32BE(0) === REFUSED_STREAM,
    ).length;
    raw.reset();
    polite.destroy();
    return finding(`${STREAMS} streams, ${STREAMS - refused} let in`, end?.details, {
      [`${STREAMS - refused} streams were let in, over ${PEER_STREAMS_MAX}`]:
        face === 'peer' && STREAMS - refused > PEER_STREAMS_MAX,
      [`${STREAMS - frames.length} streams stay`]: frames.length < STREAMS,
      'no stream got a reason': end?.code !== DEADLINE_EXCEEDED,
    });
  },
};

const openCalls: Attack = {
  name: 'open-calls',
  against: ['proxy'],
  // All of them end in one turn of the event loop.
  p99MsFloor: 1_000,
  async play(target) {
    const raw = new RawConnection(target).greet();
    const ids = Array.from({ length: OPEN_CALLS }, (_, at) => 1 + 2 * at);
    raw.send(Buffer.concat(ids.map((id) => headers(id, METHODS.Watch.path))));
    await Promise.race([raw.closed, pause(UNREAD_MS_MAX, undefined, { ref: false })]);
    const { isClosed, goAway } = raw;
    raw.reset();
    return finding(`${OPEN_CALLS} watch streams`, goAway?.text, {
      'the connection stays': !isClosed,
      'it got no reason': goAway?.text.includes('memory for its clients') !== true,
    });
  },
};

const stalledBodies: Attack = {
  name: 'stalled-bodies',
  against: ['proxy', 'node'],
  async play(target, face) {
    const connection = new GrpcConnection(target);
    const path = face === 'proxy' ? METHODS.Put.path : '/relevo.v1.Admin/Cluster';
    const body = message(Buffer.alloc(BODY_BYTES - 1), BODY_BYTES);
    let read = 0;
    for (let count = 0; count < BODIES; count += 1)
      connection.call(path).stream.write(body, (error) => (read += error ? 0 : 1));
    await pause(STALLED_MS_MAX);
    const found = finding(`${BODIES} bodies without their last byte, ${read} read`, '', {
      'no body was read': read === 0,
      [`${read} bodies were read, over ${BODIES_READ_MAX}`]: read > BODIES_READ_MAX,
    });
    connection.destroy();
    return found;
  },
};

const unread: Attack = {
  name: 'never-reads',
  against: ['proxy', 'node'],
  async play(target, face) {
    const connections = Array.from({ length: READERS }, () => new GrpcConnection(target));
    const calls = connections.map((connection) => {
      const call = connection.call(streamPath(face), { reads: false });
      call.stream.write(GREETING);
      encodeRequests(largeRanges(RANGES), (bytes) => call.stream.write(message(bytes)));
      return call;
    });
    const unary = face === 'proxy' ? connections.flatMap((one) => unaryRanges(one)) : [];
    const all = [...calls, ...unary];
    const end = performance.now() + UNREAD_MS_MAX;
    // The others got a short answer, which does not count as a stalled reader.
    const stays = (): number =>
      all.filter(({ stream }) => !stream.destroyed && stream.readableLength > FILLED_BYTES).length;
    // A proxy lets paused clients keep what it has room for.
    const allowed = face === 'proxy' ? STALLED_MIB_MAX : 0;
    while (stays() <= allowed && performance.now() < end) await pause(100);
    while (stays() > allowed && performance.now() < end) await pause(100);
    const open = stays();
    const codes = [...new Set(all.map(({ stream }) => stream.rstCode))].join(', ');
    for (const connection of connections) connection.destroy();
    return finding(
      `${READERS} sessions of ${RANGES} ranges of 1 MiB, ${unary.length} unary ranges`,
      `RST_STREAM ${codes}`,
      {
        [`${open} streams that nobody reads stay`]: open > allowed,
        'no stream was ended for it': !codes.includes('11'),
      },
    );
  },
};

const rangeOf = (prefix: string): EncodedRequest => encodeRequest('Range', toKeyRange({ prefix }));

function largeRanges(count: number): readonly Request[] {
  const range = rangeOf(LARGE_PREFIX);
  return Array.from({ length: count }, (_, id) => ({
    ...emptyRequest(id + 1, range.kind),
    ...range,
  }));
}

function unaryRanges(connection: GrpcConnection): readonly GrpcCall[] {
  const body = message(Buffer.from(rangeOf(LARGE_PREFIX).payload));
  return Array.from({ length: UNARY_RANGES }, () => {
    // On a slow host, REQUEST_TIMEOUT would end so many that the proxy has room for the others.
    const call = connection.call(METHODS.Range.path, { reads: false, timeout: '1M' });
    call.stream.end(body);
    return call;
  });
}

const abandoned: Attack = {
  name: 'abandoned-sessions',
  against: ['proxy', 'node'],
  async play(target) {
    let opened = 0;
    for (let at = 0; at < SESSIONS; at += SESSIONS_AT_A_TIME) {
      const connection = new GrpcConnection(target);
      const { stream } = connection.call('/relevo.v1.Session/Connect', { reads: false });
      const replies = new ReplyCount(stream);
      stream.write(GREETING);
      const requests = Array.from({ length: SESSIONS_AT_A_TIME }, (_, id) =>
        emptyRequest(id + 1, RequestKind.openSession),
      );
      encodeRequests(requests, (bytes) => stream.write(message(bytes)));
      await replies.until(SESSIONS_AT_A_TIME, STALLED_MS_MAX);
      opened += replies.byCode.get('ok') ?? 0;
      connection.destroy();
      await pause(5);
    }
    return finding(`${opened} sessions opened and left behind`, '', {
      'no session was opened': opened === 0,
    });
  },
};

/** Many ranges at once that are longer than a proxy holds for one address, from callers that expect a single response. */
const unaryFlood: Attack = {
  name: 'unary-ranges',
  against: ['proxy'],
  // The ranges wait for memory. Each must be answered or refused, and the proxy must not grow with their number.
  p99MsFloor: 500,
  async play(target) {
    const connections = Array.from({ length: READERS }, () => new GrpcConnection(target));
    const calls = connections.flatMap((connection) =>
      Array.from({ length: FLOOD_RANGES }, () => {
        const call = connection.call(METHODS.Range.path);
        call.stream.end(message(Buffer.from(rangeOf(HUGE_PREFIX).payload)));
        return call;
      }),
    );
    const ends = await endsOf(calls, UNREAD_MS_MAX);
    for (const connection of connections) connection.destroy();
    const wrong = ends.find(({ code }) => code !== OK && code !== RESOURCE_EXHAUSTED);
    return finding(`${calls.length} unary ranges of ${HUGE_MIB} MiB at once`, ends[0]?.details, {
      [`a range ended with ${wrong?.code} ${wrong?.details}`]: wrong !== undefined,
    });
  },
};

export const STREAM_ATTACKS: readonly Attack[] = [
  endless,
  openCalls,
  stalledBodies,
  unread,
  unaryFlood,
  abandoned,
];
