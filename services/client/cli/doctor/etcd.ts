/**
 * The check of `relevo doctor` for a proxy in front of etcd. It asks each member for its status, as the proxy would.
 */
import type { Client, ServiceError } from '@grpc/grpc-js';
import { ERRORS } from '#core/api/errors.js';
import { METHODS, type Method, type NewRequest, type ResponseOf } from '#core/api/methods.js';
import { decode, encode } from '#core/protobuf/index.js';
import { printable } from '#core/text/safe-text.js';
import type { EtcdBackend } from '#runtime/config/index.js';
import { adminClient } from '#runtime/rpc/admin/admin.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { asBuffer } from '#runtime/rpc/transport/encoded-message.js';
import { loadIdentity } from '#library/tls.js';
import { badFinding, okFinding, type Finding } from './finding.js';
import { retryIfSlow } from './slow-server.js';

/** Throws a TlsProblem if the certificates for etcd are not valid. */
export async function checkEtcdMember(
  address: string,
  { tls, user }: EtcdBackend,
): Promise<Finding> {
  const subject = `member ${address}`;
  const identity = tls && loadIdentity(tls);
  const client = adminClient(address, identity);
  try {
    const { version, errors } = await retryIfSlow(address, async (timeoutMs) => {
      const login =
        user && (await call(client, 'Authenticate', user, timeoutMs).catch(nullIfAuthDisabled));
      return call(client, 'Status', {}, timeoutMs, login?.token);
    });
    // The errors are the alarms, and the lack of a leader.
    const seen = printable([`etcd ${version}`, ...errors].join(', '));
    return errors.length === 0
      ? okFinding(subject, seen)
      : badFinding(subject, seen, 'check the log of etcd');
  } catch (error) {
    const seen = printable((error as Partial<ServiceError>).details ?? String(error));
    return badFinding(subject, seen, 'check BACKEND, BACKEND_USER and the certificates for etcd');
  } finally {
    client.close();
    identity?.close();
  }
}

function nullIfAuthDisabled(error: unknown): null {
  if ((error as Partial<ServiceError>).details === ERRORS['auth-disabled'].etcdText) return null;
  throw error;
}

async function call<Name extends 'Authenticate' | 'Status'>(
  client: Client,
  name: Name,
  request: NewRequest<Name>,
  timeoutMs: number,
  token?: string,
): Promise<ResponseOf<Name>> {
  const method: Method = METHODS[name];
  const message = encode(method.request, request);
  const options = { deadline: Date.now() + timeoutMs };
  const response = await new Promise<Uint8Array>((resolve, reject) => {
    client.makeUnaryRequest(
      method.path,
      asBuffer,
      asBuffer,
      message,
      metadataOf({ token }),
      options,
      (error, bytes) =>
        bytes === undefined ? reject(error ?? new Error('no response')) : resolve(bytes),
    );
  });
  return decode(method.response, response) as ResponseOf<Name>;
}
