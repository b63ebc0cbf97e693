/** The calls Range and RangeStream. The nodes send a long range in parts, so its size is not limited there. */
import { once } from 'node:events';
import type { ServerWritableStream } from '@grpc/grpc-js';
import type { KeyValue } from '../../../proto/generated/etcd/kv.js';
import type {
  KVServer,
  RangeRequest,
  RangeStreamResponse,
} from '../../../proto/generated/etcd/rpc.js';
import { read, type UnaryRequest, type UnaryCalls } from '../unary-calls.js';
import { checkRange } from './checks.js';
import type { ClusterFacts } from './cluster-facts.js';
import { compacted, notSupported, readFailureOf } from './errors.js';
import { isRearranged, rangeOf, ShownPairs } from './ranges.js';

export function rangeCalls(
  calls: UnaryCalls,
  facts: ClusterFacts,
): Pick<KVServer, 'range' | 'rangeStream'> {
  return {
    range: calls.handler(async (request, _ask, call) => {
      checkRange(request);
      const shown = new ShownPairs(request);
      const result = await calls.collect(call, questionOf(request, facts), (pairs, isFirst) => {
        shown.add(pairs, isFirst);
        return shown.bytes;
      });
      const { servedBy, revision, more, count } = result;
      return { header: facts.header(servedBy, revision), ...shown.result(more), count };
    }, readFailureOf),
    rangeStream: (call) => {
      streamRange(call, calls, facts).catch((error: unknown) => {
        call.emit('error', readFailureOf(error));
      });
    },
  };
}

/**
 * A node waits for a revision that it does not have yet, if old data is allowed. Only a linearizable read finds out that
 * no node has it.
 */
function questionOf(request: RangeRequest, facts: ClusterFacts): UnaryRequest {
  const value = rangeOf(request);
  const isKnown = value.revision === 0 || value.revision <= facts.revision;
  return read({ $case: 'range', value }, request.serializable && isKnown);
}

type RangeStream = ServerWritableStream<RangeRequest, RangeStreamResponse>;

async function streamRange(
  call: RangeStream,
  calls: UnaryCalls,
  facts: ClusterFacts,
): Promise<void> {
  const { request } = call;
  checkRange(request);
  if (isRearranged(request)) throw notSupported('RangeStream has no order and no filters');
  // The last part has the header, so each one waits for the next.
  const waiting: KeyValue[][] = [];
  const unary = questionOf(request, facts);
  const result = await calls.readInParts(call, unary, async (kvs, isFirst) => {
    // The range began again at a newer revision, because the old one was compacted.
    if (isFirst && waiting.length > 0) throw compacted();
    waiting.push(kvs);
    if (waiting.length === 1) return;
    await send(call, { rangeResponse: { kvs: waiting.shift() ?? [], more: false, count: 0 } });
  });
  const { servedBy, revision, more, count } = result;
  const header = facts.header(servedBy, revision);
  await send(call, { rangeResponse: { header, kvs: waiting[0] ?? [], more, count } });
  call.end();
}

/** Waits while the client does not read. */
export async function send<Message>(
  call: ServerWritableStream<unknown, Message>,
  message: Message,
): Promise<void> {
  if (call.write(message) || call.cancelled) return;
  await Promise.race([once(call, 'drain'), once(call, 'cancelled')]);
}
