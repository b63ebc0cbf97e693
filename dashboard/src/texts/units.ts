/** The singular of each text that follows a number, in English, Spanish and French. See `counted` (translations.ts). */
export const SINGULARS = {
  entries: ['entry', 'entrada', 'entrée'],
  'entries/s': ['entry/s', 'entrada/s', 'entrée/s'],
  keys: ['key', 'clave', 'clé'],
  messages: ['message', 'mensaje', 'message'],
  ms: ['ms', 'ms', 'ms'],
  reads: ['read', 'lectura', 'lecture'],
  requests: ['request', 'petición', 'requête'],
  'requests/s': ['request/s', 'petición/s', 'requête/s'],
  writes: ['write', 'escritura', 'écriture'],
} as const;

export type Unit = keyof typeof SINGULARS;
