/**
 * The credentials with which the dashboard controls a local cluster. `ControlSocket` creates them, and
 * `process-settings.ts` passes them to the proxies.
 */
export interface Control {
  /** The token that the dashboard must present. Each run has a new token. */
  readonly token: string;
  /** The socket of the process that owns the cluster. */
  readonly socketPath: string;
}
