/** etcdserverpb.Maintenance. */
import { createHash } from 'node:crypto';
import { status } from '@grpc/grpc-js';
import { RelevoError } from '../../client/index.js';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmType,
  type AlarmMember,
  type HashKVResponse,
  type MaintenanceServer,
  type StatusResponse,
} from '../../../proto/generated/etcd/rpc.js';
import { KeyValue } from '../../../proto/generated/relevo/v1/kv.js';
import { AdminFailed } from '../../../runtime/rpc/admin.js';
import { UINT32_MAX } from '../../../runtime/rpc/transport/wire.js';
import type { AskLeader } from '../ask-leader.js';
import { read, type Call, type UnaryCalls } from '../unary-calls.js';
import type { ClusterFacts } from './cluster-facts.js';
import { badTransferee, failureOf, notSupported } from './errors.js';
import { checkRights } from './rights.js';

/** The version of etcd whose API this is. Some clients use newer functions only if it is high enough. */
export const ETCD_VERSION = '3.7.4';

const ALL_KEYS = Uint8Array.of(0);

export function maintenanceService(
  calls: UnaryCalls,
  facts: ClusterFacts,
  askLeader: AskLeader,
): MaintenanceServer {
  return {
    status: calls.handler(async (_request, ask) => {
      if (facts.speaker !== null) await checkRights(ask, facts, 'status');
      return statusOf(facts);
    }, failureOf),
    alarm: calls.handler(async ({ action, alarm }, ask) => {
      await checkRights(ask, facts, action === AlarmAction.GET ? 'list alarms' : 'change alarms');
      if (action === AlarmAction.ACTIVATE) {
        throw notSupported('alarms follow from the state of the cluster, and cannot be activated');
      }
      // An alarm ends by itself with its cause, so there is nothing to deactivate.
      const active = alarmsOf(facts);
      const alarms = active.filter((each) => alarm === AlarmType.NONE || each.alarm === alarm);
      return { header: facts.ownHeader(), alarms };
    }, failureOf),
    // Deleted data leaves the memory and the files by itself.
    defragment: calls.handler(async (_request, ask) => {
      await checkRights(ask, facts, 'defragment');
      return { header: facts.ownHeader() };
    }, failureOf),
    moveLeader: calls.handler(async ({ targetID: to }, ask, call) => {
      await checkRights(ask, facts, 'move leader');
      // To a node, 0 means any follower.
      if (to === 0 || to > UINT32_MAX) throw badTransferee();
      try {
        await askLeader(
          'change',
          (leader, ...others) => leader.transferLeadership({ to }, ...others),
          call,
        );
      } catch (error) {
        const isNoVoter = error instanceof AdminFailed && error.code === status.INVALID_ARGUMENT;
        throw isNoVoter ? badTransferee() : error;
      }
      return { header: facts.ownHeader() };
    }, failureOf),
    hash: calls.handler(async (_request, ask, call) => {
      await checkRights(ask, facts, 'hash');
      const { header, hash } = await hashOf(calls, facts, call, 0);
      return { header, hash };
    }, failureOf),
    hashKv: calls.handler(async ({ revision }, ask, call) => {
      await checkRights(ask, facts, 'hash');
      return hashOf(calls, facts, call, revision);
    }, failureOf),
    snapshot: (call) => {
      const text = 'there is no database file of etcd here; use `relevo backup`';
      call.emit('error', failureOf(notSupported(text)));
    },
    downgrade: calls.handler<unknown, never>(async (_request, ask) => {
      await checkRights(ask, facts, 'downgrade');
      throw notSupported("this is not etcd; see Relevo's documentation of releases");
    }, failureOf),
  };
}

/** Of all pairs as of a revision; 0: the newest. It shows whether data have changed, but differs from the hash in etcd. */
async function hashOf(
  calls: UnaryCalls,
  facts: ClusterFacts,
  call: Call,
  asked: number,
): Promise<HashKVResponse> {
  let hash = createHash('sha256');
  const keys = { key: ALL_KEYS, rangeEnd: ALL_KEYS, revision: asked };
  const options = { limit: 0, keysOnly: false, countOnly: false, stale: false };
  const all = read({ $case: 'range', value: { ...keys, ...options } }, false);
  const { servedBy, revision } = await calls.readInParts(call, all, (pairs, isFirst) => {
    if (isFirst) hash = createHash('sha256');
    for (const pair of pairs) hash.update(KeyValue.encode(pair).finish());
  });
  return {
    header: facts.header(servedBy, revision),
    hash: hash.digest().readUInt32BE(),
    hashRevision: asked === 0 ? revision : asked,
    // Unknown here.
    compactRevision: 0,
  };
}

/** Describes the leader, so that clients find it at this address. */
function statusOf(facts: ClusterFacts): StatusResponse {
  const { speaker, leader } = facts;
  if (speaker === null) {
    throw new RelevoError('no-leader', 'not-done', 'no node is connected to this proxy');
  }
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
