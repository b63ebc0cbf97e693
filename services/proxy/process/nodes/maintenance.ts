/**
 * The handlers of etcd's service Maintenance in front of Relevo's nodes. `etcdctl endpoint status`, `alarm`, `defrag`
 * and `move-leader` call this service. Methods that have no meaning in Relevo answer in a way that keeps etcd's tools
 * working. Snapshot is in snapshot.ts.
 */
import { createHash } from 'node:crypto';
import { METHODS } from '#core/api/methods.js';
import { ETCD_CLUSTER_VERSION, ETCD_VERSION } from '#core/api/version.js';
import type { NodeState } from '#core/envelope/frames.js';
import { alarmName } from '#core/kv/index.js';
import { decode, decodeViews, encode } from '#core/protobuf/index.js';
import {
  AlarmAction,
  AlarmRequest,
  AlarmResponse,
  AlarmType,
  DowngradeAction,
  RangeRequest,
  RangeResponse,
  type AlarmMember,
  type DescribeClusterResponse,
  type HashKVResponse,
  type MemberDescription,
  type StatusResponse,
} from '#proto/generated/messages.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { isHalted } from '#runtime/rpc/admin/cluster-health.js';
import { UINT32_MAX } from '#runtime/rpc/transport/generated-codecs.js';
import { transferLeadership } from '#library/index.js';
import { withDecoding } from '../api/dispatch.js';
import { apiError } from '../api/errors.js';
import type { ApiCall } from '../api/handler.js';
import { extractPairs } from '../api/range-stream.js';
import type { ProxyContext } from '../backend.js';
import type { NodeCluster } from './cluster.js';
import type { ClusterFacts } from './cluster-facts.js';
import { OwnMember, withRemovedNodes } from './member-proxies.js';
import { isNodeId } from './members.js';

export function createMaintenanceHandlers(cluster: NodeCluster, proxy: ProxyContext) {
  const { facts } = cluster;
  const ownMember = new OwnMember(proxy.isOwnHost);
  return {
    Status: withDecoding(METHODS.Status, async (_request, call) => {
      if (facts.representative === null) throw noNodeError();
      const description = await cluster.describe('best-effort', call);
      const nodes = withRemovedNodes(description.members, proxy.configuredNodes);
      const member = await ownMember.find(nodes, proxy.advertised());
      return member === null
        ? buildStatus(facts, description)
        : buildMemberStatus(facts, description, member, proxy.clusterView());
    }),
    Alarm: withDecoding(METHODS.Alarm, (request, call) => answerAlarm(cluster, request, call)),
    // The nodes free deleted data by themselves, so this does nothing. As in etcd, the response has no header.
    Defragment: withDecoding(METHODS.Defragment, async (_request, call) => {
      await cluster.checkRights('defragment', call);
      return {};
    }),
    MoveLeader: withDecoding(METHODS.MoveLeader, async ({ targetID: to }, call) => {
      const method = METHODS.TransferLeadership;
      // An impossible id becomes the highest id, which no voter has. The id 0 would mean "any follower".
      await transferLeadership({ to: isNodeId(to) ? to : UINT32_MAX }, async (request) =>
        decode(method.response, await cluster.send(method, encode(method.request, request), call)),
      );
      return {};
    }),
    Hash: withDecoding(METHODS.Hash, (_request, call) => hashKeys(cluster, 0, call)),
    HashKV: withDecoding(METHODS.HashKV, ({ revision }, call) => hashKeys(cluster, revision, call)),
    Downgrade: withDecoding(METHODS.Downgrade, async ({ action, version }, call) => {
      await cluster.checkRights('downgrade', call);
      if (action === DowngradeAction.CANCEL) {
        return { header: facts.ownHeader(), version: ETCD_CLUSTER_VERSION };
      }
      // No release of etcd can read the files of the nodes, so no version is a valid target.
      const isVersion = /^\d+\.\d+(?:\.\d+(?:[-+][\w.+-]+)?)?$/.test(version);
      throw apiError(isVersion ? 'bad-downgrade-target' : 'bad-downgrade-format');
    }),
  };
}

const noNodeError = (): Error => apiError('no-leader', 'no node is connected to this proxy');

async function answerAlarm(
  cluster: NodeCluster,
  request: AlarmRequest,
  call: ApiCall,
): Promise<AlarmResponse> {
  const { action, alarm, memberID } = request;
  if (action !== AlarmAction.GET) {
    const changed = await cluster.send(METHODS.ChangeAlarm, encode(AlarmRequest, request), call);
    const response = decode(AlarmResponse, changed);
    if (action === AlarmAction.ACTIVATE || response.alarms.length > 0) return response;
  }
  // GET lists the active alarms. A DEACTIVATE that cleared nothing lists the alarm too: an alarm that the cluster
  // raised itself stays active until its cause is gone.
  const description = await cluster.describe('best-effort', call);
  const alarms = listAlarms(cluster.facts.states, description).filter((active) =>
    action === AlarmAction.GET
      ? alarm === AlarmType.NONE || active.alarm === alarm
      : active.alarm === alarm && active.memberID === memberID,
  );
  return { header: description.header, alarms };
}

/**
 * Hashes all pairs at a revision, or at the newest revision if `revision` is 0. The hash shows whether data has
 * changed, but can't be compared with a hash from etcd.
 */
async function hashKeys(
  cluster: NodeCluster,
  revision: number,
  call: ApiCall,
): Promise<HashKVResponse> {
  await cluster.checkRights('hash', call);
  let hash = createHash('sha256');
  const allKeys = encode(RangeRequest, { key: '\0', rangeEnd: '\0', revision });
  const lastPart = await cluster.readInParts(allKeys, call, (pairs, isFirst) => {
    // The range may start again after a failover, so earlier parts must not count.
    if (isFirst) hash = createHash('sha256');
    hash.update(pairs);
  });
  const { header } = decodeViews(RangeResponse, lastPart);
  const { compactRevision } = await cluster.describe('best-effort', call);
  return {
    header,
    hash: hash.update(extractPairs(lastPart)).digest().readUInt32BE(),
    hashRevision: revision === 0 ? (header?.revision ?? 0) : revision,
    // etcd reports -1 before the first compaction.
    compactRevision: compactRevision === 0 ? -1 : compactRevision,
  };
}

/**
 * The status of a proxy beside a member. Tools take each error for a fault of that member, so the errors name no fault
 * of another node.
 */
function buildMemberStatus(
  facts: ClusterFacts,
  description: DescribeClusterResponse,
  { id, name, isLearner }: MemberDescription,
  { nodes }: ClusterView,
): StatusResponse {
  const ownStates = facts.states.filter(({ nodeId }) => nodeId === id);
  const status = buildStatus(facts, description, ownStates);
  const faults = nodes
    .filter(({ state }) => state?.nodeId === id)
    .filter((node) => ['unreachable', 'silent'].includes(node.problem) || isHalted(node))
    .map(({ problemText }) => `member ${name || id} is down: ${problemText}`);
  return {
    ...status,
    header: facts.header(id, facts.revision),
    isLearner,
    errors: [...faults, ...status.errors],
  };
}

/**
 * Reports the leader's status as our own, so that clients that search for the leader stay at this proxy. The errors
 * show which of `states` have diverged.
 */
function buildStatus(
  facts: ClusterFacts,
  description: DescribeClusterResponse,
  states = facts.states,
): StatusResponse {
  const { representative, leader } = facts;
  if (representative === null) throw noNodeError();
  const { dataBytes, appliedIndex } = description;
  const alarms = listAlarms(states, description).map(({ memberID, alarm }) => {
    const member = memberID === 0 ? '' : `memberID:${memberID} `;
    return `${member}alarm:${alarmName(alarm)}`;
  });
  return {
    header: facts.ownHeader(),
    version: ETCD_VERSION,
    storageVersion: `${ETCD_CLUSTER_VERSION}.0`,
    // The size is never 0, because `etcdctl endpoint status` divides by the size.
    dbSize: Math.max(1, dataBytes),
    dbSizeInUse: Math.max(1, dataBytes),
    dbSizeQuota: representative.dataLimitBytes,
    leader: leader?.nodeId ?? 0,
    raftIndex: Math.max(representative.commitIndex, appliedIndex),
    raftTerm: facts.term,
    raftAppliedIndex: Math.max(representative.appliedIndex, appliedIndex),
    errors: leader === null ? ['etcdserver: no leader', ...alarms] : alarms,
    isLearner: false,
    downgradeInfo: { enabled: false, targetVersion: '' },
  };
}

/** Lists the replicated alarms, plus CORRUPT for each diverged node. That node stops itself, so writes continue. */
function listAlarms(
  states: readonly NodeState[],
  { alarms }: DescribeClusterResponse,
): AlarmMember[] {
  const corruptionAlarms = states
    .filter(({ stateDifference }) => stateDifference !== undefined)
    .map(({ nodeId }) => ({ memberID: nodeId, alarm: AlarmType.CORRUPT }));
  return [...corruptionAlarms, ...alarms];
}
