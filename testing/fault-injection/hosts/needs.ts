/** What a case needs besides plain processes, and whether this machine has it. */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { findEnforcementProblem } from './control-group.js';
import { allowsNamespaces } from './namespaces.js';
import { findLibrary } from './wall-clock.js';

/** The programs for each need, with their Debian packages. */
const PROGRAMS = {
  /** Each host has its own network. */
  network: { nsenter: 'util-linux', nft: 'nftables', tc: 'iproute2' },
  /** Packets can be delayed. */
  delay: { python3: 'python3' },
  /** Each node has its own file system. */
  disk: { 'mkfs.ext4': 'e2fsprogs', python3: 'python3' },
  /** System calls can be delayed, or made to fail. */
  strace: { strace: 'strace' },
  /** Each process has its own wall clock. */
  clock: {},
  /** The nodes accept requests to inject faults. Otherwise they are the programs that are deployed. */
  breakable: {},
  /** The kernel limits the memory and the processor time of each process. */
  limits: {},
  /** Linux's /proc. */
  proc: {},
  /** The program with etcd's Go client. `main.ts` builds it, and says what is missing for that. */
  go: {},
} as const;
const FOR_NAMESPACES = { unshare: 'util-linux', mount: 'mount', ip: 'iproute2' };

export type Need = keyof typeof PROGRAMS;

export function needsNamespaces(needs: ReadonlySet<Need>): boolean {
  return needs.has('network') || needs.has('disk') || needs.has('strace');
}

/** What this machine lacks, for people. `etcd`: its program, or null if the case needs none. */
export function missingFor(needs: ReadonlySet<Need>, etcd: string | null): string[] {
  const hasNamespaces = needsNamespaces(needs);
  if ((hasNamespaces || needs.has('proc') || needs.has('limits')) && process.platform !== 'linux') {
    return [`it needs Linux; this is ${process.platform}`];
  }
  const missing = [
    ...[...needs].map((need) => PROGRAMS[need]),
    hasNamespaces ? FOR_NAMESPACES : {},
    etcd === null ? {} : { [etcd]: 'etcd-server' },
  ]
    .flatMap((programs) => Object.entries<string>(programs))
    .filter(([program]) => spawnSync(program, ['--version']).error !== undefined)
    .map(([program, debianPackage]) => `${program} is missing: apt-get install ${debianPackage}`);
  if (needs.has('clock') && findLibrary() === null) {
    missing.push('libfaketime is missing: apt-get install libfaketime');
  }
  const problem = needs.has('limits') ? findEnforcementProblem() : null;
  if (problem !== null) {
    missing.push(`it needs root, and control groups that enforce limits (${problem})`);
  }
  if (!hasNamespaces || missing.length > 0) return missing;
  if (process.getuid?.() !== 0) return ['it needs root, for namespaces: run it with sudo'];
  return allowsNamespaces() ? [] : ['this machine allows no namespaces, as in most containers'];
}
