/**
 * `relevo member` lists and changes the members of the cluster. A new node joins as a learner, and is promoted to a
 * voter when it has caught up (Raft dissertation, section 4.2.1), so that it never delays commits.
 */
import { setTimeout as pause } from 'node:timers/promises';
import {
  MemberChangeType,
  type Member,
  type MemberChange,
  type MemberList,
} from '../../../../proto/generated/relevo/v1/admin.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, Interrupted, PreconditionFailed, UsageError } from '../exit-code.js';
import { joinInstructions, newMember } from '../cluster/new-member.js';
import { duration } from '../option-values.js';
import { leaderOf, StatusUnavailable } from '../cluster/status-client.js';
import { numberOption } from '../command.js';
import { withSubcommands, type Actions } from './subcommands.js';

const WAIT_MS_MAX = 600_000;
const LOOK_MS = 200;
const ELECTION_MS_MAX = 5_000;
const TELL_EVERY_MS = 5_000;

const { MEMBER_CHANGE_TYPE_ADD: ADD, MEMBER_CHANGE_TYPE_PROMOTE: PROMOTE } = MemberChangeType;
const { MEMBER_CHANGE_TYPE_REMOVE: REMOVE, MEMBER_CHANGE_TYPE_UPDATE: UPDATE } = MemberChangeType;

type Action = (invocation: Invocation, change: Change) => Promise<MemberList>;

interface Change {
  /** The id or the name of a member; for `add`: a new name, or `ID=HOST:PORT`. */
  readonly node: string;
  readonly address: string;
  readonly waitMs: number;
}

const ACTIONS: Actions<Action> = {
  list: ['', (invocation) => invocation.members()],
  add: ['NAME [HOST]', add],
  promote: [
    'NODE',
    async (invocation, { node, waitMs }) =>
      promoted(invocation, memberOf(await invocation.members(), node).id, waitMs),
  ],
  remove: [
    'NODE',
    async (invocation, { node }) =>
      removed(invocation, memberOf(await invocation.members(), node).id),
  ],
  replace: ['NODE', replace],
  update: [
    'NODE HOST:PORT',
    async (invocation, { node, address }) =>
      changed(invocation, {
        type: UPDATE,
        id: memberOf(await invocation.members(), node).id,
        address,
      }),
  ],
};

export const member = withSubcommands(
  'member',
  'show or change the members',
  ACTIONS,
  async (run, { invocation, words: [node = '', address = ''], options }) => {
    const waitMs = numberOption(options, 'wait') ?? WAIT_MS_MAX;
    show(invocation, await run(invocation, { node, address, waitMs }));
    return ExitCode.ok;
  },
  {
    options: (parser) =>
      parser.option(
        '--wait <time>',
        'how long `promote` and `replace` wait until the node has the log (default: 600s)',
        duration,
      ),
    help: `
To replace a host that is gone:
  member remove ada
  member add dee 10.0.0.4     prints how to start the new node; the default port is 6787
  member promote dee          waits until it has the data, and makes it a voter
Until then the new node is a learner: it gets the data and answers reads, but does not vote.
"add ID=HOST:PORT" adds a node with an id that you choose.
"replace" is for a node that has lost its data but keeps its id and address: it removes, adds and promotes the node.
"update" is for a moved node that cannot reach the others. Any other node reports its new address when it starts.`,
  },
);

/** A second run with the same arguments changes nothing, and prints the instructions again. */
async function add(invocation: Invocation, { node, address }: Change): Promise<MemberList> {
  const before = await invocation.members();
  const joining = newMember(before, node, address);
  const isAdded = before.members.some(({ id, learner }) => id === joining.id && learner);
  const after = isAdded ? before : await changed(invocation, { type: ADD, ...joining });
  invocation.print.note(joinInstructions(invocation, after, joining));
  return after;
}

/** Removes a node, adds it again as a learner, and promotes it. It skips the steps that an interrupted run has done. */
async function replace(invocation: Invocation, { node, waitMs }: Change): Promise<MemberList> {
  const before = await invocation.members();
  const found = before.members.find((each) => isNamed(each, node));
  // An interrupted run may have removed the node. Then only its id can name it.
  const isId = Number.isInteger(Number(node)) && Number(node) >= 1;
  const id = found === undefined && isId ? Number(node) : memberOf(before, node).id;
  const address = found?.address ?? '';
  if (found !== undefined && !found.learner) {
    await removed(invocation, id);
    invocation.print.note(`node ${id}: removed`);
  }
  if (found === undefined || !found.learner) {
    await changed(invocation, { type: ADD, id, address, name: found?.name ?? '' });
    invocation.print.note(
      `node ${id}: added again, as a learner; if it does not run yet, start it with its empty disk`,
    );
  }
  return promoted(invocation, id, waitMs);
}

/**
 * Removes a member. A leader first transfers its leadership, so that writes continue. The transfer is skipped if the
 * other voters have no majority, because the removal will then be refused.
 */
async function removed(invocation: Invocation, id: number): Promise<MemberList> {
  const status = await invocation.status();
  if (leaderOf(status)?.nodeId === id) {
    const { members } = await invocation.members();
    const others = members.filter((each) => each.id !== id && !each.learner).map((each) => each.id);
    const down = status.nodes.filter(
      (node) => !node.connected && others.includes(node.state?.nodeId ?? 0),
    );
    if (2 * down.length < others.length) await invocation.transfer(0);
  }
  return changed(invocation, { type: REMOVE, id, address: '' });
}

/** Retries the change while there is no leader, or while the previous change is not committed yet. */
async function changed(invocation: Invocation, change: MemberChange): Promise<MemberList> {
  const end = invocation.cli.now() + ELECTION_MS_MAX;
  for (;;) {
    try {
      return await invocation.changeMember(change);
    } catch (error) {
      if (!(error instanceof StatusUnavailable) || invocation.cli.now() >= end) throw error;
      await pause(LOOK_MS);
    }
  }
}

/** Retries the promotion until the leader accepts it, which it does when the learner has almost the whole log. */
async function promoted(invocation: Invocation, id: number, waitMs: number): Promise<MemberList> {
  const end = invocation.cli.now() + waitMs;
  let tellAt = invocation.cli.now();
  for (;;) {
    const now = await invocation.members();
    const found = now.members.find((each) => each.id === id);
    if (found === undefined) throw new UsageError(`node ${id} is not a member; add it first`);
    if (!found.learner) return now;
    const reason = await invocation
      .changeMember({ type: PROMOTE, id, address: '' })
      .catch(whyNotYet);
    if (typeof reason !== 'string') return reason;
    if (invocation.signal.aborted) throw new Interrupted();
    if (invocation.cli.now() >= end) {
      throw new PreconditionFailed(
        `${reason}. Node ${id} is still a learner; check that it runs, and try again`,
      );
    }
    if (invocation.cli.now() >= tellAt) {
      tellAt += TELL_EVERY_MS;
      invocation.print.note(`waiting: ${reason}`);
    }
    await pause(LOOK_MS);
  }
}

function whyNotYet(error: unknown): string {
  if (error instanceof StatusUnavailable) return error.message.replace(/#(\d+)/g, 'node $1');
  throw error;
}

const isNamed = ({ id, name }: Member, wanted: string): boolean =>
  String(id) === wanted || name === wanted;

function memberOf({ members }: MemberList, wanted: string): Member {
  const found = members.find((each) => isNamed(each, wanted));
  if (found !== undefined) return found;
  const known = members.map(({ id, name }) => (name === '' ? String(id) : `${id} (${name})`));
  throw new UsageError(`there is no member ${wanted}; the members are ${known.join(', ')}`);
}

function show({ print }: Invocation, { clusterId, members }: MemberList): void {
  if (print.isJson) {
    print.json({ clusterId, members });
    return;
  }
  const rows = members.map(({ id, name, address, learner }) => [
    String(id),
    name || '-',
    learner ? 'learner' : 'voter',
    address || '-',
  ]);
  print.table(['ID', 'NAME', 'ROLE', 'ADDRESS'], rows);
}
