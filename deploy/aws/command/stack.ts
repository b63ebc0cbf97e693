/** The CloudFormation stack of a cluster (../template.yaml). It has no instance and no data, so a failed one is simply made again. */
import { readFileSync } from 'node:fs';
import { BlockList } from 'node:net';
import { callAws, explain } from './aws.js';
import { Failure, until } from './terminal.js';

/** npm runs the command in the root of the repository. */
const TEMPLATE = 'deploy/aws/template.yaml';
const MINUTES_MAX = 15;
/** In any other state, the stack was never complete, or is half deleted. So no instance needs it. */
const USABLE = /^(?:CREATE_COMPLETE|UPDATE_.*)$/;

interface Description {
  readonly StackStatus: string;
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

  /** Returns null if the stack does not exist. */
  async describe(): Promise<Description | null> {
    try {
      return (await this.#call<{ Stacks: Description[] }>('describe-stacks')).Stacks[0] ?? null;
    } catch (error) {
      if (error instanceof Failure && error.message.includes('does not exist')) return null;
      throw error;
    }
  }

  /** Creates the stack, or changes its rule for ssh if that does not include `sshFrom`, a CIDR block. */
  async prepare(publicKey: string, sshFrom: string): Promise<void> {
    const stack = await this.#settle();
    const isUsable = stack !== null && USABLE.test(stack.StackStatus);
    if (isUsable && allowsSsh(stack, sshFrom)) return;
    if (stack !== null && !isUsable) await this.delete();
    console.log(`${isUsable ? 'Updating' : 'Creating'} the stack, with ssh from ${sshFrom} ...`);
    await this.#call(isUsable ? 'update-stack' : 'create-stack', {
      'template-body': readFileSync(TEMPLATE, 'utf8'),
      parameters: JSON.stringify([
        { ParameterKey: 'PublicKey', ParameterValue: publicKey },
        { ParameterKey: 'SshFrom', ParameterValue: sshFrom },
      ]),
    });
    const status = (await this.#settle())?.StackStatus;
    if (status !== 'CREATE_COMPLETE' && status !== 'UPDATE_COMPLETE') throw await this.#explain();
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
    const { stack } = await until(MINUTES_MAX, complaint, async () => {
      await meanwhile?.();
      const found = await this.describe();
      return found?.StackStatus.endsWith('_IN_PROGRESS') !== true && { stack: found };
    });
    return stack;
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

  #call<Answer>(call: string, options: Record<string, string> = {}): Promise<Answer> {
    return callAws(this.region, `cloudformation ${call}`, { 'stack-name': this.name, ...options });
  }
}

/** A wider block, which the user has given earlier with --from, stays while this machine is in it. */
function allowsSsh({ Parameters = [] }: Description, wanted: string): boolean {
  const allowed = Parameters.find(({ ParameterKey }) => ParameterKey === 'SshFrom')?.ParameterValue;
  if (allowed === undefined || !wanted.endsWith('/32')) return allowed === wanted;
  const [network = '', prefix] = allowed.split('/');
  const block = new BlockList();
  block.addSubnet(network, Number(prefix));
  return block.check(wanted.replace('/32', ''));
}
