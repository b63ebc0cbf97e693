/** One member of etcd, with its data in memory. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { EtcdCluster } from '../../tools/bench/etcd-cluster.js';
import { EtcdProcess } from '../../tools/bench/etcd-process.js';
import { choosePort } from '../../tools/cluster/ports.js';
import { Connection } from './connection.js';

const READY_MS_MAX = 20_000;

export class EtcdMember {
  readonly address: string;
  readonly #process: EtcdProcess;

  private constructor(address: string, process: EtcdProcess) {
    this.address = address;
    this.#process = process;
  }

  /** The version of the program; null if there is no such program. */
  static version(program: string): string | null {
    return EtcdCluster.installed(program);
  }

  /**
   * `certificates`: a folder as Relevo makes it for a proxy. The member then uses TLS, demands a certificate from its clients, and may
   * not be ready yet.
   */
  static async start(program: string, root: string, certificates = ''): Promise<EtcdMember> {
    const directory = mkdtempSync(join(root, 'etcd-check-'));
    const client = await choosePort(0, 'random', new Set());
    const peer = await choosePort(0, 'random', new Set([client]));
    const clientUrl = `${certificates === '' ? 'http' : 'https'}://127.0.0.1:${client}`;
    const peerUrl = `http://127.0.0.1:${peer}`;
    const words = [
      program,
      '--data-dir',
      join(directory, 'data'),
      '--listen-client-urls',
      clientUrl,
      '--advertise-client-urls',
      clientUrl,
      '--listen-peer-urls',
      peerUrl,
      '--initial-advertise-peer-urls',
      peerUrl,
      // Many programs log in.
      '--bcrypt-cost',
      '4',
      '--initial-cluster',
      `default=${peerUrl}`,
      ...(certificates === '' ? [] : tlsArguments(certificates)),
    ].map(String);
    const logFile = join(directory, 'log');
    const process = await EtcdProcess.start(words, { logFile, temporary: directory });
    const member = new EtcdMember(`127.0.0.1:${client}`, process);
    if (certificates === '') await member.#ready();
    return member;
  }

  /** Its data is removed. */
  stop(): Promise<void> {
    return this.#process.kill();
  }

  async #ready(): Promise<void> {
    const end = performance.now() + READY_MS_MAX;
    while (!(await this.#answers())) {
      if (performance.now() > end) {
        await this.stop();
        throw new Error(`etcd at ${this.address} did not answer within ${READY_MS_MAX} ms`);
      }
      await pause(50);
    }
  }

  async #answers(): Promise<boolean> {
    try {
      const connection = await Connection.open(this.address);
      await connection.call('Range', { key: Buffer.from('a') });
      connection.close();
      return true;
    } catch {
      return false;
    }
  }
}

function tlsArguments(folder: string): string[] {
  return [
    '--cert-file',
    join(folder, 'server.pem'),
    '--key-file',
    join(folder, 'server.key'),
    '--trusted-ca-file',
    join(folder, 'client-ca.pem'),
    '--client-cert-auth',
  ];
}
