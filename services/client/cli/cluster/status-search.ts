/**
 * Asks the endpoints for the status, in the order and at the pace of the library's `Rounds`.
 *
 * The library's link cannot carry the status. It leaves a proxy that has no leader or is silent for a second, and it
 * dials until its timeout. A report must show what such a proxy knows, and must say at once that nothing listens.
 */
import type { Addresses, Introduction } from '#library/session/addresses.js';
import { backoffMs } from '#library/session/retry-policy.js';
import { patienceWithEndpointMs, rotate, Rounds } from '#library/session/rounds.js';
import { SESSION_DEFAULTS } from '#library/session/session-types.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { isSelfReport } from '../doctor/membership.js';

export interface StatusAnswer {
  readonly address: string;
  readonly view: ClusterView;
}

/** Reads the status at one address. The signal says that the answer is not needed any more. */
export type AskStatus = (address: string, signal: AbortSignal) => Promise<ClusterView>;

export interface EndpointSearch {
  /** The first answer of an endpoint, or null when each has failed. */
  readonly answer: Promise<StatusAnswer | null>;
  readonly errors: ReadonlyMap<string, Error>;
  stop(): void;
}

/** Asks `preferred` first, if it is an endpoint. */
export function askEndpoints(
  addresses: Addresses,
  ask: AskStatus,
  preferred: string,
): EndpointSearch {
  const errors = new Map<string, Error>();
  const requests = new Map<number, AbortController>();
  let timer: NodeJS.Timeout | undefined;
  let settle: (answer: StatusAnswer | null) => void;
  const answer = new Promise<StatusAnswer | null>((resolve) => (settle = resolve));

  const dial = async (id: number, address: string): Promise<void> => {
    const request = new AbortController();
    requests.set(id, request);
    try {
      const view = await ask(address, request.signal);
      if (request.signal.aborted) return;
      addresses.learn(address, introductionOf(view));
      // An endpoint may have turned out to be a node behind a proxy.
      if (addresses.endpoints.includes(address)) settle({ address, view });
    } catch (error) {
      if (request.signal.aborted) return;
      errors.set(address, error as Error);
    }
    rounds.release(id, performance.now());
    schedule();
  };
  const ports = {
    dial: (id: number, address: string) => void dial(id, address),
    hangUp: (id: number) => requests.get(id)?.abort(),
  };
  const rounds = new Rounds(
    { ports, seed: 0, ids: { last: 0 } },
    {
      order: () => rotate(addresses.endpoints, Math.max(0, addresses.endpoints.indexOf(preferred))),
      beginsAt: () => -Infinity,
      pauseMs: (count) => backoffMs(SESSION_DEFAULTS, count - 1),
      patienceMs: (silentDials) => patienceWithEndpointMs(addresses, silentDials, false),
    },
  );

  function advance(): void {
    rounds.tick(performance.now());
    rounds.keepOnly(addresses.endpoints, performance.now());
    rounds.advance(performance.now());
    schedule();
  }

  function schedule(): void {
    clearTimeout(timer);
    if (addresses.endpoints.every((each) => errors.has(each))) settle(null);
    else timer = setTimeout(advance, Math.max(0, rounds.dueAt - performance.now()));
  }

  advance();
  const stop = (): void => {
    clearTimeout(timer);
    rounds.stop();
  };
  return { answer, errors, stop };
}

export function introductionOf({
  clusterId,
  servedBy,
  nodes,
  overEtcd,
}: ClusterView): Introduction {
  if (overEtcd === true) return { clusterId, nodeId: 0 };

  // A proxy has the reports of all nodes that it reaches. A node has only its own.
  const reports = nodes.filter(({ state }) => isSelfReport(state));
  const own = reports.length === 1 && reports[0]?.state?.name === servedBy ? reports[0] : undefined;
  const witness = own ?? reports.find(({ state, problem }) => problem === '' && state?.origin);
  return {
    clusterId,
    nodeId: own?.state?.nodeId ?? 0,
    origin: witness?.state?.origin ?? 0,
    nodes: nodes.flatMap(({ address }) => address || []).join(),
  };
}
