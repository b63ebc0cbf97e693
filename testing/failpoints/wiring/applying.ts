/**
 * A failpoint before and after each entry is applied. The state is behind no port: it is a pure machine within
 * the replica. So the machine's own method is decorated, in this process, before there is a replica.
 */
import { decodeCommand, type Command } from '../../../core/kv/index.js';
import type { Entry } from '../../../core/raft/index.js';
import { Applier } from '../../../services/node/core/apply/applier.js';
import type { StepName } from '../catalogue.js';
import type { Trigger } from './trigger.js';

/** The load has no leases and no users. A raise of the format, or an epoch, comes once in the life of a cluster, before there is any load. */
const COMMANDS: Record<Command['kind'], StepName | null> = {
  'begin-epoch': null,
  write: 'apply-write',
  'open-session': 'apply-open-session',
  'close-session': 'apply-close-session',
  'expire-session': 'apply-expire-session',
  member: 'apply-member',
  'raise-format': null,
  'expire-lease': null,
  login: null,
  'expire-login': null,
};

/** As what it is, not as a method of an object that it may be torn from. */
const methodOf = <Name extends 'apply' | 'install'>(name: Name): Applier[Name] =>
  Applier.prototype[name];

export function decorateApplier(trigger: Trigger): void {
  const apply = methodOf('apply');
  Applier.prototype.apply = function (this: Applier, entry, known) {
    // Finding the step needs a decoding, so do it only if the failpoint is about such a step.
    const step = trigger.isAboutApplying ? stepOf(entry, known) : null;
    if (step !== null) trigger.stall(step, 'before');
    const result = apply.call(this, entry, known);
    if (step !== null) trigger.stall(step, 'after');
    return result;
  };
  const install = methodOf('install');
  Applier.prototype.install = function (this: Applier, snapshot, state) {
    trigger.stall('install-snapshot', 'before');
    install.call(this, snapshot, state);
    trigger.stall('install-snapshot', 'after');
  };
}

function stepOf({ body }: Entry, known: Command | null): StepName | null {
  switch (body.kind) {
    case 'command': {
      const command = known ?? decodeCommand(body.text);
      const { kind } = command;
      if (kind === 'write' && command.operation.kind === 'compact') return 'apply-compact';
      return COMMANDS[kind];
    }
    case 'snapshot':
      return 'apply-marker';
    case 'empty':
      return 'apply-empty';
    case 'membership':
      return null;
  }
}
