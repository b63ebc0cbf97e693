/** Finds the likely cause when ssh does not reach some hosts. */
import { namesOf, type Plan } from './plan.js';
import { COMMAND } from './terminal.js';

export interface SshFailure {
  readonly name: string;
  /** What ssh has printed. */
  readonly error: string;
}

/** Returns the error of ssh, its likely cause and the next step. `othersAnswer`: ssh reaches another host. */
export function explainSsh(
  failures: readonly SshFailure[],
  othersAnswer: boolean,
  plan: Pick<Plan, 'from' | 'hasServed'>,
): string {
  const error = failures[0]?.error.trim() ?? '';
  return `ssh does not reach ${namesOf(failures)}:\n  ${error}\n${findCause(error, othersAnswer, plan)}`;
}

function findCause(
  error: string,
  othersAnswer: boolean,
  { from, hasServed }: Pick<Plan, 'from' | 'hasServed'>,
): string {
  if (othersAnswer)
    return `Other hosts answer, so your network works. Reboot the instance in the EC2 console, or terminate it there and run: ${COMMAND} ${hasServed ? 'replace' : 'up'}`;
  if (error.includes('(publickey'))
    return "The network works, but the login fails. The file ssh-key in the cluster's folder in ~/.relevo/aws must be the original one, with the mode 600.";
  const blocked =
    'Your network probably blocks port 22, as many campus and office networks do. Use another network, ' +
    'or make the cluster in AWS CloudShell: see docs/ec2.md#in-a-browser-aws-cloudshell';
  return from === undefined
    ? `${blocked}\nIf your network has several public addresses, name them, as in: ${COMMAND} up --from 203.0.113.0/24`
    : `Only ${from} may use ssh. If your address is not in that block, run: ${COMMAND} up --from off\nIf it is: ${blocked}`;
}
