/**
 * Makes one host match the plan and its folder: the release, the certificates, the user's settings, and the archive.
 */
import { createHash } from 'node:crypto';
import { copyFileSync, existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { RENEWAL_DAYS } from '#core/diagnostics/certificate-expiry.js';
import { shellQuote } from '#core/text/shell-quote.js';
import type { Cluster } from './cluster.js';
import {
  addressesOf,
  ARCHIVER_HOST,
  FILES,
  isInstalled,
  nodesOf,
  proxiesOf,
  type Host,
  type Installation,
  type Plan,
} from './plan.js';
import { Failure, runOrThrow } from './terminal.js';

/** The name in the certificate of the user's own program. */
export const APP = 'app';
const CERTIFICATE_DAYS = 365;
const AUTHORITY_DAYS = 3_650;
const ARTEFACT = 'relevo.tgz';
/** The folder on a host for the files of one installation. They include secrets, so it is removed afterwards. */
const INCOMING = 'incoming';

const checksum = (data: string | Uint8Array): string =>
  createHash('sha256').update(data).digest('hex');

/**
 * Packs this clone into the cluster's folder. Returns the name of the release, which is the checksum of the package.
 */
export async function buildRelease(folder: string): Promise<string> {
  console.log('Building the release ...');
  const work = join(folder, FILES.releases, 'building');
  const words = ['tools/package/pack.js', '--no-types', '--out', work];
  const packed = (await runOrThrow('The build', process.execPath, words)).trim();
  const release = checksum(readFileSync(packed));
  renameSync(packed, join(work, ARTEFACT));
  rmSync(`${packed}.sha256`);
  copyFileSync('deploy/aws/instance/install.sh', join(work, 'install.sh'));
  const target = join(folder, FILES.releases, release);
  if (existsSync(target)) rmSync(work, { recursive: true });
  else renameSync(work, target);
  return release;
}

/** Makes the missing certificates, and renews either all others, or those in their last 30 days. */
export async function makeCertificates(
  { folder, plan }: Pick<Cluster, 'folder' | 'plan'>,
  renew: 'all' | 'expiring',
): Promise<void> {
  // The X.509 library is slow to load, and most commands do not need it.
  const { CertificateDirectory } = await import('#runtime/tls/authority/index.js');
  const store = new CertificateDirectory(join(folder, FILES.certificates), {
    days: CERTIFICATE_DAYS,
    authorityDays: AUTHORITY_DAYS,
    renewDays: renew === 'all' ? CERTIFICATE_DAYS + 1 : RENEWAL_DAYS,
    maker: 'aws',
    now: Date.now(),
  });
  const server = ({ name, address = '' }: Host) => ({ name, hosts: [address] });
  const planned = [
    ...nodesOf(plan).map((host, at) => ({
      kind: 'node' as const,
      nodeId: at + 1,
      ...server(host),
    })),
    ...proxiesOf(plan).map((host) => ({ kind: 'proxy' as const, ...server(host) })),
    ...['client', APP].map((name) => ({ kind: 'client' as const, name, hosts: [] })),
  ];
  try {
    const results = await store.ensure([...store.listProcesses(planned), ...planned]);
    const app = results.find(({ path }) => path === join('clients', APP, 'client.pem'));
    if (plan.appGroup !== undefined && app?.done === 'renewed')
      console.log(
        `Give your program its new certificate: ${certificatesOf(folder, { name: APP, role: 'client' })}`,
      );
  } catch (error) {
    throw new Failure(`Cannot make the certificates: ${(error as Error).message}`, {
      cause: error,
    });
  }
}

export function certificatesOf(
  folder: string,
  { name, role }: Pick<Host, 'name' | 'role'>,
): string {
  const kind = { node: 'nodes', proxy: 'proxies', client: 'clients' }[role];
  return join(folder, FILES.certificates, kind, name);
}

/** Returns what `matchHost` would give to the host. */
export function describeInstallation(
  { folder, plan }: Cluster,
  host: Host,
  release: string,
): Installation {
  const read = (...path: string[]) => readFileSync(join(...path), 'utf8');
  const certificates = certificatesOf(folder, host);
  const rest = [
    addressesFor(plan, host),
    readdirSync(certificates)
      .sort()
      .map((file) => read(certificates, file)),
    host.name === ARCHIVER_HOST && [plan.archive, read(folder, FILES.archiveEnv)],
  ];
  return {
    instanceId: host.instanceId ?? '',
    release,
    settings: checksum(host.role === 'client' ? '' : read(folder, FILES.settings)),
    rest: checksum(JSON.stringify(rest)),
  };
}

/**
 * Installs a new host, or changes a running one. A second call changes nothing. While the plan has a restore,
 * the host gets that data.
 */
export async function matchHost(cluster: Cluster, host: Host, release: string): Promise<void> {
  const { folder, plan } = cluster;
  const files: string[] = [];
  /** Adds a file or a folder to the copy, and returns its path on the host. */
  const send = (...path: string[]): string => {
    files.push(join(...path));
    return `${INCOMING}/${basename(join(...path))}`;
  };
  const scriptFile = join(folder, FILES.releases, release, 'install.sh');
  const script = send(scriptFile);
  const artefact = [
    '--artefact',
    send(folder, FILES.releases, release, ARTEFACT),
    '--sha256',
    release,
  ];
  const install = (...words: string[]) =>
    `sudo bash install.sh ${[...words, ...artefact].map(shellQuote).join(' ')}`;

  const words = [
    ...roleOf(plan, host),
    addressesFor(plan, host),
    '--certificates',
    send(certificatesOf(folder, host)),
  ];
  if (host.role !== 'client') words.push('--settings', send(folder, FILES.settings));
  // A host gets the release of its cluster, which may be older than this clone.
  else if (readFileSync(scriptFile, 'utf8').includes('--nodes'))
    words.push('--nodes', addressesOf(nodesOf(plan)));
  const archive = host.name === ARCHIVER_HOST ? plan.archive : undefined;
  words.push('--archive', archive ?? 'off');
  if (archive !== undefined) words.push('--archive-env', send(folder, FILES.archiveEnv));
  const lines = [`trap 'rm -rf ${INCOMING}' EXIT`, 'set -e', `mv ${script} .`];
  // The plan decides about the release. After an interrupted upgrade, that may be the older one.
  if (isInstalled(host)) lines.push(install('upgrade', '--allow-downgrade'));
  if (plan.restore === undefined) lines.push(install(...words));
  else {
    const { source, options } = plan.restore;
    const from = source.startsWith('s3://')
      ? [source, '--archive-env', send(folder, FILES.archiveEnv)]
      : [send(source)];
    lines.push(
      // An interrupted run may have started the node. It has not served, because the others are not installed.
      'sudo systemctl stop relevo-node 2>/dev/null || true',
      install(...words, '--replace-data', '--restore', ...from, ...options),
      'sudo rm -f /etc/relevo/archive.env',
    );
  }
  await cluster.runOrThrow(host.name, `rm -rf ${INCOMING} && mkdir -m 700 ${INCOMING}`);
  await runOrThrow(`The copy to ${host.name}`, 'scp', [
    ...cluster.sshOptions,
    '-r',
    ...files,
    `${host.name}:${INCOMING}/`,
  ]);
  await cluster.runOrThrow(host.name, lines.join('\n'), 'the installation');
}

function roleOf(plan: Plan, host: Host): string[] {
  if (host.role !== 'node') return [host.role];
  // A running node must not get --join, with which install.sh would accept that its data is gone.
  if (isInstalled(host)) return ['follower'];
  if (plan.hasServed || plan.isRestored) return ['follower', '--join'];
  return [host === plan.hosts[0] ? 'leader' : 'follower'];
}

function addressesFor(plan: Plan, { role }: Host): string {
  return addressesOf(role === 'client' ? proxiesOf(plan) : nodesOf(plan));
}
