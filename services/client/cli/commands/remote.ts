/** Lists the commands that need only a connection to the cluster. The npm package has only these. */
import type { Command } from '../command.js';
import { backup } from './backup.js';
import { cas } from './cas.js';
import { cluster } from './cluster.js';
import { completionCommand } from './completion.js';
import { del } from './del.js';
import { get } from './get.js';
import { history } from './history.js';
import { leader } from './leader.js';
import { lease } from './lease.js';
import { elect, lock } from './lock.js';
import { ls } from './ls.js';
import { member } from './member.js';
import { probe } from './probe.js';
import { set } from './set.js';
import { transfer } from './transfer.js';
import { auth, role, user } from './auth.js';
import { watch } from './watch.js';

/** Returns the remote commands followed by `others`, in the order of the help. */
export function withRemoteCommands(others: readonly Command[]): readonly Command[] {
  const commands: readonly Command[] = [
    set,
    get,
    del,
    ls,
    cas,
    history,
    lease,
    watch,
    lock,
    elect,
    cluster,
    leader,
    probe,
    transfer,
    member,
    auth,
    user,
    role,
    backup,
    ...others,
    completionCommand(() => commands),
  ];
  return commands;
}
