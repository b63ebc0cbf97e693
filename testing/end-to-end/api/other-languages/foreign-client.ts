/** Third-party clients. Each makes unary calls of the API in another language. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { execa } from 'execa';
import { REPOSITORY } from '#testing/fault-injection/repository.js';

const BUF = join(REPOSITORY, 'node_modules/@bufbuild/buf/bin/buf');
const PYTHON_CLIENT = join(
  REPOSITORY,
  'testing/end-to-end/api/other-languages/python/kv_client.py',
);

export function buf(words: readonly string[], { input = '', reject = true } = {}) {
  return execa(BUF, words, { cwd: REPOSITORY, input, reject });
}

export interface ForeignCall {
  /** Such as `etcdserverpb.KV/Put`. */
  readonly method: string;
  /** The metadata `relevo-request-id`. */
  readonly requestId?: string;
  /** In protobuf's JSON form. */
  readonly request: Readonly<Record<string, unknown>>;
}

/** `response` in protobuf's JSON form, or what kind of error it was. */
export interface Answer {
  readonly response?: Readonly<Record<string, unknown>>;
  /** A gRPC status, such as INVALID_ARGUMENT. */
  readonly code?: string;
  /** The trailer `relevo-outcome`. */
  readonly outcome?: string;
  /** The trailer `relevo-code`. */
  readonly reason?: string;
  readonly message?: string;
}

export interface ForeignClient {
  /** Why it can't run on this machine, and what to install; null if it can. */
  readonly missing: string | null;
  /** Makes the calls one after the other. `descriptors`: a file with the compiled .proto files. */
  call(
    address: string,
    descriptors: string,
    calls: readonly ForeignCall[],
  ): Promise<readonly Answer[]>;
}

/** Go: `buf curl`, from a package that the project has anyway. */
export const goClient: ForeignClient = {
  missing: null,
  async call(address, descriptors, calls) {
    const answers: Answer[] = [];
    for (const call of calls) answers.push(await curl(address, descriptors, call));
    return answers;
  },
};

async function curl(
  address: string,
  descriptors: string,
  { method, request, requestId }: ForeignCall,
): Promise<Answer> {
  const options = ['--schema', descriptors, '--protocol', 'grpc', '--http2-prior-knowledge', '-v'];
  const { failed, stdout, stderr } = await buf(
    [
      'curl',
      ...options,
      ...(requestId === undefined ? [] : ['-H', `relevo-request-id: ${requestId}`]),
      // From standard input, because Linux limits an argument to 128 KiB.
      '--data=@-',
      `http://${address}/${method}`,
    ],
    { input: JSON.stringify(request), reject: false },
  );
  if (!failed) return { response: JSON.parse(stdout) as Record<string, unknown> };
  const status = /\{\s*"code"[^]*\}\s*$/.exec(stderr)?.[0] ?? '{"code": "?", "message": "?"}';
  const { code, message } = JSON.parse(status) as { code: string; message: string };
  const outcome = /^buf: < .*relevo-outcome: (\S+)/im.exec(stderr)?.[1] ?? '';
  const reason = /^buf: < .*relevo-code: (\S+)/im.exec(stderr)?.[1] ?? '';
  return { code: code.toUpperCase(), outcome, reason, message };
}

const python = pythonWithGrpc();

/** Python: Debian's python3-grpcio, if it is there. */
export const pythonClient: ForeignClient = {
  missing:
    python === null
      ? 'Python has no gRPC here; apt-get install python3-grpcio python3-protobuf, and run it again.'
      : null,
  async call(address, descriptors, calls) {
    if (python === null) throw new Error('there is no Python with gRPC');
    const input = calls.map((call) => `${JSON.stringify(call)}\n`).join('');
    const { stdout } = await execa(python, [PYTHON_CLIENT, descriptors, address], { input });
    return stdout.split('\n').map((line) => JSON.parse(line) as Answer);
  },
};

/** Debian's own Python first: another one in the path doesn't see Debian's packages. */
function pythonWithGrpc(): string | null {
  for (const candidate of ['/usr/bin/python3', 'python3']) {
    try {
      execFileSync(candidate, ['-c', 'import grpc, google.protobuf'], { stdio: 'ignore' });
      return candidate;
    } catch {
      continue;
    }
  }
  return null;
}
