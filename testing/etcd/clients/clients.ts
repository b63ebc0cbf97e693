/** The clients: how to get each of them, and how to start its program. */
import { execSync } from 'node:child_process';
import { join } from 'node:path';
import { REPOSITORY } from '../../fault-injection/repository.js';

export const SOURCES = join(REPOSITORY, 'testing', 'etcd', 'clients');

/** How to get the programs of one folder. All commands are lines for `sh`, and run in a copy of the folder. */
export interface Kit {
  readonly folder: string;
  /** Prints the version of each library after its name. */
  readonly versions: string;
  /** Commands that this machine must have. */
  readonly needs: readonly string[];
  /** Gets packages. If this fails, the programs can't run on this machine. */
  readonly download: string;
  readonly build: string;
}

export interface Client {
  readonly name: string;
  readonly library: string;
  readonly kit: Kit;
  /** The program. Its arguments are the endpoints and the prefix of its keys. */
  readonly run: string;
}

/** Without data for debuggers, which only takes time. */
const GO_BUILD = 'go build -gcflags=all=-dwarf=false -ldflags=-w -o bin/';
const GO: Kit = {
  folder: 'go',
  versions: 'cat go.mod',
  needs: ['go'],
  download: 'go mod download',
  build: `${GO_BUILD} ./...`,
};
/** Only the program for testing/fault-injection, which takes much less time to build than etcd. */
export const GO_FOR_HARNESS: Kit = {
  ...GO,
  download: 'go list -deps ./harness',
  build: `${GO_BUILD} ./harness`,
};
export const GO_FOR_ROBUSTNESS: Kit = {
  ...GO,
  download: 'go list -deps ./robustness',
  build: `${GO_BUILD} ./robustness`,
};
export const GO_FOR_STM: Kit = {
  ...GO,
  download: 'go list -deps ./stm',
  build: `${GO_BUILD} ./stm`,
};
const INSTALLED_ETCDCTL: Kit = {
  folder: 'go',
  versions: 'etcdctl version',
  needs: ['etcdctl'],
  download: 'true',
  build: 'true',
};
const PYTHON: Kit = {
  folder: 'python',
  versions: 'cat requirements.txt',
  needs: ['python3'],
  download: 'python3 -m venv packages && packages/bin/pip install --quiet -r requirements.txt',
  build: 'true',
};
const JAVA: Kit = {
  folder: 'java',
  versions: 'cat pom.xml',
  needs: ['mvn', 'javac'],
  download: 'mvn --quiet --batch-mode dependency:copy-dependencies -DoutputDirectory=packages',
  build: "javac -cp 'packages/*' -d classes *.java",
};
const JAVASCRIPT: Kit = {
  folder: 'javascript',
  versions: 'cat package.json',
  needs: ['npm'],
  download: 'npm install --silent --no-audit --no-fund',
  build: 'true',
};
const RUST: Kit = {
  folder: 'rust',
  versions: 'cat Cargo.toml',
  needs: ['cargo', 'protoc'],
  download: 'cargo fetch --quiet --locked',
  build: 'cargo build --quiet --locked',
};

export const CLIENTS: readonly Client[] = [
  client('etcdctl', 'go.etcd.io/etcd/etcdctl/v3', GO, 'PATH=bin:$PATH etcdctl/client.sh'),
  client('etcdctl-installed', 'etcdctl', INSTALLED_ETCDCTL, 'etcdctl/client.sh'),
  client('go', 'go.etcd.io/etcd/client/v3', GO, 'bin/client'),
  client('python', 'aetcd', PYTHON, 'packages/bin/python grpc_client.py'),
  client('gateway', 'etcd3gw', PYTHON, 'packages/bin/python gateway_client.py'),
  client('java', 'jetcd-core', JAVA, "java -cp 'packages/*:classes' Main"),
  client('javascript', 'etcd3', JAVASCRIPT, 'node client.js'),
  client('rust', 'etcd-client', RUST, 'target/debug/client'),
];

function client(name: string, library: string, kit: Kit, run: string): Client {
  return { name, library, kit, run };
}

/** The version that follows the name of the library. */
export function versionOf({ library, kit: { folder, versions } }: Client): string {
  const text = execSync(versions, { cwd: join(SOURCES, folder), encoding: 'utf8' });
  const [, after = ''] = text.split(library);
  return /\d+(\.\d+)+/.exec(after)?.[0] ?? '';
}
