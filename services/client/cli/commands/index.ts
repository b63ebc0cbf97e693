/** Lists the commands of `relevo`. */
import type { Command } from '../command.js';
import { archive } from './archive.js';
import { auth, role, user } from './auth.js';
import { backup } from './backup.js';
import { cas } from './cas.js';
import { certs } from './certs.js';
import { cluster } from './cluster.js';
import { completionCommand } from './completion.js';
import { del } from './del.js';
import { doctor } from './doctor.js';
import { exportKeys } from './export.js';
import { files } from './files.js';
import { get } from './get.js';
import { history } from './history.js';
import { importKeys } from './import.js';
import { inspect } from './inspect.js';
import { leader } from './leader.js';
import { lease } from './lease.js';
import { elect, lock } from './lock.js';
import { ls } from './ls.js';
import { member } from './member.js';
import { probe } from './probe.js';
import { recover } from './recover.js';
import { restore } from './restore.js';
import { revert, undelete } from './revert.js';
import { rolling } from './rolling.js';
import { set } from './set.js';
import { transfer } from './transfer.js';
import { watch } from './watch.js';

/** Returns the client's commands followed by `others`, in the order of the help. */
export function commandsWith(others: readonly Command[]): readonly Command[] {
  const commands: readonly Command[] = [
    set,
    get,
    del,
    ls,
    cas,
    history,
    revert,
    undelete,
    exportKeys,
    importKeys,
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
    archive,
    restore,
    recover,
    files,
    inspect,
    rolling,
    doctor,
    certs,
    ...others,
    completionCommand(() => commands),
  ];
  return commands;
}

export const COMMANDS = commandsWith([]);
