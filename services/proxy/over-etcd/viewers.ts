/**
 * Decides who may see the state of an etcd cluster on the dashboard. The proxy reads that state with its own rights. So it repeats
 * its calls with the rights of the viewer, and etcd decides.
 */
import { AuthenticateRequest } from '../../../proto/generated/etcd/rpc.js';
import { Login } from '../../../proto/generated/etcd/passing.js';
import type { User, Viewers } from '../backend.js';
import { wasRefused } from './failures.js';
import { NOBODY } from './call.js';
import type { EtcdMember } from './member.js';

const SHOWN_METHODS = ['Maintenance/Status', 'Cluster/MemberList'];
const ASK_MS_MAX = 3_000;
const NO_ANSWER =
  'no member of etcd answers, so your rights are unknown; see the log of the proxy, and try again';

export class EtcdViewers implements Viewers {
  readonly #members: ReadonlyMap<number, EtcdMember>;
  /** The last answer for a viewer without a login. It holds while no member answers, so that the page can show an outage. */
  #isOpen: boolean | null = null;

  constructor(members: ReadonlyMap<number, EtcdMember>) {
    this.#members = members;
  }

  async admits(user: User | null): Promise<boolean> {
    // Learners refuse most methods, for all users.
    const voters = [...this.#members.values()].filter(({ status }) => status?.isLearner === false);
    const answer = await Promise.any(voters.map((voter) => admitsAt(voter, user))).catch(() =>
      user === null ? this.#isOpen : null,
    );
    if (answer === null) throw new Error(NO_ANSWER);
    if (user === null) this.#isOpen = answer;
    return answer;
  }
}

/** Rejects if the member does not answer. */
async function admitsAt(member: EtcdMember, user: User | null): Promise<boolean> {
  try {
    const token = user === null ? NOBODY : await logIn(member, user);
    for (const method of SHOWN_METHODS) {
      await member.ask(method, new Uint8Array(0), token, ASK_MS_MAX);
    }
    return true;
  } catch (error) {
    if (wasRefused(error) || isAboutLogin(error)) return false;
    throw error;
  }
}

/** Some releases give these errors the status UNKNOWN. */
const isAboutLogin = (error: unknown): boolean => String(error).includes('auth: ');

async function logIn(member: EtcdMember, user: User): Promise<string> {
  const request = AuthenticateRequest.encode(user).finish();
  const response = await member.ask('Auth/Authenticate', request, NOBODY, ASK_MS_MAX);
  // An empty token would stand for the proxy itself.
  return Login.decode(response).token || NOBODY;
}
