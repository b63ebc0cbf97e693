/**
 * Makes the other members elect a new leader at once when the leader is gone, instead of after their election timeout. It uses the
 * message with which etcd itself hands over the leadership (raft.proto, MsgTimeoutNow), on the port between members. So it is off
 * unless a setting enables it.
 */
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { SecureContextOptions } from 'node:tls';
import { encode, messageType, type Int64 } from '../../../../core/protobuf/index.js';

/** The beginning of `Message` in etcd's raft.proto. */
const RaftMessage = messageType<never, { type: number; to: Int64; from: Int64; term: number }>(
  'raftpb.Message',
  () => ({ type: 0, to: 0, from: 0, term: 0 }),
  [
    [1, 'type', 'uint32'],
    [2, 'to', 'unsignedId'],
    [3, 'from', 'unsignedId'],
    [4, 'term', 'uint64'],
  ],
);

const ANSWER_MS_MAX = 300;
/** raft.proto. */
const TIMEOUT_NOW = 14;
/** etcd refuses messages of much older releases. */
const CLUSTER_VERSION_MIN = '3.0.0';

/** A member that is left. */
export interface Survivor {
  readonly id: Int64;
  /** For clients, such as `http://10.0.0.7:2379`. */
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly term: number;
  readonly version: string;
}

/**
 * Asks this member to stand for election, if it has lost the leader as well. Otherwise only the proxy can't reach the leader, and
 * nothing happens. Returns whether it was asked.
 */
export async function nudge(
  { id, clientUrl, peerUrl, term, version }: Survivor,
  leader: Int64,
  clusterId: Int64,
  security: SecureContextOptions,
): Promise<boolean> {
  const metrics = await send(`${clientUrl}/metrics`, security, {});
  if (!hasLost(metrics, id, leader)) return false;
  const message = encode(RaftMessage, { type: TIMEOUT_NOW, to: id, from: leader, term });
  const headers = {
    'content-type': 'application/protobuf',
    'x-server-from': hexadecimal(leader),
    'x-server-version': version,
    'x-min-cluster-version': CLUSTER_VERSION_MIN,
    'x-etcd-cluster-id': hexadecimal(clusterId),
  };
  await send(`${peerUrl}/raft`, security, headers, message);
  return true;
}

/** Whether a member says that it has no connection to the leader. */
export function hasLost(metrics: string, member: Int64, leader: Int64): boolean {
  const labels = `{Local="${hexadecimal(member)}",Remote="${hexadecimal(leader)}"}`;
  return metrics.split('\n').includes(`etcd_network_active_peers${labels} 0`);
}

function hexadecimal(id: Int64): string {
  return id.toString(16);
}

/** Resolves with the text of the answer. With a body, it is a POST. */
function send(
  url: string,
  security: SecureContextOptions,
  headers: Readonly<Record<string, string>>,
  body?: Uint8Array,
): Promise<string> {
  const request = url.startsWith('https:') ? httpsRequest : httpRequest;
  const method = body === undefined ? 'GET' : 'POST';
  const options = { ...security, headers, method, timeout: ANSWER_MS_MAX };
  return new Promise((resolve, reject) => {
    const call = request(url, options, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (part: string) => {
        text += part;
      });
      response.on('end', () => resolve(text));
      response.on('error', reject);
    });
    call.on('timeout', () => call.destroy(new Error(`${url} did not answer`)));
    call.on('error', reject);
    call.end(body);
  });
}
