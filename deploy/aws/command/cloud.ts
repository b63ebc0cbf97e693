/** What the commands need from AWS. `Ec2` is the real one; the lab of the five hosts has its own instances. */

export interface Instance {
  readonly id: string;
  /** Terminated instances are never listed. */
  readonly state: 'pending' | 'running' | 'stopping' | 'stopped' | 'shutting-down';
  readonly zone: string;
  /** It changes at each start. It is null while the instance is stopped. */
  readonly publicAddress: string | null;
}

export interface Launch {
  readonly name: string;
  readonly type: string;
  readonly subnet: string;
  /** The private address. Without one, AWS chooses. */
  readonly address?: string | undefined;
  /** A launch with the same token returns the same instance, so an interrupted one can be repeated. */
  readonly token: string;
}

/** All methods reject with a `Failure` that names the remedy. */
export interface Cloud {
  /** For messages, such as `relevo in eu-west-1`. */
  readonly label: string;
  /** The folder on this machine with the cluster's ssh key, certificates and plan. */
  readonly folder: string;
  /** Returns the usual instance type, or a smaller one if this many hosts would exceed the account's quota. */
  chooseType(hostCount: number): Promise<string>;
  /** Returns the default subnets of three zones that offer this type. */
  findSubnets(type: string): Promise<string[]>;
  hasStack(): Promise<boolean>;
  /** Creates the stack if it is missing, and lets only this machine's address use ssh. */
  prepareStack(publicKey: string): Promise<void>;
  list(): Promise<Instance[]>;
  /** Returns the id and the private address. The instance may be missing from `list` for a while. */
  launch(launch: Launch): Promise<{ readonly id: string; readonly address: string }>;
  start(ids: readonly string[]): Promise<void>;
  terminate(ids: readonly string[]): Promise<void>;
  /** Terminates all instances of the cluster, deletes its stack, and waits until they are gone. */
  remove(): Promise<void>;
}
