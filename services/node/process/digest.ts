/** Implements `Ports.digest`. The cluster stores only digests of login tokens, so its files contain no usable token. */
import { createHash } from 'node:crypto';

/** Returns the SHA-256 of a token, in hexadecimal. */
export const digest = (token: string): string => createHash('sha256').update(token).digest('hex');
