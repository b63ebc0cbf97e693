/** Finds secrets in responses: as they are, in hexadecimal, and in base64 at any offset. */
import { randomBytes } from 'node:crypto';

interface Secret {
  /** What it is, for people. */
  readonly what: string;
  /** The user who may see it. */
  readonly owner: string | undefined;
  readonly forms: readonly Buffer[];
}

/** Each response is searched for all of them, so older tokens are forgotten. */
const SECRETS_OF_KIND_MAX = 3;

export class Secrets {
  #secrets: readonly Secret[] = [];

  /** Makes a new secret of 24 characters. */
  create(what: string, owner?: string): string {
    const text = randomBytes(12).toString('hex');
    this.add(what, text, owner);
    return text;
  }

  add(what: string, text: string, owner?: string): void {
    const bytes = Buffer.from(text);
    const shifted = [0, 1, 2].map((skipped) => {
      const length = Math.floor((bytes.length - skipped) / 3) * 3;
      return bytes.toString('base64', skipped, skipped + length);
    });
    const forms = [text, bytes.toString('hex'), ...shifted].map((form) => Buffer.from(form));
    const old = this.#secrets.filter((secret) => secret.what === what).at(-SECRETS_OF_KIND_MAX);
    this.#secrets = [...this.#secrets.filter((secret) => secret !== old), { what, owner, forms }];
  }

  /** Names a secret in these bytes that the user may not see; null if there is none. */
  findIn(bytes: Buffer, user: string | null): string | null {
    const found = this.#secrets.find(
      ({ owner, forms }) =>
        owner !== user && forms.some((form) => form.length <= bytes.length && bytes.includes(form)),
    );
    return found?.what ?? null;
  }
}
