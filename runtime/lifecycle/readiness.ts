/** Reports changes of readiness to gRPC's health service and to systemd, which do not poll. */

const POLL_MS = 500;

/** Calls `tell` at once, and whenever the result of `notReady` changes. Returns a function that stops this. */
export function watchReadiness(
  notReady: () => string | null,
  onChange: (reason: string | null) => void,
): () => void {
  let lastReason = notReady();
  onChange(lastReason);
  const timer = setInterval(() => {
    const reason = notReady();
    if (reason === lastReason) return;
    lastReason = reason;
    onChange(reason);
  }, POLL_MS);
  timer.unref();
  return () => {
    clearInterval(timer);
  };
}
