/**
 * Checks the settings of all processes of a local cluster before any process starts and before `--fresh` removes data.
 * The user gets one list of mistakes instead of several crashed processes.
 */
import { appendFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { isLoopback } from '#runtime/tls/index.js';
import {
  ConfigError,
  FILE_MODE,
  loadNodeConfig,
  loadProxyConfig,
  OWN_CERTIFICATES,
  type Problem,
} from '#runtime/config/index.js';
import { formatAddresses, isOwnHost, thisMachine } from '#runtime/config/host/machine.js';
import { ClusterError } from './error.js';
import type { Layout } from './layout.js';
import { nodeSettings, proxySettings } from './process-settings.js';
import type { ProcessSettings } from './process.js';
import { COMMAND_NAMES } from '#runtime/text/command-names.js';

const ELECTION_FLAG = '--election';
const ELECTION_FORM =
  'expected one time for all nodes, or node=time for each, such as 6787=10s,6788=30s';

/** Throws one ClusterError that lists all problems, with the processes that they affect. */
export function refuseWrongSettings(layout: Layout): void {
  const problems = [
    ...layout.local.problems,
    ...checkSingleHost(layout),
    ...checkElectionTimes(layout),
    ...checkProcesses(layout),
  ];
  if (problems.length === 0) return;
  throw new ClusterError('wrong-settings', new ConfigError(problems).message);
}

/** Creates the file of AUDIT_LOG, as the nodes would. Throws a ClusterError if that fails. */
export function refuseWrongAuditLog(layout: Layout): void {
  for (const node of layout.record.nodes) {
    const { environment, workingDirectory } = nodeSettings(layout, node);
    const { auditLog } = loadNodeConfig([], environment, workingDirectory);
    try {
      if (auditLog !== null)
        appendFileSync(resolve(workingDirectory, auditLog), '', { mode: FILE_MODE });
    } catch (error) {
      throw new ClusterError('wrong-settings', `AUDIT_LOG: ${String(error)}; correct the path.`);
    }
  }
}

/** Checks settings that do not fit a cluster on one host with its own certificates. */
function checkSingleHost({ local, options }: Layout): readonly Problem[] {
  const { nodes, ignored: unread } = local;
  const problems: Problem[] = [];
  const hosts = new Set(nodes?.map(({ host }) => host));
  if (hosts.size > 1 || [...hosts].some((host) => !isLoopback(host))) {
    const expected =
      `${COMMAND_NAMES.start} runs all nodes on this machine, so all must have the same address, such as 127.0.0.1; to use several ` +
      `machines, start each node on its own with ${COMMAND_NAMES.node}`;
    problems.push(problem('NODES', quote([...hosts].join(', ')), expected));
  }
  const { proxyHost } = local;
  const machine = thisMachine();
  if (
    proxyHost !== null &&
    !['0.0.0.0', '::'].includes(proxyHost) &&
    !isOwnHost(machine, proxyHost)
  ) {
    const expected = `expected an address of this machine (${formatAddresses(machine)}), or 0.0.0.0 for all`;
    problems.push(problem('PROXY_HOST', quote(proxyHost), expected));
  }
  const tls = unread.find((each) => each.startsWith('TLS_DIR '));
  if (tls !== undefined && options.tls !== true) {
    const expected =
      `this directory is for one process, but ${COMMAND_NAMES.start} runs several; remove the setting and use --tls, which creates a ` +
      'directory for each';
    problems.push(problem(tls, '', expected));
  }
  const certificateSetting = unread.find((each) =>
    OWN_CERTIFICATES.some(({ name }) => each.startsWith(`${name} `)),
  );
  if (certificateSetting !== undefined) {
    const expected = `${COMMAND_NAMES.start} makes its own certificates with --tls; to use yours, start the services with ${COMMAND_NAMES.node} and ${COMMAND_NAMES.proxy}`;
    problems.push(problem(certificateSetting, '', expected));
  }
  return problems;
}

/** Finds times for unknown nodes. Otherwise a typing error would have no visible effect. */
function checkElectionTimes({ record, options }: Layout): readonly Problem[] {
  const times = options.electionTimeout;
  if (times === undefined) return [];
  if (typeof times === 'string') {
    return times.trim() === '' ? [problem(ELECTION_FLAG, 'empty', ELECTION_FORM)] : [];
  }
  const known = record.nodes.flatMap(({ id, name }) => [String(id), name]);
  const nodes = record.nodes.map(({ id, name }) => `${id} (${name})`).join(', ');
  return Object.entries(times).flatMap(([key, time]) => {
    if (key.includes('=')) return [problem(ELECTION_FLAG, quote(key), 'this node appears twice')];
    if (time === '') return [problem(ELECTION_FLAG, quote(key), ELECTION_FORM)];
    if (known.includes(key)) return [];
    return [
      problem(
        ELECTION_FLAG,
        quote(`${key}=${time}`),
        `there is no such node; the nodes are ${nodes}`,
      ),
    ];
  });
}

/** Checks the settings of each process. A problem of several processes is listed once. */
function checkProcesses(layout: Layout): readonly Problem[] {
  const processes: (readonly [ProcessSettings, readonly Problem[]])[] = [
    ...layout.record.nodes.map((node) => tryLoad(nodeSettings(layout, node), loadNodeConfig)),
    ...layout.proxies.map((proxy) => tryLoad(proxySettings(layout, proxy), loadProxyConfig)),
  ];
  const found = new Map<string, { readonly problem: Problem; readonly names: string[] }>();
  for (const [{ name, environment }, problems] of processes) {
    for (const each of problems) {
      const named = attributeToFlag(each, environment, layout);
      const key = JSON.stringify(named);
      const group = found.get(key) ?? { problem: named, names: [] };
      group.names.push(name);
      found.set(key, group);
    }
  }
  return [...found.values()].map(({ problem: each, names }) =>
    names.length === processes.length ? each : { ...each, given: describeValue(each, names) },
  );
}

function tryLoad(
  settings: ProcessSettings,
  load: (
    argv: readonly string[],
    environment: ProcessSettings['environment'],
    directory: string,
  ) => unknown,
): readonly [ProcessSettings, readonly Problem[]] {
  try {
    load([], settings.environment, settings.workingDirectory);
    return [settings, []];
  } catch (error) {
    if (error instanceof ConfigError) return [settings, error.problems];
    throw error;
  }
}

/** Names the option instead of the environment variable if the user gave the value on the command line. */
function attributeToFlag(
  each: Problem,
  environment: ProcessSettings['environment'],
  { options }: Layout,
): Problem {
  const time = environment['ELECTION_TIMEOUT'];
  const isFromFlag = options.electionTimeout !== undefined && each.name === 'ELECTION_TIMEOUT';
  return isFromFlag && time !== undefined
    ? problem(ELECTION_FLAG, quote(time), each.expected)
    : each;
}

function describeValue(each: Problem, names: readonly string[]): string {
  return each.given === '' ? '' : `${each.given} for ${names.join(', ')}`;
}

function problem(name: string, text: string, expected: string): Problem {
  return { name, given: text, expected };
}

function quote(text: string): string {
  return JSON.stringify(text);
}
