/**
 * `relevo doctor` checks this host, its connections and the cluster, and prints each result (a finding) with a remedy.
 * This file selects the checks of `../doctor/` that fit the role of the host: node, proxy or client.
 */
import {
  parseEndpoint,
  endpointText,
  inferHostRole,
  listAdvertised,
  loadNodeConfig,
  loadProxyConfig,
  type EtcdBackend,
  type HostRole,
  type NodeAddress,
} from '#runtime/config/index.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { nodeProfiles, proxyProfiles, TlsProblem } from '#runtime/tls/index.js';
import { shellQuote } from '#core/text/shell-quote.js';
import type { Invocation } from '../invocation.js';
import { queryStatus, viewOf, viewsOf, type Answer } from '../doctor/answer.js';
import { checkArchive } from '../doctor/archive.js';
import {
  checkCertificates,
  checkClusterCertificates,
  tryLoadProfiles,
  type Profiles,
} from '../doctor/certificates.js';
import { checkClientNodes } from '../doctor/client-nodes.js';
import { checkClocks, checkHealth, checkIdentity, checkNonMembers } from '../doctor/cluster.js';
import {
  combineNodeViews,
  currentNodes,
  findName,
  type ExpectedCluster,
} from '../doctor/membership.js';
import { checkEtcdMember } from '../doctor/etcd.js';
import { checkDisk } from '../doctor/disk.js';
import {
  badFinding,
  warnFinding,
  skippedFinding,
  okFinding,
  type Finding,
} from '../doctor/finding.js';
import { checkReachability, type Target } from '../doctor/reachability.js';
import { ExitCode, exitCodeForHealth, UsageError } from '../exit-code.js';
import { adviseOnProxy } from '../cluster/outage-advice.js';
import { StatusUnavailable } from '../cluster/status-client.js';
import { introductionOf } from '../cluster/status-search.js';
import type { Command } from '../command.js';

const ROLES: readonly HostRole[] = ['node', 'proxy', 'client'];
/** As `engines` in package.json. */
const NODE_MIN = '20.12';
const STATUS_TIMEOUT_MS = 3_000;

type DoctorOptions = Partial<Record<'as' | 'endpoints' | 'node', string>>;

export const doctor: Command<[], DoctorOptions> = {
  name: 'doctor',
  usage: '',
  summary:
    'check this host, its connections and the cluster for problems; exit code 5 to 7 for unhealthy nodes, 3 if no proxy or nothing answers, 1 for any other problem or warning',
  options(parser) {
    parser.option(
      '--as <role>',
      'the role of this host: node or proxy (checks the settings of that service), or client (checks RELEVO_ENDPOINTS and NODES); default: detected from its settings',
    );
  },
  async run(invocation, _args, options) {
    const { findings, view, isUnavailable } = await runChecks(
      invocation,
      chooseRole(invocation, options),
    );

    const { print } = invocation;
    if (print.isJson) print.json(findings);
    else for (const finding of findings) print.line(formatFinding(invocation, finding));

    if (isUnavailable) return ExitCode.unavailable;
    const health = view === null ? ExitCode.ok : exitCodeForHealth(view);
    if (health !== ExitCode.ok) return health;
    const isWell = findings.every(({ grade }) => grade === 'ok' || grade === 'skipped');
    return isWell ? ExitCode.ok : ExitCode.negative;
  },
};

function chooseRole({ cli, settings }: Invocation, options: DoctorOptions): HostRole {
  const { as: given, endpoints, node } = options;
  if (given === undefined) {
    const hasExplicitTarget = (endpoints ?? node ?? settings.clusterId ?? null) !== null;
    return hasExplicitTarget ? 'client' : inferHostRole(cli.environment, cli.directory);
  }

  const role = ROLES.find((each) => each === given);
  if (role === undefined) throw new UsageError(`--as ${given}: expected ${ROLES.join(', ')}`);
  return role;
}

/** What is checked on this host. The kinds differ in whom they ask about the cluster. */
type CheckPlan = AskProxies | AskNodes | AskEtcd;

/** The checks of the host itself. */
interface HostChecks {
  /** The processes whose ports this host must reach. */
  readonly targets: readonly Target[];
  /** The TLS settings of each kind of connection, or the error that they caused. */
  readonly profiles: Profiles | TlsProblem;
  /** Only a node has a data directory. */
  readonly dataDirectory: string | null;
  /** Warnings about settings that are ignored or look wrong. */
  readonly warnings: readonly string[];
  /** Only a proxy gives etcd's clients a list of addresses. */
  readonly advertised?: string;
}

/** A client knows only endpoints. One answer covers all nodes. */
interface AskProxies extends HostChecks {
  readonly kind: 'ask-proxies';
  readonly endpoints: readonly string[];
  /** The id or the name that the cluster must have, or null for any cluster. */
  readonly clusterId: string | null;
}

/** A node or a proxy asks each node about itself. */
interface AskNodes extends HostChecks {
  readonly kind: 'ask-nodes';
  /** The cluster that the settings describe. */
  readonly expected: ExpectedCluster;
  /** The nodes to ask. They are those of the settings, until `withCurrentMembers` corrects them. */
  readonly nodes: readonly NodeAddress[];
}

/** A proxy in front of etcd asks etcd's members. */
interface AskEtcd extends HostChecks {
  readonly kind: 'ask-etcd';
  readonly etcd: EtcdBackend;
}

interface DoctorReport {
  readonly findings: readonly Finding[];
  /** The state of the cluster, or null if no process answered or none was queried. */
  readonly view: ClusterView | null;
  /** Whether processes were queried, and no proxy or none of them can be used. */
  readonly isUnavailable: boolean;
}

async function runChecks(invocation: Invocation, role: HostRole): Promise<DoctorReport> {
  const plan = await withCurrentMembers(invocation, planChecks(invocation, role), role);
  const { targets, profiles, dataDirectory } = plan;

  // This runs alone, because the time for reading certificates would otherwise count as network latency.
  const reachability = await Promise.all(targets.map(checkReachability));
  const report = await (plan.kind === 'ask-etcd'
    ? checkEtcd(plan.etcd)
    : checkCluster(invocation, plan));

  const findings = [
    checkNodeVersion(),
    ...plan.warnings.map((warning) => warnFinding('settings', warning, '')),
    ...(plan.advertised === undefined ? [] : [okFinding('advertised addresses', plan.advertised)]),
    ...checkCertificates(profiles),
    ...(dataDirectory === null ? [] : checkDisk(dataDirectory)),
    ...reachability.flat(),
    ...report.findings,
  ];
  return { ...report, findings };
}

/** NODES still names a node after its replacement. The checks must then go to the current members, by their names. */
async function withCurrentMembers(
  invocation: Invocation,
  plan: CheckPlan,
  role: HostRole,
): Promise<CheckPlan> {
  if (plan.kind !== 'ask-nodes') return plan;

  const answers = (await queryTargets(invocation, plan)) ?? [];
  const nodes = currentNodes(plan.expected, answers);
  const targets = nodes.map((node) =>
    nodeTarget(node, role === 'node', findName(answers, node.id)),
  );
  return { ...plan, nodes, targets };
}

async function checkEtcd(etcd: EtcdBackend): Promise<DoctorReport> {
  const findings = await Promise.all(
    etcd.addresses.map((address) => checkEtcdMember(address, etcd)),
  );
  return { findings, view: null, isUnavailable: findings.every(({ grade }) => grade === 'bad') };
}

async function checkCluster(
  invocation: Invocation,
  plan: AskProxies | AskNodes,
): Promise<DoctorReport> {
  const answers = await queryTargets(invocation, plan);
  if (answers === null) return { findings: [CLUSTER_SKIPPED], view: null, isUnavailable: false };

  const withoutProxy =
    plan.kind === 'ask-proxies' && (await checkWithoutProxy(invocation, answers));
  if (withoutProxy) return withoutProxy;

  const combined = combineAnswers(plan, answers);
  if (combined === null) {
    const findings = [
      checkClocks(answers),
      reportNoAnswer(answers),
      ...(await checkSettings(invocation, plan, answers)),
    ];
    return { findings, view: null, isUnavailable: true };
  }

  // Only a proxy knows that the cluster has lost writes, and each proxy knows it for itself.
  const proxies = plan.kind === 'ask-proxies' ? viewsOf(answers) : await askEndpoints(invocation);
  const refusing = proxies.find(
    ({ clusterId, health }) => clusterId === combined.clusterId && health.writesLost !== undefined,
  );
  const view = refusing ?? combined;

  const { cli, settings } = invocation;
  const formatCommand = (words: string) =>
    [cli.command, words, ...settings.connectionFlags.map(shellQuote)].join(' ');
  const views = answers.map(viewOf);

  const findings = [checkClocks(answers)];
  // Two clusters have two lists of members, and NODES may be right for either.
  if (view.conflict === undefined)
    findings.push(...(await checkSettings(invocation, plan, answers)));
  findings.push(
    ...checkHealth(view),
    ...checkNonMembers(view, formatCommand),
    ...checkClusterCertificates(views),
  );
  if (plan.kind === 'ask-proxies') findings.push(checkArchive(views.map((each) => each?.archive)));
  return { findings, view, isUnavailable: false };
}

/** Returns the views of the command's endpoints that answer soon. The host of a service need not reach any. */
async function askEndpoints({ cli, settings }: Invocation): Promise<ClusterView[]> {
  const answers = await Promise.allSettled(
    settings.endpoints.map(async (endpoint) => {
      const reader = cli.openStatus(endpoint, settings.tls, null);
      return reader.read(STATUS_TIMEOUT_MS).finally(() => reader.close());
    }),
  );
  return answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
}

/** Reports the lost proxy and the state of the nodes. Returns null if a proxy answers, or if no node does. */
async function checkWithoutProxy(
  invocation: Invocation,
  answers: readonly Answer[],
): Promise<DoctorReport | null> {
  const views = viewsOf(answers);
  if (views.length === answers.length || views.some((view) => introductionOf(view).nodeId === 0))
    return null;

  const view = await invocation.status(STATUS_TIMEOUT_MS).catch(() => null);
  if (view?.proxyProblem === undefined) return null;
  const proxy = badFinding('proxy', view.proxyProblem, adviseOnProxy(invocation));
  return { findings: [proxy, ...checkHealth(view)], view, isUnavailable: true };
}

const CLUSTER_SKIPPED = skippedFinding(
  'cluster',
  'this needs a valid certificate; correct the certificates first',
);

/** Reads the status of each target. Returns null if this host has no valid certificate for that. */
async function queryTargets(
  invocation: Invocation,
  plan: AskProxies | AskNodes,
): Promise<readonly Answer[] | null> {
  const { profiles } = plan;
  if (profiles instanceof TlsProblem) return null;

  const addresses =
    plan.kind === 'ask-proxies'
      ? plan.endpoints
      : plan.nodes.map(({ host, port }) => endpointText(host, port));
  // Accept nodes of any cluster, because `checkSettings` reports a wrong cluster as a finding of its own.
  const clusterId = plan.kind === 'ask-proxies' ? plan.clusterId : null;

  try {
    const readers = addresses.map((address) => ({
      address,
      reader: invocation.cli.openStatus(address, profiles.client, clusterId),
    }));
    return await Promise.all(readers.map(({ reader, address }) => queryStatus(reader, address)));
  } catch (error) {
    if (error instanceof TlsProblem) return null;
    throw error;
  }
}

/** Returns null if no process has answered. */
function combineAnswers(
  plan: AskProxies | AskNodes,
  answers: readonly Answer[],
): ClusterView | null {
  if (plan.kind === 'ask-nodes') return combineNodeViews(plan.nodes, answers);
  return viewsOf(answers)[0] ?? null;
}

function reportNoAnswer([first]: readonly Answer[]): Finding {
  const failure = first?.kind === 'failed' ? first.failure : '';
  return badFinding('cluster', failure, 'start the services, and check their logs');
}

/** Compares CLUSTER_NAME and NODES with the answers. */
async function checkSettings(
  invocation: Invocation,
  plan: AskProxies | AskNodes,
  answers: readonly Answer[],
): Promise<Finding[]> {
  if (plan.kind === 'ask-nodes') return checkIdentity(plan.expected, answers);
  return checkClientNodes(invocation, viewsOf(answers)[0] ?? null);
}

/** Loads the settings of the role. Throws a ConfigError that names all mistakes, as the service itself would. */
function planChecks(invocation: Invocation, role: HostRole): CheckPlan {
  switch (role) {
    case 'client':
      return planForClient(invocation);
    case 'node':
      return planForNode(invocation);
    case 'proxy':
      return planForProxy(invocation);
  }
}

function planForClient({ settings }: Invocation): AskProxies {
  const { endpoints, clusterId, unreachableReason, tls } = settings;
  if (unreachableReason !== null) throw new StatusUnavailable(unreachableReason);

  return {
    kind: 'ask-proxies',
    endpoints,
    clusterId,
    targets: endpoints.map(endpointTarget),
    profiles: { client: tls },
    dataDirectory: null,
    warnings: [],
  };
}

function planForNode({ cli }: Invocation): AskNodes {
  const config = loadNodeConfig([], cli.environment, cli.directory);
  const { nodes, dataDirectory, warnings } = config;
  const profiles = tryLoadProfiles(() => nodeProfiles(config));

  const targets = nodes.map((node) => nodeTarget(node, /* needsPeerPort */ true));
  return { kind: 'ask-nodes', expected: config, nodes, targets, profiles, dataDirectory, warnings };
}

function planForProxy({ cli }: Invocation): AskNodes | AskEtcd {
  const config = loadProxyConfig([], cli.environment, cli.directory);
  const { nodes, backend: etcd, warnings } = config;
  const profiles = tryLoadProfiles(() => proxyProfiles(config, etcd === null));
  const advertised = listAdvertised(config, config.port).join(', ');

  if (etcd !== null) {
    const targets = etcd.addresses.map(memberTarget);
    return { kind: 'ask-etcd', etcd, targets, profiles, dataDirectory: null, warnings, advertised };
  }

  const targets = nodes.map((node) => nodeTarget(node, /* needsPeerPort */ false));
  return {
    kind: 'ask-nodes',
    expected: config,
    nodes,
    targets,
    profiles,
    dataDirectory: null,
    warnings,
    advertised,
  };
}

const CLIENT_PORT = {
  purpose: 'port for clients',
  slowRemedy: 'this delays each request; check the network',
};
const PEER_PORT = {
  purpose: 'port for peers',
  slowRemedy:
    'this delays each write and each failover, and a fixed ELECTION_TIMEOUT must be many times longer; check the network',
};

function endpointTarget(endpoint: string): Target {
  const { host, port } = parseEndpoint(endpoint) ?? { host: endpoint, port: 0 };
  const ports = [{ ...CLIENT_PORT, port, otherPort: null }];
  return { name: endpoint, kind: 'proxy', host, ports, setting: 'RELEVO_ENDPOINTS' };
}

function memberTarget(address: string): Target {
  return { ...endpointTarget(address), kind: 'node', setting: 'BACKEND' };
}

/** `needsPeerPort` is true if this host is a node too. */
function nodeTarget(
  { id, host, port, peerPort }: NodeAddress,
  needsPeerPort: boolean,
  name?: string,
): Target {
  const ports = [
    { ...CLIENT_PORT, port, otherPort: peerPort },
    ...(needsPeerPort ? [{ ...PEER_PORT, port: peerPort, otherPort: port }] : []),
  ];
  return { name: name ?? `node ${id}`, kind: 'node', host, ports, setting: 'NODES' };
}

function checkNodeVersion(): Finding {
  const isRecent = process.versions.node.localeCompare(NODE_MIN, 'en', { numeric: true }) >= 0;
  if (isRecent) return okFinding('Node.js', process.version);
  return badFinding('Node.js', process.version, `install Node.js ${NODE_MIN} or later`);
}

function formatFinding({ print }: Invocation, { grade, what, seen, remedy }: Finding): string {
  const { green, yellow, red, dim } = print.colors;
  const marks = { ok: green('ok  '), warn: yellow('warn'), bad: red('BAD '), skipped: dim('--  ') };
  return `${marks[grade]}  ${what}: ${seen}${remedy === '' ? '' : `; ${remedy}`}`;
}
