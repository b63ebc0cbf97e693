/** The cluster that the topics about metrics share. Some metrics exist only with TLS. */
export const OBSERVED = { tls: true, environment: { LOG_LEVEL: 'debug' } };
