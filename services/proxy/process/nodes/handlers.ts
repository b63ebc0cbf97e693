/**
 * Collects the handlers for the methods that the proxy answers itself in front of Relevo's nodes, mostly by combining
 * other requests. The compiler demands a handler for each method with the route `proxy` (core/api/methods.ts).
 */
import { METHODS, type ProxyMethodName } from '#core/api/methods.js';
import { decode, encode, type Int64 } from '#core/protobuf/index.js';
import {
  ListLeasesRequest,
  ListLeasesResponse,
  RangeStreamResponse,
  type LeaseDescription,
} from '#proto/generated/messages.js';
import { NO_BYTES, RequestKind } from '#core/envelope/frames.js';
import { RelevoError } from '#library/index.js';
import { withDecoding } from '../api/dispatch.js';
import { apiError } from '../api/errors.js';
import type { Handlers, ServerStreamHandler, UnaryHandler } from '../api/handler.js';
import type { ReserveMemory } from '../api/unread-responses.js';
import { checkRangeStream, splitPairs } from '../api/range-stream.js';
import type { ProxyContext } from '../backend.js';
import type { MachineMethodName } from '../../api/index.js';
import type { NodeCluster } from './cluster.js';
import { createMaintenanceHandlers } from './maintenance.js';
import { createMemberHandlers } from './members.js';
import { createSnapshotHandler } from './snapshot.js';

/** The estimated memory of one lease in a list that is not encoded yet. */
const LISTED_LEASE_BYTES = 80;
const OPEN_SESSION = { kind: RequestKind.openSession, method: 0, payload: NO_BYTES };

/** `sessionTimeoutMs` returns the time after which an idle session expires. */
export function createNodeHandlers(
  cluster: NodeCluster,
  proxy: ProxyContext,
  sessionTimeoutMs: () => number,
): Handlers<Exclude<ProxyMethodName, MachineMethodName> | 'Snapshot'> {
  const { unread } = proxy.upstream;
  const streamRange = createRangeStreamHandler(cluster);
  return {
    ...createMemberHandlers(cluster, proxy),
    ...createMaintenanceHandlers(cluster, proxy),
    RangeStream: (request, call, responses) =>
      unread.download(call, () => streamRange(request, call, responses)),
    Snapshot: createSnapshotHandler(proxy.upstream),
    LeaseLeases: (request, call) =>
      unread.read(call, (reserve) => createLeaseListHandler(cluster, reserve)(request, call)),
    OpenSession: withDecoding(METHODS.OpenSession, async (_request, call) => ({
      session: (await proxy.upstream.send(OPEN_SESSION, call).catch(failAsNotDone)).session,
      header: cluster.facts.ownHeader(),
      timeoutMs: sessionTimeoutMs(),
    })),
  };
}

/** A session whose id nobody knows simply expires, so an unknown outcome counts as "not done". */
function failAsNotDone(error: unknown): never {
  if (!(error instanceof RelevoError) || error.outcome !== 'unknown') throw error;
  throw new RelevoError(error.code, 'not-done', `${error.reason}; nothing happened: try again`);
}

/** Streams the parts of a range as they arrive. As in etcd, only the last message has a header, `more` and `count`. */
function createRangeStreamHandler(cluster: NodeCluster): ServerStreamHandler {
  return async (request, call, responses) => {
    checkRangeStream(request);
    let hasSentPairs = false;
    const lastPart = await cluster.readInParts(request, call, (pairs, isFirst) => {
      // A second "first" part means that a compaction has restarted the read. Pairs already sent can't be taken back.
      if (isFirst && hasSentPairs) throw apiError('revision-compacted');
      if (pairs.length === 0) return null;
      hasSentPairs = true;
      responses.write(encode(RangeStreamResponse, { rangeResponse: pairs }));
      return responses.drained();
    });
    for (const rangeResponse of splitPairs(lastPart)) {
      responses.write(encode(RangeStreamResponse, { rangeResponse }));
    }
    await responses.drained();
  };
}

/** etcd lists all leases in one response. A node lists them in pages, so this collects the pages. */
function createLeaseListHandler(cluster: NodeCluster, reserve: ReserveMemory): UnaryHandler {
  return withDecoding(METHODS.LeaseLeases, async (_request, call) => {
    const allLeases: { ID: Int64 }[] = [];
    let after: LeaseDescription | undefined;
    for (;;) {
      const request = encode(ListLeasesRequest, { after });
      const page = await cluster.send(METHODS.ListLeases, request, call);
      const { header, leases, more } = decode(ListLeasesResponse, page);
      for (const { lease } of leases) allLeases.push({ ID: lease });
      reserve(allLeases.length * LISTED_LEASE_BYTES, !more);
      if (!more) return { header, leases: allLeases };
      after = leases.at(-1);
    }
  });
}
