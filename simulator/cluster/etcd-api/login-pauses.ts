/**
 * Guessing is slow: after a new wrong password, a proxy sends no login of this user and address for a while.
 * And each guess counts: the proxy waits for its result, even if the client
 * does not. Source: docs/decisions.md#passwords-and-logins.
 */
import type { Caller } from '#core/envelope/frames.js';
import { decode } from '#core/protobuf/index.js';
import { AuthenticateRequest } from '#proto/generated/messages.js';
import type { Result } from '#services/proxy/api/index.js';
import { PropertyBroken } from '../invariants/index.js';

const PAUSE_MS_MIN = 50;

/** Times are those of the proxy's clock, ms. */
export class LoginPauses {
  private readonly pausedUntil = new Map<string, number>();
  private readonly lastWrong = new Map<string, string>();

  began(caller: Caller, request: Uint8Array, now: number): void {
    const who = whoIs(caller, request);
    if (now >= (this.pausedUntil.get(who) ?? 0)) return;
    throw new PropertyBroken('login', `the login of ${who} did not wait after a wrong password`);
  }

  ended(caller: Caller, request: Uint8Array, result: Result, now: number): void {
    if (result.outcome === 'ok') return;
    const who = whoIs(caller, request);
    const { password } = decode(AuthenticateRequest, request);
    if (result.code === 'login-failed' && password !== this.lastWrong.get(who)) {
      this.lastWrong.set(who, password);
      this.pausedUntil.set(who, now + PAUSE_MS_MIN);
    }
    if (result.code !== 'cancelled') return;
    throw new PropertyBroken('login', `the proxy did not wait for the result of a login of ${who}`);
  }
}

function whoIs({ address }: Caller, request: Uint8Array): string {
  return `${decode(AuthenticateRequest, request).name} at ${address ?? ''}`;
}
