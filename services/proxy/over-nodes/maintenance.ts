/** etcdserverpb.Maintenance. */
import { createHash } from 'node:crypto';
import { Status } from '../../../core/api/errors.js';
import { METHODS } from '../../../core/api/methods.js';
import { decodeViews, encode } from '../../../core/protobuf/index.js';
import {
  AlarmAction,
  AlarmType,
  RangeRequest,
  RangeResponse,
  type AlarmMember,
  type HashKVResponse,
  type StatusResponse,
} from '../../../proto/generated/messages.js';
import { AdminFailed } from '../../../runtime/rpc/admin.js';
import { decoding } from '../api/dispatch.js';
import { apiError } from '../api/errors.js';
import { ETCD_VERSION } from '../api/gateway/pages.js';
import type { ApiCall } from '../api/handler.js';
import type { AskLeader } from '../ask-leader.js';
import { pairsOf, type NodeCluster } from './cluster.js';
import type { ClusterFacts } from './cluster-facts.js';
import { isNodeId } from './members.js';

export function maintenanceHandlers(cluster: NodeCluster, askLeader: AskLeader) {
  const { facts } = cluster;
  return {
    Status: decoding(METHODS.Status, async (_request, call) => {
      if (facts.speaker !== null) await cluster.checkRights('status', call);
      return statusOf(facts);
    }),
    Alarm: decoding(METHODS.Alarm, async ({ action, alarm }, call) => {
      await cluster.checkRights(action === AlarmAction.GET ? 'list alarms' : 'change alarms', call);
      if (action === AlarmAction.ACTIVATE) {
        const text = 'alarms follow from the state of the cluster, and cannot be activated';
        throw apiError('unimplemented', text);
      }
      // An alarm ends by itself with its cause, so there is nothing to deactivate.
      const active = alarmsOf(facts);
      const alarms = active.filter((each) => alarm === AlarmType.NONE || each.alarm === alarm);
      return { header: facts.ownHeader(), alarms };
    }),
    // Deleted data leaves the memory and the files by itself.
    Defragment: decoding(METHODS.Defragment, async (_request, call) => {
      await cluster.checkRights('defragment', call);
      return { header: facts.ownHeader() };
    }),
    MoveLeader: decoding(METHODS.MoveLeader, async ({ targetID: to }, call) => {
      await cluster.checkRights('move leader', call);
      // To a node, 0 means any follower.
      if (!isNodeId(to)) throw apiError('bad-transferee');
      try {
        await askLeader(
          'change',
          (leader, ...others) => leader.transferLeadership({ to }, ...others),
          call,
        );
      } catch (error) {
        const status: number | null = error instanceof AdminFailed ? error.code : null;
        throw status === Status.invalidArgument ? apiError('bad-transferee') : error;
      }
      return { header: facts.ownHeader() };
    }),
    Hash: decoding(METHODS.Hash, (_request, call) => hashOf(cluster, 0, call)),
    HashKV: decoding(METHODS.HashKV, ({ revision }, call) => hashOf(cluster, revision, call)),
    Snapshot: () => {
      const text = 'there is no database file of etcd here; use `relevo backup`';
      return Promise.reject(apiError('unimplemented', text));
    },
    Downgrade: decoding(METHODS.Downgrade, async (_request, call) => {
      await cluster.checkRights('downgrade', call);
      throw apiError('unimplemented', "this is not etcd; see Relevo's documentation of releases");
    }),
  };
}

/** Of all pairs as of a revision; 0: the newest. It shows whether data have changed, but differs from the hash in etcd. */
async function hashOf(
  cluster: NodeCluster,
  revision: number,
  call: ApiCall,
): Promise<HashKVResponse> {
  await cluster.checkRights('hash', call);
  let hash = createHash('sha256');
  const all = encode(RangeRequest, { key: '\0', rangeEnd: '\0', revision });
  const last = await cluster.readInParts(all, call, (pairs, isFirst) => {
    if (isFirst) hash = createHash('sha256');
    hash.update(pairs);
  });
  const { header } = decodeViews(RangeResponse, last);
  return {
    header,
    hash: hash.update(pairsOf(last)).digest().readUInt32BE(),
    hashRevision: revision > 0 ? revision : (header?.revision ?? 0),
    // Unknown here.
    compactRevision: 0,
  };
}

/** Describes the leader, so that clients find it at this address. */
function statusOf(facts: ClusterFacts): StatusResponse {
  const { speaker, leader } = facts;
  if (speaker === null) throw apiError('no-leader', 'no node is connected to this proxy');
  const alarms = alarmsOf(facts).map(
    ({ memberID, alarm }) =>
      `memberID:${memberID} alarm:${alarm === AlarmType.CORRUPT ? 'CORRUPT' : 'NOSPACE'} `,
  );
  return {
    header: facts.ownHeader(),
    version: ETCD_VERSION,
    storageVersion: ETCD_VERSION.replace(/\d+$/, '0'),
    // `etcdctl endpoint status` divides by it.
    dbSize: Math.max(1, speaker.dataBytes),
    dbSizeInUse: Math.max(1, speaker.dataBytes),
    dbSizeQuota: speaker.dataLimitBytes,
    leader: leader?.nodeId ?? 0,
    raftIndex: speaker.commitIndex,
    raftTerm: facts.term,
    raftAppliedIndex: speaker.appliedIndex,
    errors: leader === null ? ['etcdserver: no leader', ...alarms] : alarms,
    isLearner: false,
    downgradeInfo: { enabled: false, targetVersion: '' },
  };
}

function alarmsOf(facts: ClusterFacts): AlarmMember[] {
  const corrupt = facts.states
    .filter(({ stateDifference }) => stateDifference !== undefined)
    .map(({ nodeId }) => ({ memberID: nodeId, alarm: AlarmType.CORRUPT }));
  return [...corrupt, ...spaceAlarmsOf(facts)];
}

/** All nodes have the same data, so one alarm is enough. */
function spaceAlarmsOf({ speaker }: ClusterFacts): AlarmMember[] {
  if (speaker === null || speaker.dataLimitBytes === 0) return [];
  if (speaker.dataBytes < speaker.dataLimitBytes) return [];
  return [{ memberID: speaker.nodeId, alarm: AlarmType.NOSPACE }];
}
