/**
 * Runs the library's `PeerSearch` for one read of the status. The service `Admin` is not on the library's stream. So
 * here a dial asks for the status, and the answer counts as the greeting and as the pong.
 *
 * A report differs from a call in two ways. Any answer of an endpoint will do, also without a leader. And a node's
 * answer waits for a silent proxy, because the report would call that proxy dead.
 */
import { randomInt } from 'node:crypto';
import { emptyReply, Outcome, type Welcome } from '#core/envelope/frames.js';
import type { Addresses } from '#library/session/addresses.js';
import { PeerSearch, type LinkState } from '#library/session/peer-search.js';
import { Health } from '#library/session/retry-policy.js';
import { PING_ID, SESSION_DEFAULTS, type LinkEvent } from '#library/session/session-types.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { isSelfReport } from '../doctor/membership.js';
import { describeSilence, NoAnswer, StatusUnavailable } from './status-client.js';

const PROXY_WAIT_MS = 3_000;
/** A shorter timeout does not show that a proxy is gone. */
const SILENCE_MS_MIN = 1_000;

/** A node that has answered counts as a link that serves. So the search goes on only among the endpoints. */
const ANSWERED: LinkState = {
  health: Health.serves,
  isTransferring: false,
  mayUseNodes: true,
  isBoundToPeer: () => false,
  excuseSlowness: () => undefined,
};

export interface StatusAnswer {
  readonly address: string;
  readonly view: ClusterView;
  /** Why no proxy answers. It is present if a node has answered instead. */
  readonly proxyProblem?: string;
}

/** Reads the status at one address. The signal says that the answer is not needed any more. */
export type AskStatus = (address: string, signal: AbortSignal) => Promise<ClusterView>;

/** Asks `preferred` first. Rejects with the error of the endpoints if no node answers either. */
export function searchStatus(
  addresses: Addresses,
  ask: AskStatus,
  timeoutMs: number,
  preferred: string | null,
): Promise<StatusAnswer> {
  let settle: (result: StatusAnswer | Error) => void;
  const waitEndsAt = performance.now() + PROXY_WAIT_MS;
  const requests = new Map<number, AbortController>();
  const views = new Map<string, ClusterView>();
  const errors = new Map<string, Error>();
  let timer: NodeJS.Timeout | undefined;
  let isOver = false;

  const dial = (id: number, address: string): void => {
    const request = new AbortController();
    requests.set(id, request);
    const onView = (view: ClusterView): void => {
      const welcome = welcomeOf(view);
      views.set(address, view);
      const problem = addresses.nodes.includes(address) && addresses.checkNode(address, welcome);
      if (typeof problem === 'string') errors.set(address, new NoAnswer(problem));
      report(id, { type: 'connected', welcome });
    };
    ask(address, request.signal).then(onView, (error: unknown) => {
      if (request.signal.aborted) return;
      errors.set(address, error as Error);
      report(id, { type: 'lost', reason: '', rejected: !isOutage(error, timeoutMs) });
    });
  };
  const pong: LinkEvent = { type: 'replies', replies: [emptyReply(PING_ID, Outcome.ok)] };
  const search = new PeerSearch(
    { ...SESSION_DEFAULTS, seed: randomInt(2 ** 32) },
    addresses,
    {
      dial,
      hangUp: (id) => requests.get(id)?.abort(),
      send: (id) => queueMicrotask(() => report(id, pong)),
    },
    ANSWERED,
  );

  function report(id: number, event: LinkEvent): void {
    search.handle(id, event, performance.now());
    advance();
  }

  function advance(): void {
    if (isOver) return;
    clearTimeout(timer);
    const now = performance.now();
    if (search.found !== null) search.change(search.found);
    const result = conclude(now);
    if (result !== null) {
      isOver = true;
      search.stop();
      settle(result);
      return;
    }

    search.advance(now);
    const dueAt = Math.min(search.dueAt, now < waitEndsAt ? waitEndsAt : now + PROXY_WAIT_MS);
    timer = setTimeout(
      () => {
        search.tick(performance.now());
        advance();
      },
      Math.max(0, dueAt - now),
    );
  }

  /** Returns null while the search must go on. */
  function conclude(now: number): StatusAnswer | Error | null {
    const { endpoints, nodes } = addresses;
    const failures = endpoints.flatMap((each) => errors.get(each) ?? []);
    const haveAllFailed = failures.length === endpoints.length;
    const isRejected = failures.some((error) => !isOutage(error, timeoutMs));

    const address = endpoints.find((each) => views.has(each)) ?? search.link?.address ?? '';
    const view = views.get(address);
    if (view !== undefined && endpoints.includes(address)) return { address, view };
    if (view !== undefined && !isRejected && (haveAllFailed || now >= waitEndsAt)) {
      const problems = endpoints.map((each) => errors.get(each)?.message ?? describeSilence(each));
      return { address, view, proxyProblem: problems.join('; ') };
    }
    const isHopeless = haveAllFailed && (isRejected || nodes.every((each) => errors.has(each)));
    return isHopeless ? combine(failures) : null;
  }

  return new Promise((resolve, reject) => {
    settle = (result) => (result instanceof Error ? reject(result) : resolve(result));
    search.start(preferred);
    advance();
  });
}

/** The greeting that the process would send to the library, as far as the search reads it. */
export function welcomeOf({ clusterId, servedBy, nodes, overEtcd }: ClusterView): Welcome {
  const limits = { protocol: 0, release: '', requestsMax: 0, bytesMax: 0, sessionTimeoutMs: 0 };
  const common = { ...limits, clusterId, name: servedBy };
  if (overEtcd === true) return { ...common, nodeId: 0 };

  // A proxy has the reports of all nodes that it reaches. A node has only its own.
  const reports = nodes.filter(({ state }) => isSelfReport(state));
  const own = reports.length === 1 && reports[0]?.state?.name === servedBy ? reports[0] : undefined;
  const witness = own ?? reports.find(({ state, problem }) => problem === '' && state?.origin);
  return {
    ...common,
    nodeId: own?.state?.nodeId ?? 0,
    origin: witness?.state?.origin ?? 0,
    nodes: nodes.flatMap(({ address }) => address || []).join(),
  };
}

function isOutage(error: unknown, timeoutMs: number): boolean {
  return error instanceof NoAnswer && (!error.isSilent || timeoutMs >= SILENCE_MS_MIN);
}

/** A wrong address or certificate says more than an outage. */
function combine(errors: readonly Error[]): Error {
  const mistake = errors.find(
    (error) => errors.length === 1 || !(error instanceof StatusUnavailable),
  );
  if (mistake !== undefined) return mistake;
  const Failure = errors.every((error) => error instanceof NoAnswer) ? NoAnswer : StatusUnavailable;
  const text = errors.map(({ message }) => message).join('; ');
  return new Failure(text, { cause: errors.at(-1)?.cause });
}
