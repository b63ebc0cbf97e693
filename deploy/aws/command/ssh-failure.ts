/** Finds the likely cause when ssh does not reach some hosts. */
import { namesOf, type Plan } from './plan.js';
import { COMMAND } from './terminal.js';

export interface SshFailure {
  readonly name: string;
  /** What ssh has printed. */
  readonly error: string;
}

/** Until an instance has booted, it drops or refuses connections, or does not know the key yet. */
export const BOOT_MS_MAX = 120_000;

/**
 * Returns the error of ssh, its likely cause and the next step. `othersAnswer`: ssh reaches another host.
 * Only a long wait rules out a boot. Before that, the text names the boot first, and never advises to terminate.
 */
export function explainSsh(
  failures: readonly SshFailure[],
  othersAnswer: boolean,
  plan: Pick<Plan, 'from' | 'hasServed'>,
  waitedMs = 0,
): string {
  const error = failures[0]?.error.trim() ?? '';
  const symptom = `ssh does not reach ${namesOf(failures)}:\n  ${error}`;
  const cause = findCause(error, othersAnswer, plan);

  if (waitedMs < BOOT_MS_MAX)
    return `${symptom}\nThat is normal while an instance boots, which can take two minutes. Only if it lasts longer:\n${cause.replaceAll(/^/gm, '  ')}`;
  if (!othersAnswer) return `${symptom}\n${cause}`;
  return `${symptom}\n${cause} Or terminate it there, and run: ${COMMAND} ${plan.hasServed ? 'replace' : 'up'}`;
}

function findCause(error: string, othersAnswer: boolean, { from }: Pick<Plan, 'from'>): string {
  if (othersAnswer)
    return 'Other hosts answer, so your network works. Reboot the instance in the EC2 console.';
  if (error.includes('(publickey'))
    return "The network works, but the login fails. The file ssh-key in the cluster's folder in ~/.relevo/aws must be the original one, with the mode 600.";
  const blocked =
    'Your network may block port 22, as many campus and office networks do. Use another network, ' +
    'or make the cluster in AWS CloudShell: see docs/ec2.md#in-a-browser-aws-cloudshell\n' +
    'Or your account blocks it: in the VPC console, see Settings → Block Public Access.';
  return from === undefined
    ? `${blocked}\nIf your network has several public addresses, name them, as in: ${COMMAND} up --from 203.0.113.0/24`
    : `Only ${from} may use ssh. If your address is not in that block, run: ${COMMAND} up --from off\nIf it is: ${blocked}`;
}
