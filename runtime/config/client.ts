/** A client's configuration. */
import { join, resolve } from 'node:path';
import { clientProfile, identityFiles, checkPlaintextHosts, type Profile } from '../tls/index.js';
import {
  DATA_ROOT,
  findDirectoryCluster,
  type DirectoryCluster,
} from './sources/directory-cluster.js';
import { deepFreeze } from './freeze.js';
import { parseEndpoint, SCHEME_AND_SLASH } from './parsers.js';
import { SettingsReader } from './reader.js';
import { CLIENT_SETTINGS } from './settings/index.js';
import type { Environment } from './sources/environment.js';
import type { ValuesOf } from './setting.js';
import { openSources } from './sources/sources.js';

type ClientValues = ValuesOf<typeof CLIENT_SETTINGS>;

/** The settings (settings/client.ts) with their defaults. `tlsDirectory` is an absolute path. */
export interface ClientConfig extends Omit<ClientValues, 'authority' | 'certificate' | 'key'> {
  /** Null: the connections have no TLS. */
  readonly tls: Profile | null;
  /** The id or the name that the cluster must have; null: any cluster. */
  readonly clusterId: string | null;
  /** Why no cluster can be asked, and the remedy; null if one can. Not an error, as some commands need no cluster. */
  readonly unreachableReason: string | null;
  /** False: `timeoutMs` is the default, and a command may fail earlier. */
  readonly isTimeoutGiven: boolean;
}

/** The authorities of the system are then trusted. */
const NO_FILES = { authority: null, certificate: null, key: null };

/**
 * Loads the settings. The order of precedence: flags (`argv` without the program's name), `environment`, `.env` in
 * `directory`, the cluster that runs in `workingDirectory`, defaults. The result is frozen. Throws a ConfigError that names every
 * wrong setting.
 */
export function loadClientConfig(
  argv: readonly string[],
  environment: Environment,
  directory: string,
  workingDirectory: string = directory,
): ClientConfig {
  const sources = openSources(CLIENT_SETTINGS, argv, environment, directory, 'any');
  const reader = new SettingsReader(sources);
  const hasEndpoints = sources.given(CLIENT_SETTINGS.endpoints.name) !== undefined;
  const local: DirectoryCluster = hasEndpoints
    ? { type: 'none' }
    : findDirectoryCluster(join(workingDirectory, DATA_ROOT));
  const given = reader.read(CLIENT_SETTINGS);
  const addresses = given.endpoints.map((each) => each.replace(SCHEME_AND_SLASH, ''));
  const isHttps = given.endpoints.some((each) => each.startsWith('https:'));
  const values = { ...given, endpoints: local.type === 'running' ? local.endpoints : addresses };
  const { authority, certificate, key, ...others } = values;
  const { endpoints, tlsDirectory: tlsSetting, plaintext } = CLIENT_SETTINGS;
  const hosts = values.endpoints.map((endpoint) => parseEndpoint(endpoint)?.host ?? endpoint);
  reader.check([endpoints, tlsSetting, plaintext], () =>
    !isHttps && (values.tlsDirectory ?? authority ?? certificate) === null
      ? checkPlaintextHosts(hosts, values.plaintext, 'RELEVO_CACERT')
      : null,
  );
  reader.check([CLIENT_SETTINGS.key], () =>
    key !== null && certificate === null ? 'it has no effect without RELEVO_CERT (--cert)' : null,
  );
  reader.finish();
  const localTlsDirectory = local.type === 'running' ? local.tlsDirectory : null;
  const tlsDirectory = absolute(values.tlsDirectory, directory) ?? localTlsDirectory;
  return deepFreeze({
    ...others,
    clusterId: local.type === 'running' ? local.clusterId : null,
    isTimeoutGiven: sources.given(CLIENT_SETTINGS.timeoutMs.name) !== undefined,
    unreachableReason: local.type === 'silent' ? local.problem : null,
    tlsDirectory,
    tls:
      buildTlsProfile(values, tlsDirectory, directory) ??
      (isHttps ? clientProfile(NO_FILES) : null),
  });
}

/** The files in `tlsDirectory` are the defaults of the single files. */
function buildTlsProfile(
  values: ClientValues,
  tlsDirectory: string | null,
  directory: string,
): Profile | null {
  const defaults = tlsDirectory === null ? null : identityFiles(tlsDirectory, 'client');
  const authority = absolute(values.authority, directory) ?? defaults?.authority ?? null;
  const certificate = absolute(values.certificate, directory);
  if (certificate !== null) {
    return clientProfile({ authority, certificate, key: absolute(values.key, directory) });
  }
  if (authority === null) return null;
  return clientProfile({ certificate: null, key: null, ...defaults, authority });
}

function absolute(path: string | null, directory: string): string | null {
  return path === null ? null : resolve(directory, path);
}
