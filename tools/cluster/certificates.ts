/**
 * Creates the certificates for `npm start -- --tls` in the data directory, so that TLS can be tried without any setup.
 */
import { join } from 'node:path';
import { RENEWAL_DAYS } from '#core/diagnostics/certificate-expiry.js';
import type { Process } from '#runtime/tls/authority/index.js';
import { ClusterError } from './error.js';
import type { NodeRecord } from './record.js';

const TLS_DIRECTORY = 'tls';
/** The client certificate for the prompt and the smoke test. */
const CLIENT_NAME = 'prompt';
const VALIDITY_DAYS = 90;
const AUTHORITY_DAYS = 3_650;

/** The processes that need certificates, and the directory for them. */
interface Members {
  readonly dataDirectory: string;
  readonly record: { readonly host: string; readonly nodes: readonly NodeRecord[] };
  readonly proxies: readonly { readonly name: string }[];
}

/** Returns the TLS_DIR of one process. */
export function certificateDirectory(
  dataDirectory: string,
  kind: 'node' | 'proxy' | 'client',
  name = CLIENT_NAME,
): string {
  const group = { node: 'nodes', proxy: 'proxies', client: 'clients' }[kind];
  return join(dataDirectory, TLS_DIRECTORY, group, name);
}

/** Creates missing certificates, and renews those that expire soon. */
export async function ensureCertificates({
  dataDirectory,
  record,
  proxies,
}: Members): Promise<void> {
  // Load the certificate library only if it is needed.
  const { CertificateDirectory, IncompleteDirectory } =
    await import('#runtime/tls/authority/index.js');
  const validity = { days: VALIDITY_DAYS, renewDays: RENEWAL_DAYS, authorityDays: AUTHORITY_DAYS };
  const store = new CertificateDirectory(join(dataDirectory, TLS_DIRECTORY), {
    ...validity,
    maker: 'start',
    now: Date.now(),
  });
  const hosts = [record.host];
  const processes: Process[] = [
    ...record.nodes.map(({ id, name }) => ({ kind: 'node' as const, nodeId: id, name, hosts })),
    ...proxies.map(({ name }) => ({ kind: 'proxy' as const, name, hosts })),
    { kind: 'client', name: CLIENT_NAME, hosts: [] },
  ];
  await store.ensure(processes).catch((error: unknown) => {
    throw error instanceof IncompleteDirectory
      ? new ClusterError('wrong-settings', error.message)
      : error;
  });
}
