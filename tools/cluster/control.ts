/** What the dashboard needs to control this cluster. */
export interface Control {
  /** The token that the dashboard must present. Each run has a new one. */
  readonly token: string;
  /** The socket of the process that owns the cluster. */
  readonly socketPath: string;
}
