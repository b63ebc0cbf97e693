/**
 * The start of a node: recovery, after the creation of the directory if it is empty. It runs one disk operation after
 * another, so that a crash may happen between any two.
 */
import type {
  DiskCompletion,
  DiskResult,
  ExpectedIdentity,
  Refusal,
  StorageRules,
} from '#core/storage/index.js';
import { term, type NodeId } from '#core/raft/index.js';
import type { SimulatedDisk } from '../disk/disk.js';
import { Replica, Storage, type RecoveredReplica } from '../state-machines.js';

type Recovering = ReturnType<typeof Replica.recover>;
type Initialising = ReturnType<typeof Storage.initialise>;
type Step = ReturnType<(Recovering | Initialising)['next']>;

export interface StartOutcome {
  begun(recovered: RecoveredReplica): void;
  refused(refusal: Refusal): void;
  /** The disk failed during the start. */
  failed(): void;
}

export class NodeStart {
  private steps: Recovering | Initialising;
  private request = 0;

  constructor(
    private readonly disk: SimulatedDisk,
    private readonly expectation: ExpectedIdentity,
    private readonly voters: readonly NodeId[],
    private readonly newStoreId: () => string,
    private readonly rules: StorageRules | undefined,
    private readonly outcome: StartOutcome,
  ) {
    this.steps = Replica.recover(expectation, rules, disk);
  }

  begin(): void {
    this.advance(undefined);
  }

  completed({ id, result }: DiskCompletion): void {
    if (id === this.request) this.advance(result);
  }

  private advance(result: DiskResult | undefined): void {
    let step: Step;
    try {
      step = result === undefined ? this.steps.next() : this.steps.next(result);
    } catch (error) {
      if (result?.ok !== false) throw error;
      this.outcome.failed();
      return;
    }
    if (step.done !== true) {
      this.request += 1;
      this.disk.submit({ id: this.request, lane: 'start', ...step.value });
    } else if (step.value === undefined) {
      this.steps = Replica.recover(this.expectation, this.rules, this.disk);
      this.begin();
    } else if (!('code' in step.value)) {
      this.outcome.begun(step.value);
    } else if (step.value.code === 'blank') {
      this.initialise();
    } else if (step.value.code === 'disk-failed') {
      this.outcome.failed();
    } else {
      this.outcome.refused(step.value);
    }
  }

  private initialise(): void {
    const { voters } = this;
    const { clusterId, nodeId, name } = this.expectation;
    const storeId = this.newStoreId();
    this.steps = Storage.initialise(
      { format: 1, clusterId, nodeId, name, storeId, voters, askedToLead: false },
      { term: term(0), votedFor: null },
    );
    this.begin();
  }
}
