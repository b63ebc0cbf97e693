/** Gives the `LoginThrottle` its timer and its log. proxy/over-etcd/logins.ts has the decisions. */
import type { Log } from '#runtime/telemetry/index.js';
import { LoginThrottle } from '../../over-etcd/logins.js';

/** The timer of the throttle does not keep the process alive. */
export function createLoginThrottle(log: Log): LoginThrottle {
  let timer: NodeJS.Timeout | undefined;
  const throttle: LoginThrottle = new LoginThrottle({
    wrongPassword: ({ user, address }) =>
      log('warn', 'wrong-password', {
        message: `wrong password for the user ${JSON.stringify(user)}, from ${address}`,
        user,
        address,
      }),
    wakeAt: (time) => {
      clearTimeout(timer);
      if (time === Infinity) return;
      const tick = (): void => throttle.tick(performance.now());
      timer = setTimeout(tick, Math.max(0, time - performance.now())).unref();
    },
  });
  return throttle;
}
