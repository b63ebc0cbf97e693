/** Relevo, PostgreSQL and a writer, set up with the commands and the configuration that users get (page.ts). */
import { execFile } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import type { Relevo } from '#library/index.js';
import { Cluster } from '#tools/cluster/index.js';
import { REPOSITORY } from '../../fault-injection/repository.js';
import { DatabaseHost } from './database-host.js';
import { Databases } from './databases.js';
import { connectionOf, userCommands, type Places } from './page.js';
import type { Programs } from './programs.js';
import { Writer } from './writer.js';
import { poll } from '#runtime/timers/poll.js';

const run = promisify(execFile);
const NAMES = ['pg-1', 'pg-2', 'pg-3'];
const RELEVO = join(REPOSITORY, 'services', 'client', 'bin', 'relevo.js');
/** How many values a part of an address has. */
const OCTET = 250;
const REPLAY_MS_MAX = 30_000;
const CREATE_DATABASE = `CREATE ROLE app LOGIN PASSWORD 'SECRET-APP';
CREATE DATABASE app OWNER app;`;
const LOOK_AT_LOCK = `export RELEVO_USER=patroni:SECRET-RELEVO
relevo get /service/main/leader
relevo ls /service/main/`;

export class World {
  readonly relevo: Cluster;
  readonly databases: Databases;
  readonly #places: Places;
  readonly #programs: Programs;
  /** Logged in as Patroni. */
  readonly #client: Relevo;
  #writer: Writer | null = null;

  private constructor(relevo: Cluster, client: Relevo, places: Places, programs: Programs) {
    this.relevo = relevo;
    this.#client = client;
    this.#places = places;
    this.#programs = programs;
    const certificates = relevo.tlsDirectory ?? '';
    this.databases = new Databases(
      places.databases.map((place) => new DatabaseHost(place, places, programs, certificates)),
    );
  }

  /** Starts Relevo and adds the user for Patroni. PostgreSQL does not run yet. */
  static async create(folder: string, installed: Programs): Promise<World> {
    // The user of PostgreSQL may not be able to read this repository.
    const programs = { ...installed, python: join(folder, 'python') };
    const options = { recursive: true, verbatimSymlinks: true, preserveTimestamps: true };
    cpSync(installed.python, programs.python, options);
    chmodSync(folder, 0o755);
    const dataDirectory = join(folder, 'relevo');
    mkdirSync(dataDirectory);
    const relevo = await Cluster.start({ dataDirectory, ports: 'random', proxies: 2, tls: true });
    await runCommands(userCommands(), relevo);
    const client = await relevo.connect({ user: { name: 'patroni', password: 'SECRET-RELEVO' } });
    // Each host has its own loopback address, so the ports can be those of the example.
    const network = `127.${process.pid % OCTET}.${Math.floor(process.pid / OCTET) % OCTET}`;
    const databases = NAMES.map((name, at) => ({
      name,
      address: `${network}.${at + 1}`,
      folder: join(folder, name),
    }));
    const places = { databases, endpoints: relevo.endpoints, binaries: programs.postgresql };
    return new World(relevo, client, places, programs);
  }

  get writer(): Writer {
    if (this.#writer !== null) return this.#writer;
    throw new Error('the writer has not started');
  }

  /** Creates the table, and begins to write. */
  async startWriter(primary: DatabaseHost): Promise<void> {
    const superuser = `host=${primary.place.address} user=postgres password=SECRET-POSTGRES`;
    await this.#sql(superuser, CREATE_DATABASE);
    const connection = connectionOf(this.#places);
    // A client gives up if the first host does not know the database yet, also if that is a standby.
    for (const { address } of this.#places.databases) {
      const knows = (): Promise<string | null> =>
        this.#sql(`${connection} host=${address} target_session_attrs=any`, 'SELECT 1').catch(
          () => null,
        );
      if ((await poll(REPLAY_MS_MAX, knows)) === null)
        throw new Error(`${address} has not got the new database`);
    }
    await this.#sql(connection, 'CREATE TABLE written (number integer PRIMARY KEY)');
    this.#writer = new Writer(this.#programs, connection);
  }

  /** Reads from the primary what the writer wrote. */
  async rows(): Promise<ReadonlySet<number>> {
    const text = await this.#sql(connectionOf(this.#places), 'SELECT number FROM written');
    return new Set(text.trim().split('\n').map(Number));
  }

  /** The holder of the leader lock, and the revision at which it last renewed it and noted its progress. */
  async lock(): Promise<{ holder: string; renewedAt: number }> {
    const [leader, status] = await Promise.all(
      ['leader', 'status'].map((key) => this.#client.get(`/service/main/${key}`)),
    );
    return { holder: leader?.text ?? '', renewedAt: status?.modRevision ?? 0 };
  }

  /** What the command `relevo` prints about the lock. The first line is the name of the primary. */
  lookAtLock(): Promise<string> {
    return runCommands(LOOK_AT_LOCK, this.relevo);
  }

  async close(): Promise<void> {
    this.killDatabases();
    await this.#client.close();
    await this.relevo.stopAll();
  }

  /** Ends everything at once, except for Relevo. */
  killDatabases(): void {
    this.#writer?.end();
    for (const host of this.databases.hosts) host.kill();
  }

  async #sql(connection: string, statements: string): Promise<string> {
    const psql = join(this.#programs.postgresql, 'psql');
    const options = ['--no-psqlrc', '--tuples-only', '--no-align', '--set=ON_ERROR_STOP=1'];
    const commands = statements.trim().split('\n');
    const words = commands.flatMap((command) => ['--command', command]);
    return (await run(psql, [...options, ...words, connection])).stdout;
  }
}

/** Runs commands in a shell that knows `relevo`, and returns what they print. */
async function runCommands(
  commands: string,
  { endpoints, tlsDirectory = '' }: Cluster,
): Promise<string> {
  const relevo = `relevo() { "${process.execPath}" "${RELEVO}" "$@"; }`;
  const { stdout } = await run('sh', ['-ec', `${relevo}\n${commands}`], {
    env: { ...process.env, RELEVO_ENDPOINTS: endpoints.join(','), TLS_DIR: tlsDirectory },
  });
  return stdout;
}
