/**
 * The command `terminate-leader` demonstrates a failover on AWS. It terminates the leader's instance while `relevo probe`
 * writes, prints the pause that the probe has measured, and waits until a new instance has rejoined the cluster.
 */
import { findLeader, RELEVO, waitUntilHealthy } from './cluster.js';
import {
  startCommand,
  findCommandHost,
  waitForCommand,
  findHost,
  listHosts,
  isNode,
} from './hosts.js';
import { confirm, OperatorError } from './io.js';
import type { OperatorIo } from './io.js';

const POLL_MS = 5_000;
/** How long the probe writes before the leader is terminated. */
const WRITES_BEFORE_MS = 15_000;
const PROBE_MS_MAX = 180_000;
const REPLACEMENT_MS_MAX = 900_000;
/** With the exit codes 1 and 4, the probe has a result that is worth showing. */
const PROBE = `${RELEVO} probe --seconds 60 || case $? in [14]) ;; *) false ;; esac`;

export async function terminateLeader(
  io: OperatorIo,
  cluster: string,
  yes: boolean,
): Promise<void> {
  const name = await findLeader(io, cluster);
  const host = await findHost(io, cluster, name);
  const count = (await listHosts(io, cluster)).filter(isNode).length;
  const question = `Terminate ${name} (${host.instanceId}), the leader of ${cluster}?`;
  await confirm(io, question, yes);

  const commandHost = await findCommandHost(io, cluster);
  const id = await startCommand(io, commandHost, PROBE);
  io.print(`${commandHost.name} runs relevo probe for 60 s`);
  await io.sleep(WRITES_BEFORE_MS);
  const terminatedAt = io.now();
  await io.aws(['ec2', 'terminate-instances', '--instance-ids', host.instanceId]);
  io.print(`${name} is being terminated`);
  io.print((await waitForCommand(io, commandHost, id, PROBE_MS_MAX)).trimEnd());
  io.print(
    `${await findLeader(io, cluster)} is the new leader; waiting for a new instance of ${name}`,
  );
  await waitForReplacement(io, cluster, name, host.instanceId, REPLACEMENT_MS_MAX);
  await waitUntilHealthy(io, cluster, count, REPLACEMENT_MS_MAX);
  const seconds = Math.round((io.now() - terminatedAt) / 1000);
  io.print(`${name} is back after ${seconds} s, with its volume and its name`);
}

/** Waits for a new instance with the same name. */
async function waitForReplacement(
  io: OperatorIo,
  cluster: string,
  name: string,
  oldId: string,
  timeoutMs: number,
): Promise<void> {
  const deadline = io.now() + timeoutMs;
  for (;;) {
    const hosts = await listHosts(io, cluster);
    const isBack = hosts.some(
      (host) => host.name === name && host.instanceId !== oldId && host.state === 'running',
    );
    if (isBack) return;
    if (io.now() > deadline)
      throw new OperatorError(`${name} is not back after ${timeoutMs / 1000} s`);
    await io.sleep(POLL_MS);
  }
}
