/**
 * Calls a member of etcd directly, without the router. The router may hold a request until there is a leader, but a
 * status or a health check needs its answer even without one. Both kinds of call reject with a RelevoError.
 */
import type { MethodName } from '#core/api/methods.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { decode, encode } from '#core/protobuf/index.js';
import { MemberListRequest, StatusResponse } from '#proto/generated/messages.js';
import { apiError } from '../api/errors.js';
import type { ApiCall } from '../api/handler.js';
import { timeLeftMs } from '../api/open-call.js';
import { toClientError } from './failures.js';
import { clientToken } from './login.js';
import type { EtcdMember } from './member.js';
import type { EtcdMembers } from './members.js';

/** The timeout of a client's call that has no deadline. */
const DEFAULT_TIMEOUT_MS = 5_000;

/** Makes a client's call at the leader, or else at any connected member. */
export async function invokeAny(
  members: EtcdMembers,
  method: MethodName,
  request: Uint8Array,
  call: ApiCall,
): Promise<Uint8Array> {
  const timeoutMs = timeLeftMs(call) || DEFAULT_TIMEOUT_MS;
  const token = clientToken(call.caller);
  const response = chooseMember(members).invoke(method, request, token, timeoutMs);
  return response.catch((error: unknown) => Promise.reject(toClientError(error)));
}

/** Reads the alarms as the proxy's user. MemberList is the linearizable read, because it needs no key permission. */
export async function readAlarms(
  members: EtcdMembers,
  isLinearizable: boolean,
  call: ApiCall,
): Promise<string[]> {
  const invoke = chooseMember(members).asProxy(timeLeftMs(call));
  try {
    if (isLinearizable)
      await invoke('MemberList', encode(MemberListRequest, { linearizable: true }));
    const { errors } = decode(StatusResponse, await invoke('Status', NO_BYTES));
    return errors.flatMap((text) => /alarm:\s*(\w+)/.exec(text)?.slice(1) ?? []);
  } catch (error) {
    throw toClientError(error);
  }
}

/** Prefers the leader, then another voter, and then a learner. */
function chooseMember(members: EtcdMembers): EtcdMember {
  const member = members.preferredVoter ?? members.connectedMembers.at(-1);
  if (member === undefined) throw apiError('no-leader');
  return member;
}
