import {
  parseEndpoint,
  endpointText,
  hostRole,
  loadNodeConfig,
  loadProxyConfig,
  type HostRole,
  type NodeAddress,
} from '../../../../runtime/config/index.js';
import type { ClusterView } from '../../../../runtime/rpc/admin/admin.js';
import { nodeProfiles, proxyProfiles, TlsProblem } from '../../../../runtime/tls/index.js';
import type { Invocation } from '../invocation.js';
import { certificateFindings, profilesOf, type Profiles } from '../doctor/certificates.js';
import {
  ask,
  clockFinding,
  healthFindings,
  identityFindings,
  viewOfNodes,
  type Answer,
} from '../doctor/cluster.js';
import { diskFindings } from '../doctor/disk.js';
import { bad, poor, skipped, well, type Finding } from '../doctor/finding.js';
import { reachFindings, type Target } from '../doctor/reach.js';
import { ExitCode, exitCodeOfHealth, UsageError } from '../exit-code.js';
import { StatusUnavailable } from '../cluster/status-client.js';
import type { Options, Command } from '../command.js';

const ROLES: readonly HostRole[] = ['node', 'proxy', 'client'];
const NODE_MAJOR_MIN = 20;
const STATUS_MS_MAX = 3_000;

export const doctor: Command = {
  name: 'doctor',
  usage: '',
  summary:
    'check this host, its connections and the cluster for problems; exit codes as for cluster, or 1 for any other problem',
  completes: 'none',
  options(parser) {
    parser.option(
      '--as <role>',
      'the role of this host: node or proxy (checks the settings of that service), or client (checks RELEVO_ENDPOINTS); default: what its settings tell',
    );
  },
  async run(invocation, _args, options) {
    const { findings, view, isAsked } = await examined(invocation, roleOf(invocation, options));
    const { print } = invocation;
    if (print.isJson) print.json(findings);
    else for (const finding of findings) print.line(lineOf(invocation, finding));
    const health = view === null ? ExitCode.ok : exitCodeOfHealth(view);
    if (health !== ExitCode.ok) return health;
    if (view === null && isAsked) return ExitCode.unavailable;
    return findings.some(({ grade }) => grade === 'bad') ? ExitCode.negative : ExitCode.ok;
  },
};

function roleOf({ cli, settings }: Invocation, options: Options): HostRole {
  const given = options['as'] as string | undefined;
  if (given === undefined) {
    const { endpoints, node } = options;
    const isNamed = (endpoints ?? node ?? settings.clusterId ?? null) !== null;
    return isNamed ? 'client' : hostRole(cli.environment, cli.directory);
  }
  const role = ROLES.find((each) => each === given);
  if (role === undefined) throw new UsageError(`--as ${given}: expected ${ROLES.join(', ')}`);
  return role;
}

/** What is checked on this host, depending on its role. */
interface Host {
  readonly targets: readonly Target[];
  /** `host:port` of each. */
  readonly addresses: readonly string[];
  /** The cluster that its settings describe; null: they contain only endpoints. */
  readonly expected: {
    readonly clusterName: string;
    readonly nodes: readonly NodeAddress[];
  } | null;
  /** The id or the name that the cluster must have; null: any cluster. */
  readonly clusterId: string | null;
  /** By role; a TlsProblem if the settings are not enough. */
  readonly profiles: Profiles | TlsProblem;
  /** Null: it stores no data. */
  readonly dataDirectory: string | null;
  /** Settings that are ignored or doubtful. */
  readonly remarks: readonly string[];
}

interface DoctorReport {
  readonly findings: readonly Finding[];
  /** Null: no process answered, or none could be asked. */
  readonly view: ClusterView | null;
  readonly isAsked: boolean;
}

async function examined(invocation: Invocation, role: HostRole): Promise<DoctorReport> {
  const host = hostOf(invocation, role);
  const { targets, profiles, dataDirectory } = host;
  // First, and alone: the time for reading certificates would be measured as time of the network.
  const reached = await Promise.all(targets.map(reachFindings));
  const answers = await answersOf(invocation, host);
  const view = answers === null ? null : viewOf(host, answers);
  const findings = [
    runtime(),
    ...host.remarks.map((remark) => poor('settings', remark, '')),
    ...certificateFindings(profiles),
    ...(dataDirectory === null ? [] : diskFindings(dataDirectory)),
    ...reached.flat(),
    ...(answers === null ? [UNASKED] : answerFindings(host, answers)),
    ...(view === null ? [] : healthFindings(view)),
  ];
  return { findings, view, isAsked: answers !== null };
}

const UNASKED = skipped(
  'cluster',
  'this needs a valid certificate; correct the certificates first',
);

/** Null: this host has no valid certificate for its requests. */
async function answersOf(invocation: Invocation, host: Host): Promise<readonly Answer[] | null> {
  const { profiles } = host;
  if (profiles instanceof TlsProblem) return null;
  try {
    const readers = host.addresses.map((address) => {
      return invocation.cli.openStatus([address], profiles.client, host.clusterId);
    });
    return await Promise.all(readers.map((reader) => ask(reader, STATUS_MS_MAX)));
  } catch (error) {
    if (error instanceof TlsProblem) return null;
    throw error;
  }
}

function viewOf({ expected }: Host, answers: readonly Answer[]): ClusterView | null {
  if (expected !== null) return viewOfNodes(expected.nodes, answers);
  return answers.find(({ view }) => view !== null)?.view ?? null;
}

function answerFindings({ targets, expected }: Host, answers: readonly Answer[]): Finding[] {
  const clocks = answers.map((answer, at) => {
    const name = targets[at]?.name ?? '';
    if (answer.view !== null) return clockFinding(name, answer);
    return skipped(`clock of ${name}`, 'it does not answer');
  });
  if (answers.every(({ view }) => view === null)) {
    const [first] = answers;
    clocks.push(bad('cluster', first?.failure ?? '', 'start the services, and check their logs'));
  }
  if (expected !== null) return [...clocks, ...identityFindings(expected, answers)];
  const why =
    'a client has no NODES setting; on the host of a service, use --as node or --as proxy';
  return [...clocks, skipped('list of nodes', why)];
}

/** Throws a ConfigError that names all mistakes, as the service itself would. */
function hostOf({ cli, settings }: Invocation, role: HostRole): Host {
  const { environment, directory } = cli;
  if (role === 'client') {
    const { endpoints, clusterId, unreachableReason: silence, tls } = settings;
    if (silence !== null) throw new StatusUnavailable(silence);
    const targets = endpoints.map(endpointTarget);
    const nothing = { expected: null, dataDirectory: null, remarks: [] };
    return { targets, addresses: endpoints, clusterId, profiles: { client: tls }, ...nothing };
  }
  const load = role === 'node' ? loadNodeConfig : loadProxyConfig;
  const config = load([], environment, directory);
  const { clusterName, nodes } = config;
  return {
    targets: nodes.map((node) => nodeTarget(node, role === 'node')),
    addresses: nodes.map(({ host, port }) => endpointText(host, port)),
    expected: { clusterName, nodes },
    // Another cluster is a finding of its own.
    clusterId: null,
    profiles: profilesOf(() =>
      'backend' in config ? proxyProfiles(config, config.backend === null) : nodeProfiles(config),
    ),
    remarks: config.warnings,
    dataDirectory: 'dataDirectory' in config ? config.dataDirectory : null,
  };
}

const CLIENT_PORT = {
  what: 'port for clients',
  ifSlow: 'this delays each request; check the network',
};
const PEER_PORT = {
  what: 'port for peers',
  ifSlow:
    'this delays each write and each failover, and a fixed ELECTION_TIMEOUT must be many times longer; check the network',
};

function endpointTarget(endpoint: string): Target {
  const { host, port } = parseEndpoint(endpoint) ?? { host: endpoint, port: 0 };
  const ports = [{ ...CLIENT_PORT, port, otherPort: null }];
  return { name: endpoint, kind: 'proxy', host, ports, setting: 'RELEVO_ENDPOINTS' };
}

/** `seesPeers`: this host is itself a node, so it also needs the port for peers. */
function nodeTarget({ id, host, port, peerPort }: NodeAddress, seesPeers: boolean): Target {
  const ports = [
    { ...CLIENT_PORT, port, otherPort: peerPort },
    ...(seesPeers ? [{ ...PEER_PORT, port: peerPort, otherPort: port }] : []),
  ];
  return { name: `node ${id}`, kind: 'node', host, ports, setting: 'NODES' };
}

function runtime(): Finding {
  const major = Number(process.versions.node.split('.')[0]);
  if (major >= NODE_MAJOR_MIN) return well('Node.js', process.version);
  return bad('Node.js', process.version, `install Node.js ${NODE_MAJOR_MIN} or later`);
}

function lineOf({ print }: Invocation, { grade, what, seen, remedy }: Finding): string {
  const { green, yellow, red, dim } = print.colors;
  const marks = { ok: green('ok  '), warn: yellow('warn'), bad: red('BAD '), skipped: dim('--  ') };
  return `${marks[grade]}  ${what}: ${seen}${remedy === '' ? '' : `; ${remedy}`}`;
}
