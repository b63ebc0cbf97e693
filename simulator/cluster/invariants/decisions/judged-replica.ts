/** A replica that records the output of each event, and has its decisions judged: see `justify.ts`. */
import type { Entry } from '#core/raft/index.js';
import { connectionOfForwarder, type ReplicaEvent } from '#services/replica/ports.js';
import { Replica } from '../../state-machines.js';
import type { Ports, RecoveredReplica, ReplicaConfig } from '../../state-machines.js';
import { DutyDecisions, type DutyOutput } from './duties.js';
import { RoleDecisions, type RoleOutput } from './roles.js';

type Output = RoleOutput & DutyOutput;

export class JudgedReplica extends Replica {
  private readonly recorder: { output: Output };
  private readonly roles: RoleDecisions;
  private readonly duties: DutyDecisions;

  /** `committed` is the growing log of the cluster, from index 1. `mayBeOutvoted`: this clock may be wrong. */
  constructor(
    config: ReplicaConfig,
    from: RecoveredReplica,
    ports: Ports,
    committed: readonly Entry[],
    mayBeOutvoted: boolean,
  ) {
    const recorder = { output: emptyOutput() };
    super(config, from, recording(ports, recorder));
    this.recorder = recorder;
    this.roles = new RoleDecisions(config, this, mayBeOutvoted);
    this.duties = new DutyDecisions(config, this, committed);
  }

  override handle(event: ReplicaEvent, now: number): void {
    const output = emptyOutput();
    const isIgnored = event.type === 'peer' && this.peerPolicy.checkMembership(event.from) !== null;
    const heard = isIgnored ? { ...event, messages: [] } : event;
    const basis = this.duties.before(heard, now);

    this.recorder.output = output;
    super.handle(event, now);

    this.roles.after(heard, output, now);
    this.duties.after(basis, output, now);
  }
}

function emptyOutput(): Output {
  return { messages: [], replies: [], diskWrites: [], problem: null };
}

function recording(ports: Ports, recorder: { readonly output: Output }): Ports {
  const { disk, network } = ports;
  return {
    ...ports,
    disk: {
      ...(disk.readNow && { readNow: disk.readNow.bind(disk) }),
      submit(request) {
        if (request.lane !== 'snapshot') recorder.output.diskWrites.push(request.id);
        disk.submit(request);
      },
    },
    network: {
      ...network,
      send(to, message) {
        if (message.type === 'raft') recorder.output.messages.push(message.message);
        if (message.type === 'forward-reply')
          recorder.output.replies.push([connectionOfForwarder(to), message.reply]);
        return network.send(to, message);
      },
      reply(connection, replies) {
        for (const reply of replies) recorder.output.replies.push([connection, reply]);
        network.reply(connection, replies);
      },
      publish(state) {
        recorder.output.problem = state.problem;
        network.publish(state);
      },
    },
  };
}
