/** A real S3 server for tests: SeaweedFS, which checks signatures and checksums. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { S3 } from '@aws-sdk/client-s3';
import { until, type PortRange } from '#tools/cluster/index.js';

export const HAS_SEAWEED = spawnSync('weed', ['version']).status === 0;
export const KEYS = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'only/for+tests' };

const PARTS = ['s3', 'master', 'volume', 'filer'];

export interface Seaweed {
  readonly port: number;
  /** A client that passes no relay. */
  readonly admin: S3;
  stop(): Promise<void>;
}

/** Resolves when the server accepts uploads into the bucket `plain`. That takes about 15 s. */
export async function startSeaweed({ first: port }: PortRange): Promise<Seaweed> {
  const cwd = mkdtempSync(join(tmpdir(), 'relevo-s3-'));
  const options = [
    'server -s3 -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.peers=none',
    '-master.volumeSizeLimitMB=64 -volume.max=200 -volume.minFreeSpace=0 -s3.port.iceberg=0',
    '-filer.localSocket=filer.sock -s3.localSocket=s3.sock',
    ...PARTS.map(
      (part, index) =>
        `-${part}.port=${port + 2 * index} -${part}.port.grpc=${port + 2 * index + 1}`,
    ),
  ];
  const env = { PATH: process.env['PATH'], ...KEYS };
  const server = spawn('weed', options.join(' ').split(' '), { cwd, env, stdio: 'ignore' });
  const exited = once(server, 'exit');
  const stop = async (): Promise<void> => {
    server.kill('SIGKILL');
    await exited;
    rmSync(cwd, { recursive: true });
    // No option moves these sockets.
    for (const [index, part] of PARTS.entries())
      rmSync(`/tmp/seaweedfs-${part}-grpc-${port + 2 * index + 1}.sock`, { force: true });
  };
  const admin = new S3({
    endpoint: `http://127.0.0.1:${port}`,
    region: 'us-east-1',
    credentials: {
      accessKeyId: KEYS.AWS_ACCESS_KEY_ID,
      secretAccessKey: KEYS.AWS_SECRET_ACCESS_KEY,
    },
  });
  try {
    await until('SeaweedFS answers', () => admin.listBuckets().then(Boolean, () => false), 90_000);
    await admin.createBucket({ Bucket: 'plain' });
    const probe = { Bucket: 'plain', Key: 'probe', Body: 'probe' };
    await until(
      'SeaweedFS stores',
      () => admin.putObject(probe).then(Boolean, () => false),
      90_000,
    );
  } catch (error) {
    await stop();
    throw error;
  }
  return { port, admin, stop };
}
