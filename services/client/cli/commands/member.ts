/**
 * `relevo member` lists and changes the members of the cluster. A new node joins as a learner, and is promoted to a
 * voter when it has caught up (Raft dissertation, section 4.2.1), so that it never delays commits.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Member, MemberList } from '#proto/generated/relevo/v1/admin.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { RelevoError, type MemberChange } from '#library/index.js';
import type { Invocation } from '../invocation.js';
import {
  asPartlyDone,
  ExitCode,
  Interrupted,
  PreconditionFailed,
  UsageError,
} from '../exit-code.js';
import { joinInstructions, resolveNewMember } from '../cluster/new-member.js';
import { parseDurationMs } from '../option-values.js';
import { AdminRefused, withNodeNames } from '../cluster/status-client.js';
import { withSubcommands, type Actions } from '../subcommands.js';

const DEFAULT_WAIT_MS = 600_000;
/** The pause between attempts to promote a learner. Each refused attempt adds an entry to the log. */
const RETRY_INTERVAL_MS = 500;
const REASON_INTERVAL_MS = 5_000;

type Action = (invocation: Invocation, change: MemberArguments) => Promise<MemberList>;

interface MemberArguments {
  /** The id or the name of a member. For `add` it is a new name, or `ID=HOST:PORT`. */
  readonly node: string;
  readonly address: string;
  readonly waitMs: number;
}

const ACTIONS: Actions<Action> = {
  list: ['', (invocation) => invocation.members()],
  add: ['NAME [HOST]', add],
  promote: ['NODE', promote],
  remove: ['NODE', remove],
  replace: ['NODE', replace],
  update: ['NODE HOST', update],
};

export const member = withSubcommands(
  'member',
  'show or change the members',
  ACTIONS,
  async (run, invocation, [node = '', address = ''], options: { wait?: number }) => {
    const waitMs = options.wait ?? DEFAULT_WAIT_MS;
    const members = await run(invocation, { node, address, waitMs }).catch((error: unknown) => {
      const isRefusal =
        error instanceof AdminRefused ||
        (error instanceof RelevoError && error.outcome === 'refused');
      throw isRefusal ? new PreconditionFailed(error.message) : error;
    });
    printMembers(invocation, members);
    return ExitCode.ok;
  },
  {
    options: (parser) =>
      parser.option(
        '--wait <time>',
        'how long `promote` and `replace` wait until the node has the log (default: 600s)',
        parseDurationMs,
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

/** Adds a learner. A second run with the same arguments only prints the instructions again. */
async function add(
  invocation: Invocation,
  { node, address }: MemberArguments,
): Promise<MemberList> {
  const before = await readCommitted(invocation);
  if (before.overEtcd) return addToEtcd(invocation, before, node, address);
  const joining = resolveNewMember(before, node, address);
  const isAlreadyLearner = before.members.some(({ id, learner }) => id === joining.id && learner);
  const after = isAlreadyLearner
    ? before
    : await changeMember(invocation, before, { action: 'add', ...joining });
  invocation.print.note(joinInstructions(invocation, after, joining));
  return after;
}

/** Returns the committed members. `invocation.members` reads one node's log, which may be behind or not committed. */
async function readCommitted(invocation: Invocation): Promise<MemberList> {
  const listed = await invocation.members();
  if (listed.overEtcd) return listed;
  const { cluster } = await invocation.client();
  const { members, nextId } = await cluster.members(invocation.callOptions());
  const matchIndexOf = (id: number): number =>
    listed.members.find((each) => each.id === id)?.matchIndex ?? 0;
  return {
    ...listed,
    nextId,
    members: members.map((each) => ({ ...each, matchIndex: matchIndexOf(each.id) })),
  };
}

async function addToEtcd(
  invocation: Invocation,
  before: MemberList,
  name: string,
  address: string,
): Promise<MemberList> {
  if (!/^https?:\/\//.test(address)) {
    throw new UsageError(
      'a member of etcd needs a name and a peer URL, as in: member add dee http://10.0.0.4:2380',
    );
  }

  const isAlreadyLearner = before.members.some((each) => each.address === address && each.learner);
  const after = isAlreadyLearner
    ? before
    : await changeMember(invocation, before, { action: 'add', id: 0, address });

  // etcd learns the name only when the member has started.
  const id = after.members.find((each) => each.address === address)?.id ?? name;
  const peers = after.members.flatMap((each) => {
    const peerName = each.address === address ? name : each.name || each.id;
    return each.address.split(',').map((url) => `${peerName}=${url}`);
  });
  invocation.print.note(
    `Start etcd on the new host, with these flags besides your usual ones:
  --name ${name} --initial-advertise-peer-urls ${shellQuote(address)} --initial-cluster-state existing --initial-cluster ${shellQuote(peers.join())}
Then make it a voter:
  ${invocation.cli.command} member promote ${id}`,
  );
  return after;
}

async function promote(invocation: Invocation, args: MemberArguments): Promise<MemberList> {
  const { id } = findMember(await readCommitted(invocation), args.node);
  return promoteMember(invocation, id, args.waitMs);
}

async function remove(invocation: Invocation, { node }: MemberArguments): Promise<MemberList> {
  const before = await readCommitted(invocation);
  return changeMember(invocation, before, { action: 'remove', id: findMember(before, node).id });
}

async function update(invocation: Invocation, args: MemberArguments): Promise<MemberList> {
  const before = await readCommitted(invocation);
  const { id } = findMember(before, args.node);
  return changeMember(invocation, before, { action: 'update', id, address: args.address });
}

/** The node of `replace`. Its state tells how far an interrupted run has come. */
interface ReplacedNode {
  readonly state: 'member' | 'removed' | 'added';
  readonly id: number;
  readonly name: string;
  readonly address: string;
}

/** Removes a node, adds it again as a learner, and promotes it. It skips the steps that an interrupted run has done. */
async function replace(invocation: Invocation, args: MemberArguments): Promise<MemberList> {
  const before = await readCommitted(invocation);
  if (before.overEtcd) {
    throw new PreconditionFailed(
      'a member of etcd cannot keep its id; use member remove, member add and member promote',
    );
  }

  const node = await findReplacedNode(invocation, before, args.node);
  switch (node.state) {
    case 'member':
      await changeMember(invocation, before, { action: 'remove', id: node.id });
      invocation.print.note(`${nameOf(before, node.id)}: removed`);
      return addAndPromote(invocation, before, node, args.waitMs);
    case 'removed':
      // The cluster keeps no list of former members, so the id may be a typing error.
      invocation.print.note(
        `node ${node.id} is not a member. To continue an interrupted run, it is added as a learner. ` +
          `If you meant another node, press Ctrl+C, and run: ${invocation.cli.command} member remove ${node.id}`,
      );
      return addAndPromote(invocation, before, node, args.waitMs);
    case 'added':
      return promoteMember(invocation, node.id, args.waitMs);
  }
}

async function findReplacedNode(
  invocation: Invocation,
  list: MemberList,
  nameOrId: string,
): Promise<ReplacedNode> {
  const isMember = list.members.some((each) => hasNameOrId(each, nameOrId));
  const givenId = /^[1-9]\d*$/.test(nameOrId) ? Number(nameOrId) : NaN;
  // No member has ever had an id from `nextId` on, so such an id is a typing error.
  const mayBeOldId = Number.isInteger(givenId) && givenId >= 1 && givenId < list.nextId;
  if (!isMember && mayBeOldId) {
    refuseSkippedId(invocation, list, givenId);
    // The cluster forgets the name and the address of a removed node. The node reports them again when it connects.
    return { state: 'removed', id: givenId, name: '', address: '' };
  }

  const { id, name, address, learner } = findMember(list, nameOrId);
  // A learner can lose its disk too. The others then refuse it, so it would never catch up.
  const isAdded = learner && !(await isRefused(invocation, id));
  return { state: isAdded ? 'added' : 'member', id, name, address };
}

/** The cluster counts on from its first voters. So with the ids 6787 to 6789, it has never given out the id 2. */
function refuseSkippedId({ cli }: Invocation, list: MemberList, id: number): void {
  if (list.firstVoters.includes(id) || list.firstVoters.every((first) => first < id)) return;
  const known = list.members.map((each) => `${each.id} (${each.name || 'no name'})`);
  throw new PreconditionFailed(
    `there is no member ${id}; the members are ${known.join(', ')}. ` +
      `If you chose this id yourself, and an interrupted run has removed it, continue with: ${cli.command} member add ${id}`,
  );
}

async function isRefused(invocation: Invocation, id: number): Promise<boolean> {
  const { nodes } = await invocation.status();
  return nodes.some(({ state, problem }) => state?.nodeId === id && problem === 'refused');
}

/** The node is already removed, so an error must not say that nothing was changed. */
async function addAndPromote(
  invocation: Invocation,
  before: MemberList,
  { id, name, address }: ReplacedNode,
  waitMs: number,
): Promise<MemberList> {
  try {
    await changeMember(invocation, before, { action: 'add', id, address, name });
    invocation.print.note(
      `${nameOf(before, id)}: added again, as a learner; if it does not run yet, start it with its empty disk`,
    );
    return await promoteMember(invocation, id, waitMs);
  } catch (error) {
    throw asPartlyDone(error, `continue with \`${invocation.cli.command} member replace ${id}\``);
  }
}

/**
 * Returns `before` with the change. The members are not read again, because that read could fail after the change has
 * succeeded.
 */
async function changeMember(
  invocation: Invocation,
  before: MemberList,
  change: MemberChange,
): Promise<MemberList> {
  const { cluster } = await invocation.client();
  const id = await cluster.changeMember(change, invocation.callOptions());
  const members = applyChange(before.members, { ...change, id });
  return { ...before, members: members.sort((a, b) => a.id - b.id) };
}

function applyChange(members: readonly Member[], change: MemberChange): Member[] {
  const { action, id, name = '', address = '' } = change;
  const others = members.filter((each) => each.id !== id);
  switch (action) {
    case 'add':
      return [...others, { id, name, address, learner: true, matchIndex: 0 }];
    case 'remove':
      return others;
    case 'promote':
      return members.map((each) => (each.id === id ? { ...each, learner: false } : each));
    case 'update':
      return members.map((each) => (each.id === id ? { ...each, address } : each));
  }
}

/** Retries the promotion until the leader accepts it. The leader does so when the learner has almost the whole log. */
async function promoteMember(
  invocation: Invocation,
  id: number,
  waitMs: number,
): Promise<MemberList> {
  const deadline = invocation.cli.now() + waitMs;
  const progress = invocation.progress();
  let nextReasonAt = invocation.cli.now();
  for (;;) {
    const current = await readCommitted(invocation);
    const found = current.members.find((each) => each.id === id);
    if (found === undefined) throw new UsageError(`node ${id} is not a member; add it first`);
    if (!found.learner) return current;

    const promotion = await tryPromote(invocation, current, id);
    if (promotion.kind === 'promoted') return promotion.members;

    const reason = withNodeNames(promotion.message, (each) => nameOf(current, each));
    if (invocation.signal.aborted) throw new Interrupted();
    if (invocation.cli.now() >= deadline) {
      throw new PreconditionFailed(
        `${reason}. ${nameOf(current, id)} is still a learner; check that it runs, and try again`,
      );
    }

    progress.count(
      `${nameOf(current, id)} has`,
      found.matchIndex,
      current.lastIndex,
      'log entries',
    );
    if (invocation.cli.now() >= nextReasonAt) {
      nextReasonAt += REASON_INTERVAL_MS;
      invocation.print.note(`waiting: ${reason}${startHint(found)}`);
    }
    await pause(RETRY_INTERVAL_MS);
  }
}

/**
 * A learner without entries may be receiving a snapshot. More often the learner does not run, or has another address.
 */
function startHint({ matchIndex, address }: Member): string {
  if (matchIndex > 0) return '';
  return `; if this lasts, check that it runs at ${address || 'its address'}, and read its log`;
}

type Promotion =
  | { readonly kind: 'promoted'; readonly members: MemberList }
  | { readonly kind: 'retry'; readonly message: string };

/** Rejects only with an error that a retry cannot solve. */
async function tryPromote(
  invocation: Invocation,
  before: MemberList,
  id: number,
): Promise<Promotion> {
  try {
    const members = await changeMember(invocation, before, { action: 'promote', id });
    return { kind: 'promoted', members };
  } catch (error) {
    if (error instanceof RelevoError && isRetryable(error))
      return { kind: 'retry', message: error.message };
    throw error;
  }
}

const isRetryable = ({ outcome, code }: RelevoError): boolean =>
  // The leader promotes some learners by itself, and may have been first.
  outcome === 'not-done' || code === 'learner-not-ready' || code === 'not-a-learner';

const nameOf = ({ members }: MemberList, id: number): string =>
  members.find((each) => each.id === id)?.name || `node ${id}`;

const hasNameOrId = ({ id, name }: Member, nameOrId: string): boolean =>
  // A member that has not started yet has an empty name.
  String(id) === nameOrId || (name !== '' && name === nameOrId);

function findMember({ members }: MemberList, nameOrId: string): Member {
  const found = members.find((each) => hasNameOrId(each, nameOrId));
  if (found !== undefined) return found;
  const known = members.map(({ id, name }) => name || String(id));
  throw new UsageError(`there is no member ${nameOrId}; the members are ${known.join(', ')}`);
}

function printMembers({ print }: Invocation, { clusterId, members }: MemberList): void {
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
