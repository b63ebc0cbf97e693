/**
 * The CloudFormation stack of a cluster (../template.yaml). It has no instance and no data, so a failed one
 * is simply made again.
 */
import { readFileSync } from 'node:fs';
import { callAws, explain } from './aws.js';
import { Failure, until, waitFor } from './terminal.js';

/** The stack and each instance have this tag, with the name of the cluster. */
export const TAG = 'relevo-cluster';
/** npm runs the command in the root of the repository. */
const TEMPLATE = 'deploy/aws/template.yaml';
const MINUTES_MAX = 15;
/** In any other state, the stack was never complete, or is half deleted. So no instance needs it. */
const USABLE = /^(?:CREATE_COMPLETE|UPDATE_.*)$/;

interface Description {
  readonly StackStatus: string;
  readonly Tags?: readonly { Key: string }[];
  readonly Parameters?: readonly { ParameterKey: string; ParameterValue: string }[];
}

interface StackEvent {
  readonly ResourceStatus: string;
  readonly ResourceStatusReason?: string;
}

export class Stack {
  constructor(
    private readonly region: string,
    private readonly name: string,
  ) {}

  /**
   * Returns null if the stack does not exist. Each change begins here, so this rejects a stack that the
   * command has not made.
   */
  async describe(): Promise<Description | null> {
    const stack = await this.#call<{ Stacks: Description[] }>('describe-stacks').then(
      ({ Stacks }) => Stacks[0] ?? null,
      (error: unknown) => {
        if (error instanceof Failure && error.message.includes('does not exist')) return null;
        throw error;
      },
    );
    if (stack === null || stack.Tags?.some(({ Key }) => Key === TAG) === true) return stack;
    throw new Failure(
      `The stack ${this.name} in ${this.region} is not a Relevo cluster, so it stays as it is. Choose another --name.`,
    );
  }

  /**
   * Creates or updates the stack. Returns false if it already has these parameters, which the template describes.
   * Only the parameters are compared, so a new rule needs a parameter of its own to reach an existing stack.
   */
  async prepare(
    parameters: Readonly<Record<'PublicKey' | 'SshFrom' | 'AppGroup' | 'NodeAppGroup', string>>,
  ): Promise<boolean> {
    const stack = await this.#settle();
    const current = (name: string) =>
      stack?.Parameters?.find(({ ParameterKey }) => ParameterKey === name)?.ParameterValue ?? '';
    if (stack !== null && current('PublicKey') !== parameters.PublicKey)
      throw new Failure(
        `Another machine has made the cluster ${this.name}. Use that machine, or choose another --name.`,
      );
    const isUsable = stack !== null && USABLE.test(stack.StackStatus);
    const wanted = Object.entries(parameters);
    if (isUsable && wanted.every(([name, value]) => current(name) === value)) return false;
    if (stack !== null && !isUsable) await this.delete();
    // Any command may come here, also one whose output goes into a pipe.
    console.error(
      `${isUsable ? 'Updating' : 'Creating'} the stack, with ssh from ${parameters.SshFrom} ...`,
    );
    await this.#call(isUsable ? 'update-stack' : 'create-stack', {
      'template-body': readFileSync(TEMPLATE, 'utf8'),
      parameters: JSON.stringify(
        wanted.map(([ParameterKey, ParameterValue]) => ({ ParameterKey, ParameterValue })),
      ),
      // An update keeps the tags.
      tags: isUsable ? undefined : `Key=${TAG},Value=${this.name}`,
    });
    const status = (await this.#settle())?.StackStatus;
    if (status !== 'CREATE_COMPLETE' && status !== 'UPDATE_COMPLETE') throw await this.#explain();
    return true;
  }

  /** `meanwhile` runs every few seconds, until the stack is gone. */
  async delete(meanwhile?: () => Promise<unknown>): Promise<void> {
    if ((await this.#settle()) === null) return;
    await this.#call('delete-stack');
    if ((await this.#settle(meanwhile)) !== null) throw await this.#explain();
  }

  /** Waits until CloudFormation has finished its work on the stack. */
  async #settle(meanwhile?: () => Promise<unknown>): Promise<Description | null> {
    const complaint = `The stack ${this.name} is still busy. Run the same command again.`;
    const settled = until(MINUTES_MAX, complaint, async () => {
      await meanwhile?.();
      const found = await this.describe();
      return found?.StackStatus.endsWith('_IN_PROGRESS') !== true && { stack: found };
    });
    return (await waitFor('CloudFormation', settled)).stack;
  }

  /** The events come newest first. The oldest failure of the last operation is the cause of the others. */
  async #explain(): Promise<Failure> {
    const { StackEvents: events } = await this.#call<{ StackEvents: StackEvent[] }>(
      'describe-stack-events',
    );
    const begin = events.findIndex((event) => event.ResourceStatusReason === 'User Initiated');
    const cause = events.slice(0, begin).findLast((each) => each.ResourceStatus.endsWith('FAILED'));
    return explain(
      `The stack ${this.name} has failed: ${cause?.ResourceStatusReason ?? 'see its events in the console'}`,
    );
  }

  #call<Answer>(call: string, options: Record<string, string | undefined> = {}): Promise<Answer> {
    return callAws(this.region, `cloudformation ${call}`, { 'stack-name': this.name, ...options });
  }
}
