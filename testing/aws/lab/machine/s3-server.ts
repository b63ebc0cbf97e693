/** A real S3 server for the hosts: SeaweedFS, which checks signatures. It ends with the lab's control group. */
import { spawn } from 'node:child_process';
import process from 'node:process';
import { run } from './commands.js';
import { until } from './until.js';

const KEYS = { AWS_ACCESS_KEY_ID: 'lab', AWS_SECRET_ACCESS_KEY: 'only/for+the/lab' };

/** Starts the server with one empty bucket. Returns the variables that a client needs. */
export async function startS3Server(
  address: string,
  bucket: string,
): Promise<Record<string, string>> {
  const options = `-dir=/tmp -ip=${address} -admin.ui=false -webdav=false -master.telemetry=false`;
  // It leaves sockets in /tmp, so it gets its own. That mount could hide the program, so the program is opened first.
  const line = `exec 3<"$(command -v weed)" && mount -t tmpfs tmpfs /tmp && cd /tmp && exec /dev/fd/3 mini ${options}`;
  spawn('unshare', ['--mount', 'sh', '-c', line], {
    env: { ...process.env, ...KEYS },
    stdio: 'ignore',
  });
  const url = `http://${address}:8333`;
  const request = `-fs -m 10 --noproxy * -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -u ${Object.values(KEYS).join(':')}`;
  await until('SeaweedFS creates the bucket', 120_000, async () => {
    const { status } = await run('curl', [...request.split(' '), `${url}/${bucket}`]);
    return status === 0 || undefined;
  });
  return { ...KEYS, AWS_ENDPOINT_URL: url };
}
