/** etcdserverpb.Lease. */
import type { ServerDuplexStream } from '@grpc/grpc-js';
import { DEFAULT_CALL, RelevoError } from '../../client/index.js';
import type {
  LeaseGrantRequest,
  LeaseServer,
  LeaseStatus,
} from '../../../proto/generated/etcd/rpc.js';
import type {
  LeaseGrantRequest as OurGrant,
  LeaseInfo,
} from '../../../proto/generated/relevo/v1/kv.js';
import { callerOf } from '../../../runtime/rpc/login.js';
import { query, write, type Ask, type UnaryCalls } from '../unary-calls.js';
import type { ClusterFacts } from './cluster-facts.js';
import { failureOf, invalidLease, leaseTooLong, noSuchLease } from './errors.js';

/** In seconds, as in etcd. */
const TTL_MAX = 9_000_000_000;
/** How many leases of one stream are kept alive at the same time. */
const AT_ONCE_MAX = 64;

export function leaseService(calls: UnaryCalls, facts: ClusterFacts): LeaseServer {
  return {
    leaseGrant: calls.handler(async (request, ask) => {
      const result = await ask(
        write({ $case: 'leaseGrant', value: grantOf(request) }),
        'leaseGrant',
      );
      const { servedBy, revision, lease: ID, ttl: TTL } = result;
      return { header: facts.header(servedBy, revision), ID, TTL, error: '' };
    }, failureOf),
    leaseRevoke: calls.handler(async ({ ID: lease }, ask) => {
      if (lease < 0) throw noSuchLease();
      const value = { lease };
      const result = await ask(write({ $case: 'leaseRevoke', value }), 'leaseRevoke');
      return { header: facts.header(result.servedBy, result.revision) };
    }, failureOf),
    leaseKeepAlive: (call) => {
      answerEach(call, async ({ ID }, signal) => {
        const unary = query({ $case: 'leaseKeepAlive', value: { lease: ID } });
        const settings = { ...DEFAULT_CALL, caller: callerOf(call), signal };
        // Without a lease, etcd answers with the time 0.
        const found =
          ID < 0 ? null : await calls.ask(unary, 'leaseKeepAlive', settings).catch(nullIfEnded);
        return { header: facts.ownHeader(), ID, TTL: found?.ttl ?? 0 };
      });
    },
    leaseTimeToLive: calls.handler(async ({ ID, keys }, ask) => {
      const asked = ID < 0 ? null : query({ $case: 'leaseTimeToLive', value: { lease: ID, keys } });
      const found = asked && (await ask(asked, 'leaseTimeToLive').catch(nullIfEnded));
      const header = facts.ownHeader();
      if (found === null) return { header, ID, TTL: -1, grantedTTL: 0, keys: [] };
      return { header, ID, TTL: found.ttl, grantedTTL: found.grantedTtl, keys: found.keys };
    }, failureOf),
    leaseLeases: calls.handler(async (_request, ask) => {
      const leases = await allLeases(ask);
      return { header: facts.ownHeader(), leases };
    }, failureOf),
  };
}

function grantOf({ ID: lease, TTL }: LeaseGrantRequest): OurGrant {
  if (TTL > TTL_MAX) throw leaseTooLong();
  if (lease < 0) throw invalidLease(lease);
  // The leader raises a time that is too short, as etcd does.
  return { lease, ttl: Math.max(1, TTL) };
}

async function allLeases(ask: Ask): Promise<LeaseStatus[]> {
  const all: LeaseStatus[] = [];
  let after: LeaseInfo | undefined;
  for (;;) {
    const unary = query({ $case: 'leaseList', value: { after } });
    const { leases, more } = await ask(unary, 'leaseList');
    for (const { lease: ID } of leases) all.push({ ID });
    after = leases.at(-1);
    if (!more) return all;
  }
}

function nullIfEnded(error: unknown): null {
  if (error instanceof RelevoError && error.code === 'lease-not-found') return null;
  throw error;
}

/** Answers each request of the stream. While there is no leader, the requests wait, as all others do. */
export function answerEach<Request, Response>(
  call: ServerDuplexStream<Request, Response>,
  answer: (request: Request, signal: AbortSignal) => Promise<Response>,
  toFailure = failureOf,
): void {
  const cancelled = new AbortController();
  let waiting = 0;
  let hasEnded = false;
  const reply = async (request: Request): Promise<void> => {
    const response = await answer(request, cancelled.signal);
    if (!cancelled.signal.aborted) call.write(response);
  };
  const answered = (): void => {
    waiting -= 1;
    if (hasEnded && waiting === 0) call.end();
    else if (!call.writableNeedDrain) call.resume();
  };
  call.on('data', (request: Request) => {
    waiting += 1;
    if (waiting === AT_ONCE_MAX || call.writableNeedDrain) call.pause();
    reply(request).then(answered, (error: unknown) => {
      if (cancelled.signal.aborted) return;
      cancelled.abort();
      call.emit('error', toFailure(error));
    });
  });
  call.on('drain', () => call.resume());
  call.on('end', () => {
    hasEnded = true;
    if (waiting === 0) call.end();
  });
  call.on('cancelled', () => cancelled.abort());
}
