/** The types of an attack, and of its result. */
import type { Target } from '../wire/raw-connection.js';

/** The ports under attack: the proxy's and a node's for clients, a node's for peers, and an HTTP port. */
export const LISTENERS = ['proxy', 'node', 'peer', 'http'] as const;
export type Listener = (typeof LISTENERS)[number];
export type Targets = Readonly<Record<Listener, Target>>;

export interface Finding {
  /** What the attack did and what happened, with numbers. */
  readonly what: string;
  /** The messages that the server sent to the attacker. */
  readonly told: string;
  /** What the server did wrong; null if nothing. */
  readonly flaw: string | null;
}

export interface Attack {
  readonly name: string;
  readonly against: readonly Listener[];
  /** The p99 that the healthy client is always allowed during this attack, ms. Default: the same as for all attacks. */
  readonly p99MsFloor?: number;
  play(target: Target, face: Listener): Promise<Finding>;
}

export const GRPC_FACES: readonly Listener[] = ['proxy', 'node', 'peer'];

/** More connections than each port accepts here, where a process may open 1,024 files. */
export const OVERFULL: Readonly<Record<Listener, number>> = {
  proxy: 900,
  node: 900,
  peer: 130,
  http: 130,
};

/** The streaming method of each gRPC port. */
export function streamPath(face: Listener): string {
  return face === 'peer' ? '/relevo.v1.Peer/Connect' : '/relevo.v1.Session/Connect';
}

/** `flaw` is the first of these conditions that is true. */
export function finding(
  what: string,
  told: string | undefined,
  flaws: Readonly<Record<string, boolean>>,
): Finding {
  const flaw = Object.entries(flaws).find(([, isTrue]) => isTrue)?.[0] ?? null;
  return { what, told: told ?? '', flaw };
}
