import { createHash } from 'node:crypto';

/** SHA-256 of a token, in hexadecimal (`Ports.digest`). */
export const digest = (token: string): string => createHash('sha256').update(token).digest('hex');
