/** The timeout of the calls of `relevo doctor`. It is short for a server that is gone, and longer for a slow one. */
import { status, type ServiceError } from '@grpc/grpc-js';
import { connectTimeoutMs } from '#core/failure-detector/connect-timeout.js';
import { isPortOpen } from '#runtime/rpc/transport/port-probe.js';

const FIRST_TIMEOUT_MS = 3_000;

/** Makes a call to `address`, and retries once if the call times out although the port is open. */
export async function retryIfSlow<Result>(
  address: string,
  call: (timeoutMs: number) => Promise<Result>,
): Promise<Result> {
  try {
    return await call(FIRST_TIMEOUT_MS);
  } catch (error) {
    const { code } = ((error as Error).cause ?? error) as Partial<ServiceError>;
    if (code !== status.DEADLINE_EXCEEDED || !(await isPortOpen(address))) throw error;
    return call(connectTimeoutMs(FIRST_TIMEOUT_MS, /* lastWaitMs */ FIRST_TIMEOUT_MS));
  }
}
