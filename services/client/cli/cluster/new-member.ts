/** Parses the arguments of `relevo member add`, and builds the instructions for starting the new node. */
import { clusterNameOf } from '#core/identity/cluster-id.js';
import type { MemberList } from '#proto/generated/relevo/v1/admin.js';
import { parseNodeAddress, formatNodeAddress, nodeName } from '#runtime/config/index.js';
import { isLoopback } from '#runtime/tls/index.js';
import { shellQuote } from '#core/text/shell-quote.js';
import type { Invocation } from '../invocation.js';
import { PreconditionFailed, UsageError } from '../exit-code.js';

export interface NewMember {
  readonly id: number;
  /** The name and the address may be empty. The node then reports both when it connects. */
  readonly name: string;
  /** `HOST:PORT`, written as in the setting NODES. */
  readonly address: string;
}

/**
 * Returns the member that the arguments describe. If it was already added as a learner (a member without a vote), it
 * keeps its id. Throws a `UsageError` for invalid arguments, and a `PreconditionFailed` if another member has the id,
 * the name or the address.
 */
export function resolveNewMember(
  list: MemberList,
  nameOrId: string,
  addressArgument: string,
): NewMember {
  const requested = parseArguments(list, nameOrId, addressArgument);
  const { name, address } = requested;
  const existing = list.members.find(
    (each) => (name !== '' && each.name === name) || (address !== '' && each.address === address),
  );
  if (existing === undefined) {
    if (!list.members.some(({ id }) => id === requested.id)) return requested;
    throw new PreconditionFailed(`node ${requested.id} is already a member; choose another id`);
  }
  const isSameNode = name === '' ? existing.id === requested.id : existing.name === name;
  // The operator has repeated an earlier `member add`, which is not an error.
  if (existing.learner && isSameNode && existing.address === address)
    return { ...requested, id: existing.id };
  const duplicate = existing.address === address ? `address ${address}` : `name ${name}`;
  throw new PreconditionFailed(
    `a member already has the ${duplicate}; choose another, or first run: relevo member remove ${existing.name || existing.id}`,
  );
}

/**
 * Accepts `NAME ADDRESS`, which gets the next unused id, and the forms without a name: `ID`, `ID ADDRESS` and
 * `ID=ADDRESS`. An address is `HOST[:PORT]`. `addressArgument` is empty if the user gave only one argument.
 */
function parseArguments(
  { nextId }: MemberList,
  nameOrId: string,
  addressArgument: string,
): NewMember {
  const [, id, inlineAddress] = /^(\d{1,10})(?:=(.+))?$/.exec(nameOrId) ?? [];
  // `ID=ADDRESS` followed by a second address is rejected below, as an invalid name.
  if (id !== undefined && (inlineAddress === undefined || addressArgument === '')) {
    const address = inlineAddress ?? addressArgument;
    return { id: Number(id), name: '', address: address === '' ? '' : normalizeAddress(address) };
  }
  const usageHint = 'expected a name and an address, as in: member add dee 10.0.0.4';
  if (addressArgument === '') throw new UsageError(usageHint);
  // A name of only digits and dots is probably an IP address in the wrong position.
  if (nodeName.parse(nameOrId) === null || /^[\d.]+$/.test(nameOrId)) {
    throw new UsageError(`"${nameOrId}" is not a name; ${usageHint}`);
  }
  return { id: nextId, name: nameOrId, address: normalizeAddress(addressArgument) };
}

function normalizeAddress(text: string): string {
  const node = parseNodeAddress(text);
  if (node !== null) return formatNodeAddress(node);
  throw new UsageError(`"${text}" is not an address; expected HOST, or HOST:PORT`);
}

/** Returns the steps that start the new node and make it a voter. The steps use TLS if this client does. */
export function joinInstructions(
  invocation: Invocation,
  list: MemberList,
  member: NewMember,
): string {
  const { id, name, address } = member;
  const host = parseNodeAddress(address)?.host ?? 'HOST';
  const nodes = list.members.map((each) => `${each.id}=${each.address || 'HOST:PORT'}`).join(',');
  const hasTls = invocation.settings.tls !== null;
  const isLocal = isLoopback(host);
  const settings = [
    `NODES=${nodes}`,
    `NODE_ID=${id}`,
    ...(name === '' ? [] : [`NODE_NAME=${name}`]),
    `CLUSTER_NAME=${clusterNameOf(list.clusterId)}`,
    'CLUSTER_STATE=existing',
    ...(hasTls ? ['TLS_DIR=NODE_CERTS'] : []),
    ...(hasTls || isLocal ? [] : ['PLAINTEXT=all']),
  ].map(indent);
  const tlsFlag = hasTls ? '--certificates NODE_CERTS' : '--plaintext';
  const entry = `${id}=${name || 'NAME'}@${host}`;
  const certificateStep = [
    "Create its certificate beside the cluster's others, and copy the new directory (NODE_CERTS below) to its host:",
    indent(`${invocation.cli.command} certs DIRECTORY --nodes ${shellQuote(entry)}`),
  ];
  const startStep = isLocal
    ? ['Start a follower with an empty data directory, and these settings:', ...settings]
    : [
        'Start it on its host, with an empty data directory:',
        indent(`sudo bash install.sh follower ${shellQuote(nodes)} --join ${tlsFlag}`),
        '   Or start a follower by hand, with these lines in its .env:',
        ...settings,
      ];
  const promoteStep = [
    'Make it a voter:',
    indent(`${invocation.cli.command} member promote ${name || id}`),
  ];
  const steps = [...(hasTls ? [certificateStep] : []), startStep, promoteStep];
  const label = name || `node ${id}`;
  const numbered = steps.map((lines, index) => `${index + 1}. ${lines.join('\n')}\n`);
  const warning = isLocal || address === '' ? '' : loopbackWarning(list);
  return `${label} is a learner now: it does not vote yet.\n${warning}${numbered.join('')}`;
}

/** Returns an empty text unless a member has a loopback address, which a new host would take for its own. */
function loopbackWarning({ members }: MemberList): string {
  const local = members.filter(({ address }) => isLoopback(parseNodeAddress(address)?.host ?? ''));
  if (local.length === 0) return '';
  const names = local.map(({ name, id, address }) => `${name || id} at ${address}`).join(', ');
  return (
    `No other host can reach ${names}. If the nodes have different hosts, first restart each such node with\n` +
    'the address of its host in NODES and in MOVED_TO, and each proxy with the new NODES. All of them then need\n' +
    'TLS or PLAINTEXT=all (docs/operate.md#move-a-node). Then repeat this command.\n'
  );
}

const indent = (line: string): string => `     ${line}`;
