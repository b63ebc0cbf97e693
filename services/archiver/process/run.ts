/** The archiver as a process: its clocks, its stop, its log, and its reports to the proxies. */
import { setMaxListeners } from 'node:events';
import { mkdir } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { ArchiveClient } from '#proto/generated/relevo/v1/admin.js';
import type { ClientConfig } from '#runtime/config/index.js';
import { DIRECTORY_MODE } from '#runtime/config/host/file-modes.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { clientTlsOptions } from '#runtime/rpc/transport/client-tls.js';
import { openClient } from '#runtime/rpc/transport/open-client.js';
import { warnDaily, type TlsIdentity } from '#runtime/tls/index.js';
import { loadIdentity } from '#library/tls.js';
import { Archiver, SIZES, type Outcome } from '../archiver.js';
import { dispatch, type Host, type Report } from '../ports.js';
import { openTarget } from './store/index.js';
import { ClusterPort, type Connection } from './cluster-port.js';
import { createSha256, drive } from './driver.js';
import { createStorePort, ScratchFile } from './store-port.js';

const REPORT_TIMEOUT_MS = 5_000;
const DAY_MS = 86_400_000;

/** What a run has saved. */
export interface Ending {
  readonly outcome: Outcome;
  /** Null if this run has saved nothing. */
  readonly savedRevision: number | null;
  /** The newest revision that the cluster is known to have reached, or 0. */
  readonly newestRevision: number;
}

interface Options {
  readonly settings: ClientConfig;
  readonly signal: AbortSignal;
  readonly log: (text: string) => void;
  /** Returns a new connection to the cluster. `signal` ends its calls. */
  readonly open: (signal: AbortSignal) => Connection;
}

/** Runs until the signal aborts, and then saves. Throws `InvalidLocation`. */
export async function runArchiver(location: string, options: Options): Promise<Ending> {
  const { settings, signal, log } = options;
  const aborters = { cluster: new AbortController(), store: new AbortController() };
  // Many concurrent requests share a signal, which Node would report as a leak.
  setMaxListeners(Infinity, aborters.cluster.signal, aborters.store.signal);
  const open = (): Connection => options.open(aborters.cluster.signal);
  const scratch = new ScratchFile();
  const ports = {
    store: createStorePort(openTarget(location, aborters.store.signal), scratch),
    cluster: new ClusterPort(open),
    clock: {
      // The stop ends the current pause. Later pauses, between the last retries, run in full.
      pause: (ms: number) => sleep(ms, null, signal.aborted ? {} : { signal }).catch(() => null),
    },
  };
  // The identity reloads renewed certificates, and keeps the last valid certificate while a new certificate is half
  // written.
  const identity = settings.tls && loadIdentity(settings.tls);
  const host: Host = {
    now: () => performance.now(),
    wallClock: () => Date.now(),
    createHash: createSha256,
    scratch,
    log,
    report: (report) => sendReport(settings.endpoints, identity, ports.cluster.token, report),
  };
  // Only the start creates the folder, and not its parent: a missing parent may be a disk that is not mounted.
  if (!location.includes('://')) {
    await mkdir(location, DIRECTORY_MODE).catch((error: unknown) => {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'EEXIST') log(message);
    });
  }
  const intervalMs = settings.archiveIntervalMs;
  const retentionMs = settings.archiveDays * DAY_MS;
  const archiver = new Archiver(host, { ...SIZES, location, intervalMs, retentionMs });
  const timers: NodeJS.Timeout[] = [];
  // The archiver may wait for the store until the end, so a second connection asks how far the cluster is.
  const secondPort = new ClusterPort(open);
  let revisionAtStop = Promise.resolve<number | null>(null);
  const stop = (): void => {
    archiver.stop();
    revisionAtStop = unlessAborted(aborters.cluster.signal, async () => {
      await secondPort.connect();
      return secondPort.readRevision();
    }).catch(() => null);
    for (const port of ['cluster', 'store'] as const) {
      const reason = new Error(`the ${port} has not answered in time for the stop`);
      const leftMs = archiver.deadline(port) - host.now();
      timers.push(setTimeout(() => aborters[port].abort(reason), leftMs));
    }
  };
  if (signal.aborted) stop();
  signal.addEventListener('abort', stop);
  const stopWarning = warnDaily('the archiver', [identity], log);
  try {
    const outcome = await drive(archiver.run(), (call) => {
      const perform = () => dispatch(ports, call);
      return call.port === 'clock' ? perform() : unlessAborted(aborters[call.port].signal, perform);
    });
    const { saved = null, collected = 0 } = archiver.revisions ?? {};
    const reached = outcome === 'current' ? null : await revisionAtStop;
    return {
      // If the cluster has answered, it is not the reason why the archive is behind.
      outcome: outcome === 'collected' && reached !== null ? 'unsaved' : outcome,
      savedRevision: saved,
      newestRevision: Math.max(collected, reached ?? 0),
    };
  } finally {
    signal.removeEventListener('abort', stop);
    for (const timer of timers) clearTimeout(timer);
    for (const aborter of Object.values(aborters)) aborter.abort();
    stopWarning();
    identity?.close();
    await Promise.all([ports.cluster.close(), secondPort.close()]);
  }
}

/** Rejects at the abort, even if the call ignores its signal. */
function unlessAborted<Result>(
  signal: AbortSignal,
  perform: () => Result | Promise<Result>,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const abort = (): void => reject(signal.reason as Error);
    signal.addEventListener('abort', abort);
    void Promise.resolve(perform())
      .then(resolve, reject)
      .finally(() => signal.removeEventListener('abort', abort));
  });
}

/**
 * Sends the report to each proxy, without waiting for answers: a proxy that is down must not delay the archive, and a
 * lost report only makes the archive look older.
 */
function sendReport(
  endpoints: readonly string[],
  identity: TlsIdentity | null,
  token: string | undefined,
  report: Report,
): void {
  for (const endpoint of endpoints) {
    const proxy = openClient(ArchiveClient, endpoint, clientTlsOptions(identity, endpoint));
    const options = { deadline: Date.now() + REPORT_TIMEOUT_MS };
    proxy.report(report, metadataOf({ token }), options, () => proxy.close());
  }
}
