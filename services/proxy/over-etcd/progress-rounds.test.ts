import { EventEmitter } from 'node:events';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import { NO_BYTES, type Reply } from '../../../core/call/frames.js';
import { WatchRequest, WatchResponse } from '../../../proto/generated/etcd/passing.js';
import { WatchCreateRequest } from '../../../proto/generated/etcd/rpc.js';
import { callIn } from './call.js';
import { hasOrderedProgress, MemberWatch } from './member-watch.js';
import { ProgressRounds } from './progress-rounds.js';

/** etcd's end of a watch that was created at revision 10. */
class EtcdStream extends EventEmitter {
  readonly watch: MemberWatch;
  progressRequests = 0;
  /** The revision from which another member would continue. */
  next = 0;
  /** The codes of the results that the router got. */
  readonly results: string[] = [];

  constructor(version: string) {
    super();
    const call = { method: 'Watch/Watch', token: '', message: NO_BYTES };
    const stream = this as unknown as ClientDuplexStream<Uint8Array, Uint8Array>;
    const reply = ({ position, more, code }: Reply): void => {
      if (!more) this.results.push(code);
      this.next = WatchCreateRequest.decode(
        callIn({ payload: position })?.message ?? NO_BYTES,
      ).startRevision;
    };
    const options = { newest: 0, isOrdered: hasOrderedProgress(version) };
    this.watch = new MemberWatch(1, call, 0, stream, reply, options);
    this.respond(10, { created: true });
  }

  write(message: Uint8Array): void {
    if (WatchRequest.decode(message).requestUnion?.$case === 'progressRequest') {
      this.progressRequests += 1;
    }
  }

  cancel(): void {
    this.emit('error', new Error('cancelled'));
  }

  respond(revision: number, fields: Partial<WatchResponse>): void {
    const header = { clusterId: '1', memberId: '1', raftTerm: 1, revision };
    const response = { ...WatchResponse.decode(NO_BYTES), header, ...fields };
    this.emit('data', WatchResponse.encode(response).finish());
  }
}

const roundsOf = (...streams: EtcdStream[]): ProgressRounds =>
  new ProgressRounds(new Map(streams.map(({ watch }, id) => [id, watch])));

test.each(['3.4.31', '3.5.13', '3.6.0', '3.7.4'])(
  'the answer of etcd %s moves an idle watch',
  (version) => {
    const stream = new EtcdStream(version);
    roundsOf(stream).step(20, 0);
    expect(stream).toMatchObject({ progressRequests: 1, next: 11 });
    stream.respond(20, { watchId: -1 });
    expect(stream.next).toBe(21);
  },
);

test.each(['3.4.23', '3.4.30', '3.5.7', '3.5.12', ''])(
  'the answer of etcd "%s" is not trusted',
  (version) => {
    const stream = new EtcdStream(version);
    roundsOf(stream).step(20, 0);
    stream.respond(20, { watchId: -1 });
    expect(stream).toMatchObject({ progressRequests: 0, next: 11 });
  },
);

test('an idle cluster gets no requests', () => {
  const stream = new EtcdStream('3.7.4');
  roundsOf(stream).step(10, 0);
  expect(stream.progressRequests).toBe(0);
});

test('many watches take turns, once in each round', () => {
  const streams = Array.from({ length: 50 }, () => new EtcdStream('3.7.4'));
  const rounds = roundsOf(...streams);
  const totals = [0, 150, 300, 450, 2_000, 2_150, 2_300].map((nowMs) => {
    rounds.step(20, nowMs);
    return streams.reduce((sum, stream) => sum + stream.progressRequests, 0);
  });
  expect(totals).toEqual([20, 40, 50, 50, 70, 90, 100]);
  expect(streams.every(({ progressRequests }) => progressRequests === 2)).toBe(true);
});

test('a cancelled watch has one result, so that the router forgets it', () => {
  const stream = new EtcdStream('3.7.4');
  stream.watch.cancel();
  expect(stream.results).toEqual(['cancelled']);
});
