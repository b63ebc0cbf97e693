/**
 * Decides who may see the state of an etcd cluster on the dashboard. The proxy reads that state with its own rights. So
 * the proxy repeats these calls with the rights of the viewer, and etcd decides.
 */
import type { Viewers } from '../backend.js';
import { wasRefused } from './failures.js';
import { ANONYMOUS } from './login.js';
import type { EtcdMember } from './member.js';

/** The methods whose results the dashboard shows. */
const DASHBOARD_METHODS = ['Status', 'MemberList'] as const;
const CALL_TIMEOUT_MS = 3_000;
const NO_ANSWER =
  'no member of etcd answers, so your rights are unknown; see the log of the proxy, and try again';

export class EtcdViewers implements Viewers {
  readonly #members: ReadonlyMap<number, EtcdMember>;
  /**
   * etcd's last decision about a viewer without a login, or null before the first decision. This decision applies
   * during an outage.
   */
  #admitsAnonymous: boolean | null = null;

  constructor(members: ReadonlyMap<number, EtcdMember>) {
    this.#members = members;
  }

  async admits(token: string | null): Promise<boolean> {
    // Learners refuse most methods, for all users.
    const voters = [...this.#members.values()].filter(({ status }) => status?.isLearner === false);
    const checks = voters.map((voter) => isAdmittedBy(voter, token ?? ANONYMOUS));
    const answer = await Promise.any(checks).catch(() =>
      token === null ? this.#admitsAnonymous : null,
    );
    if (answer === null) throw new Error(NO_ANSWER);
    if (token === null) this.#admitsAnonymous = answer;
    return answer;
  }
}

/** Whether the member lets this user read the member's state. Rejects if the member does not answer. */
async function isAdmittedBy(member: EtcdMember, token: string): Promise<boolean> {
  try {
    for (const method of DASHBOARD_METHODS) {
      await member.invoke(method, new Uint8Array(0), token, CALL_TIMEOUT_MS);
    }
    return true;
  } catch (error) {
    // Some releases give the errors about logins the status UNKNOWN.
    if (wasRefused(error) || String(error).includes('auth: ')) return false;
    throw error;
  }
}
