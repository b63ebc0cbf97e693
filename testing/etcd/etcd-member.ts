/** An `EtcdCluster` of one member, whose data is removed when it ends. */
import { join } from 'node:path';
import { EtcdCluster } from '../bench/etcd/etcd-cluster.js';

export class EtcdMember {
  private constructor(
    readonly address: string,
    readonly stop: () => Promise<void>,
  ) {}

  /** The version of the program; null if there is no such program. */
  static version(program: string): string | null {
    return EtcdCluster.installed(program);
  }

  /**
   * `certificates`: a folder as Relevo makes it for a proxy. The member then uses TLS, demands a certificate from its
   * clients, and may not be ready yet.
   */
  static async start(program: string, root: string, certificates = ''): Promise<EtcdMember> {
    const tls = certificates !== '';
    const cluster = await EtcdCluster.start(root, String(EtcdCluster.installed(program)), {
      program,
      placements: [null],
      // Many programs log in, so passwords must be cheap.
      flags: () => ['--bcrypt-cost=4', ...(tls ? tlsFlags(certificates) : [])],
      tls,
      isTemporary: true,
    });
    return new EtcdMember(cluster.addresses.join(), () => cluster.stop());
  }
}

function tlsFlags(folder: string): string[] {
  return [
    `--cert-file=${join(folder, 'server.pem')}`,
    `--key-file=${join(folder, 'server.key')}`,
    `--trusted-ca-file=${join(folder, 'client-ca.pem')}`,
    '--client-cert-auth',
  ];
}
