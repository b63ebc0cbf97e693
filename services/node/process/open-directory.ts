/** Explains why a node cannot start with its data directory: in its log, and to the proxies. */
import { statfs } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import type { NodeConfig } from '../../../runtime/config/index.js';
import { SESSION_PATH } from '../../../runtime/rpc/session/dial.js';
import {
  answerStream,
  streamService,
  type IncomingCall,
} from '../../../runtime/rpc/server/answer-stream.js';
import { StartRefused } from '../../../runtime/lifecycle/index.js';
import type { Log } from '../../../runtime/telemetry/index.js';
import type { Refusal } from '../../../core/storage/index.js';
import { foreignFiles, makeDataDirectory, rootWarning } from './files/data-directory.js';
import { grpcServers, type Identities } from './grpc-servers.js';

/** A proxy dials four times a second. */
const ANSWER_MS = 1_500;

/** Creates the data directory if it is missing. Throws `StartRefused` if this user cannot use it. */
export async function prepareDirectory(
  config: NodeConfig,
  identities: Identities,
  log: Log,
): Promise<void> {
  await makeDataDirectory(config.dataDirectory);
  const foreign = foreignFiles(config.dataDirectory);
  if (foreign !== null) {
    await announceRefusal(config, identities, foreign);
    throw new StartRefused(`DATA_DIR: ${foreign}`);
  }
  const asRoot = rootWarning(config.dataDirectory);
  if (asRoot !== null) log('warn', 'runs as root', { message: asRoot });
}

/** Adds the free space to the message if the disk failed, because it is often the cause. */
export async function startRefused(
  { code, message }: Refusal,
  directory: string,
): Promise<StartRefused> {
  if (code !== 'disk-failed') return new StartRefused(message);
  const room = await statfs(directory).then(
    ({ bavail, bsize }) => `${bavail * bsize} bytes are free there`,
    (error: unknown) => String(error),
  );
  return new StartRefused(`DATA_DIR ${directory} (${room}): ${message}`);
}

/** Rejects every session with the reason for a moment. The port accepts the same callers as that of a running node. */
async function announceRefusal(
  config: NodeConfig,
  identities: Identities,
  reason: string,
): Promise<void> {
  const { clients, peers } = grpcServers(config, identities, () => undefined);
  const details = `${config.name} cannot start: ${reason}`;
  clients.addService(streamService(SESSION_PATH), {
    connect(call: IncomingCall): void {
      const ignore = (): void => undefined;
      const stream = answerStream(call, ANSWER_MS, {
        encode: ignore,
        received: () => stream.end({ code: status.FAILED_PRECONDITION, details }),
        ended: ignore,
      });
    },
  });
  // If the port is in use, the log alone has the reason.
  await clients.listen(config.host, config.port).then(
    () => sleep(ANSWER_MS),
    () => undefined,
  );
  clients.forceShutdown();
  peers.forceShutdown();
}
