/** The cluster that the topics of this folder share. Some metrics exist only with TLS. */
export const OBSERVED = { tls: true, environment: { LOG_LEVEL: 'debug' } };
