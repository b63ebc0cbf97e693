/**
 * Decides who may see the state of an etcd cluster on the dashboard. The proxy reads that state with its own rights. So it repeats
 * its calls with the rights of the viewer, and etcd decides.
 */
import type { Viewers } from '../backend.js';
import { wasRefused } from './failures.js';
import { NOBODY } from './login.js';
import type { EtcdMember } from './member.js';

const SHOWN_METHODS = ['Status', 'MemberList'] as const;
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

  async admits(token: string | null): Promise<boolean> {
    // Learners refuse most methods, for all users.
    const voters = [...this.#members.values()].filter(({ status }) => status?.isLearner === false);
    const ask = async (): Promise<boolean> => {
      const found = await Promise.any(voters.map((voter) => refusalAt(voter, token ?? NOBODY)));
      if (found !== null) throw found;
      return true;
    };
    const answer = await ask().catch((error: unknown) => {
      if (isRefusal(error)) return false;
      return token === null ? this.#isOpen : null;
    });
    if (answer === null) throw new Error(NO_ANSWER);
    if (token === null) this.#isOpen = answer;
    return answer;
  }
}

/** Resolves with etcd's error if it refuses the user, and otherwise with null. Rejects if the member does not answer. */
async function refusalAt(member: EtcdMember, token: string): Promise<Error | null> {
  try {
    for (const method of SHOWN_METHODS) {
      await member.ask(method, new Uint8Array(0), token, ASK_MS_MAX);
    }
    return null;
  } catch (error) {
    if (isRefusal(error)) return error as Error;
    throw error;
  }
}

/** Some releases give the errors about logins the status UNKNOWN. */
const isRefusal = (error: unknown): boolean =>
  wasRefused(error) || String(error).includes('auth: ');
